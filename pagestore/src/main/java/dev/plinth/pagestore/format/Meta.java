package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * The fields of a bbolt meta page, which describe one committed state of the database.
 *
 * <pre>
 *  page offset
 *   0    16      20      24       28     32          40            48        56   64    72        80
 *  +----+-------+-------+--------+------+-----------+-------------+---------+----+-----+---------+
 *  | hdr| magic |version|pageSize| flags| root pgid | root seq.   | freelist| hwm| txid|checksum |
 *  +----+-------+-------+--------+------+-----------+-------------+---------+----+-----+---------+
 * </pre>
 *
 * <p>The checksum is FNV-1a over page bytes 16 to 71, so it does not cover the page header. The
 * rest of the page is zero, except that {@code MetaMarks} may add the hashes of two files that are
 * stored next to the database.
 *
 * @param pageSize page size in bytes
 * @param flags unused bits, which are kept as they are
 * @param root root page of the root bucket's tree
 * @param rootSequence the number that the format stores with each bucket; 0 in practice
 * @param freelist first page of the stored free list, or {@link #NO_FREELIST}
 * @param highWaterMark logical size of the file in pages: the first page id that was never used
 * @param txid the transaction that wrote this state
 */
public record Meta(
        int pageSize,
        int flags,
        long root,
        long rootSequence,
        long freelist,
        long highWaterMark,
        long txid) {
    public static final int MAGIC = 0xED0CDAED;
    public static final int VERSION = 2;

    /** Value of the freelist field if the list is not stored. */
    public static final long NO_FREELIST = -1L;

    /** Size of the page header and the meta structure. */
    public static final int SIZE = 80;

    private static final int STRUCT_OFFSET = PageHeader.SIZE;
    private static final int CHECKSUMMED_BYTES = 56;

    /** The result of validating a meta page, with bbolt's texts. */
    public enum Validity {
        OK("ok"),
        INVALID("invalid database"),
        VERSION_MISMATCH("version mismatch"),
        CHECKSUM("checksum error");

        private final String text;

        Validity(String text) {
            this.text = text;
        }

        public String text() {
            return text;
        }
    }

    public boolean isFreelistPersisted() {
        return freelist != NO_FREELIST;
    }

    /** Reads the fields of the page at {@code pageOffset}, whether valid or not. */
    public static Meta read(MemorySegment segment, long pageOffset) {
        return new Meta(
                segment.get(Bytes.INT, pageOffset + 24),
                segment.get(Bytes.INT, pageOffset + 28),
                segment.get(Bytes.LONG, pageOffset + 32),
                segment.get(Bytes.LONG, pageOffset + 40),
                segment.get(Bytes.LONG, pageOffset + 48),
                segment.get(Bytes.LONG, pageOffset + 56),
                segment.get(Bytes.LONG, pageOffset + 64));
    }

    /**
     * Checks magic, version and checksum, in this order. Does not check the page header or the
     * fields.
     */
    public static Validity validate(MemorySegment segment, long pageOffset) {
        if (magic(segment, pageOffset) != MAGIC) {
            return Validity.INVALID;
        }
        if (version(segment, pageOffset) != VERSION) {
            return Validity.VERSION_MISMATCH;
        }
        if (checksum(segment, pageOffset) != computedChecksum(segment, pageOffset)) {
            return Validity.CHECKSUM;
        }
        return Validity.OK;
    }

    public static int magic(MemorySegment segment, long pageOffset) {
        return segment.get(Bytes.INT, pageOffset + STRUCT_OFFSET);
    }

    public static int version(MemorySegment segment, long pageOffset) {
        return segment.get(Bytes.INT, pageOffset + 20);
    }

    public static long checksum(MemorySegment segment, long pageOffset) {
        return segment.get(Bytes.LONG, pageOffset + 72);
    }

    public static long computedChecksum(MemorySegment segment, long pageOffset) {
        return Fnv1a.hash(segment, pageOffset + STRUCT_OFFSET, CHECKSUMMED_BYTES);
    }

    /**
     * The page where this transaction's meta page belongs: 0 for an even id, and 1 for an odd one.
     */
    public long pageId() {
        return Long.remainderUnsigned(txid, 2);
    }

    /** Writes header and structure to a page that must be all zeros. */
    public void write(MemorySegment segment, long pageOffset, long pageId) {
        PageHeader.write(
                segment, pageOffset, pageId, PageHeader.META, /* count= */ 0, /* overflow= */ 0);
        writeStructure(segment, pageOffset);
    }

    /** Writes the structure with its checksum, but not the page header. */
    public void writeStructure(MemorySegment segment, long pageOffset) {
        segment.set(Bytes.INT, pageOffset + 16, MAGIC);
        segment.set(Bytes.INT, pageOffset + 20, VERSION);
        segment.set(Bytes.INT, pageOffset + 24, pageSize);
        segment.set(Bytes.INT, pageOffset + 28, flags);
        segment.set(Bytes.LONG, pageOffset + 32, root);
        segment.set(Bytes.LONG, pageOffset + 40, rootSequence);
        segment.set(Bytes.LONG, pageOffset + 48, freelist);
        segment.set(Bytes.LONG, pageOffset + 56, highWaterMark);
        segment.set(Bytes.LONG, pageOffset + 64, txid);
        segment.set(Bytes.LONG, pageOffset + 72, computedChecksum(segment, pageOffset));
    }

    /**
     * Removes the free list's location and updates the checksum. Magic and version stay unchanged.
     */
    public static void writeNoFreelist(MemorySegment segment, long pageOffset) {
        segment.set(Bytes.LONG, pageOffset + 48, NO_FREELIST);
        segment.set(Bytes.LONG, pageOffset + 72, computedChecksum(segment, pageOffset));
    }

    /** The same state in a file with fewer pages. */
    public Meta withHighWaterMark(long pages) {
        return new Meta(pageSize, flags, root, rootSequence, freelist, pages, txid);
    }

    public Meta withTxid(long newTxid) {
        return new Meta(pageSize, flags, root, rootSequence, freelist, highWaterMark, newTxid);
    }
}

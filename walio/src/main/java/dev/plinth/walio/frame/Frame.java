package dev.plinth.walio.frame;

/**
 * The layout of a frame, which wraps one record of the write-ahead log. A segment is a sequence of
 * frames.
 *
 * <pre>
 *  offset  size  field
 *  0       8     length word, little endian
 *  8       n     walpb.Record: type (1), crc (2), data (3)
 *  8+n     p     zeros up to a multiple of 8
 *
 *  length word, bit 63 .. 0
 *  +---+---------+-------+-----------------------+
 *  | F | 0 0 0 0 | pad   | record length n (56)  |    F is set exactly when pad is not 0
 *  +---+---------+-------+-----------------------+
 *  63   62..59    58..56  55                    0
 * </pre>
 *
 * <p>Frames start at multiples of 8, so a length word never crosses a sector boundary. A length
 * word of 0 marks space that has not been written yet.
 */
public final class Frame {
    public static final int WORD_BYTES = 8;

    /** What a disk writes atomically: after a power loss, a sector is either old or new. */
    public static final int SECTOR_BYTES = 512;

    /** Record type: an etcdserverpb.Metadata. */
    public static final int TYPE_METADATA = 1;

    /** Record type: a raftpb.Entry. */
    public static final int TYPE_ENTRY = 2;

    /** Record type: a raftpb.HardState. */
    public static final int TYPE_STATE = 3;

    /** Record type: the running crc at the start of a segment. It has no data. */
    public static final int TYPE_CRC = 4;

    /** Record type: a walpb.Snapshot. */
    public static final int TYPE_SNAPSHOT = 5;

    private Frame() {}

    /** Encodes the length word for a record of this size. */
    public static long lengthWord(long recordBytes) {
        long pad = paddingFor(recordBytes);
        return pad == 0 ? recordBytes : recordBytes | (0x80L | pad) << 56;
    }

    /** How many zeros follow a record of this size. */
    public static int paddingFor(long recordBytes) {
        return (int) (-recordBytes & 7);
    }

    /** Extracts the record's size from a length word. */
    public static long recordBytes(long word) {
        return word & 0x00ff_ffff_ffff_ffffL;
    }

    /** Extracts the padding from a length word. The caller must check that it fits the size. */
    public static int declaredPadding(long word) {
        return word < 0 ? (int) (word >>> 56) & 7 : 0;
    }
}

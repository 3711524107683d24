package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the raft log ({@code raftpb.Entry}). Immutable; everyone who uses it shares the same
 * bytes.
 *
 * <p>It remembers which fields are <em>present</em>, because that affects the encoding: etcd up to
 * 3.6 writes a type of zero, 3.7 omits it, and a follower must store what it received. A decoded
 * entry keeps its original bytes and writes exactly those. An entry created here consists of a
 * small header and the payload. In both cases, the log writer and the streams to all followers read
 * the same payload array.
 *
 * <p>An entry created here, with the protobuf tags in hexadecimal:
 *
 * <pre>
 *   08 type   10 term   18 index   22 length  payload
 *   \_______ header, at most 30 bytes _____/  \_ shared _/
 * </pre>
 *
 * <p>Apart from its payload, an entry is a single object of 56 bytes. Thread-safe.
 */
public final class Entry {
    // The bits of "presence".
    private static final int HAS_TYPE = 1;
    private static final int HAS_TERM = 2;
    private static final int HAS_INDEX = 4;
    private static final int HAS_DATA = 8;
    private static final byte[] NO_BYTES = {};

    /**
     * Maximum size of what {@link #writeHeader} writes: the type, the term, the index and the
     * payload's length, each with its tag.
     */
    public static final int HEADER_SIZE_MAX = 2 + 11 + 11 + 6;

    private final EntryType type;
    private final int presence;
    private final long term;
    private final long index;
    private final byte[] buffer;
    private final int dataOffset;
    private final int dataLength;

    /**
     * Position of the received encoding in {@link #buffer}. {@link #receivedLength} is 0 if the
     * entry was not decoded, but created here.
     */
    private final int receivedOffset;

    private final int receivedLength;

    private Entry(
            EntryType type,
            int presence,
            long term,
            long index,
            byte[] buffer,
            int dataOffset,
            int dataLength,
            int receivedOffset,
            int receivedLength) {
        this.type = type;
        this.presence = presence;
        this.term = term;
        this.index = index;
        this.buffer = buffer;
        this.dataOffset = dataOffset;
        this.dataLength = dataLength;
        this.receivedOffset = receivedOffset;
        this.receivedLength = receivedLength;
    }

    /**
     * A normal entry to propose. Its type, term and index fields are not present yet. The array is
     * not copied, so do not change it afterwards.
     */
    public static Entry proposal(byte[] data) {
        return new Entry(
                EntryType.NORMAL,
                HAS_DATA,
                /* term= */ 0,
                /* index= */ 0,
                data,
                /* dataOffset= */ 0,
                data.length,
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /** Like {@link #proposal(byte[])}, for a part of an array. */
    public static Entry proposal(byte[] data, int offset, int length) {
        java.util.Objects.checkFromIndexSize(offset, length, data.length);
        return new Entry(
                EntryType.NORMAL,
                HAS_DATA,
                /* term= */ 0,
                /* index= */ 0,
                data,
                offset,
                length,
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /** An entry to propose, with an explicit type. The data may be null, which means absent. */
    public static Entry proposal(EntryType type, @Nullable Bytes data) {
        return make(type, HAS_TYPE, /* term= */ 0, /* index= */ 0, data);
    }

    /** A normal entry without type and data fields, which a new leader appends first. */
    static Entry empty() {
        return new Entry(
                EntryType.NORMAL,
                /* presence= */ 0,
                /* term= */ 0,
                /* index= */ 0,
                NO_BYTES,
                /* dataOffset= */ 0,
                /* dataLength= */ 0,
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /** A log entry as etcd 3.7 writes it: a normal entry has no type field. */
    public static Entry of(long term, long index, EntryType type, @Nullable Bytes data) {
        return of(term, index, type, data, WireForm.V3_7);
    }

    /** A log entry as a certain etcd release writes it. */
    public static Entry of(
            long term, long index, EntryType type, @Nullable Bytes data, WireForm form) {
        int typeBit = form == WireForm.V3_5 || type != EntryType.NORMAL ? HAS_TYPE : 0;
        return make(type, typeBit | HAS_TERM | HAS_INDEX, term, index, data);
    }

    private static Entry make(
            EntryType type, int presence, long term, long index, @Nullable Bytes data) {
        if (data == null) {
            return new Entry(
                    type,
                    presence,
                    term,
                    index,
                    NO_BYTES,
                    /* dataOffset= */ 0,
                    /* dataLength= */ 0,
                    /* receivedOffset= */ 0,
                    /* receivedLength= */ 0);
        }
        return new Entry(
                type,
                presence | HAS_DATA,
                term,
                index,
                data.array(),
                data.offset(),
                data.length(),
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /** Like {@link #proposal(byte[], int, int)} followed by {@link #withTermAndIndex}. */
    static Entry proposalAt(
            long term, long index, byte[] data, int offset, int length, WireForm form) {
        java.util.Objects.checkFromIndexSize(offset, length, data.length);
        int presence = (form == WireForm.V3_5 ? HAS_TYPE : 0) | HAS_TERM | HAS_INDEX | HAS_DATA;
        return new Entry(
                EntryType.NORMAL,
                presence,
                term,
                index,
                data,
                offset,
                length,
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /** This entry with a term and an index. Shares the payload array. */
    Entry withTermAndIndex(long newTerm, long newIndex, WireForm form) {
        int typeBit = form == WireForm.V3_5 ? HAS_TYPE : 0;
        return new Entry(
                type,
                presence | typeBit | HAS_TERM | HAS_INDEX,
                newTerm,
                newIndex,
                buffer,
                dataOffset,
                dataLength,
                /* receivedOffset= */ 0,
                /* receivedLength= */ 0);
    }

    /**
     * Decodes an entry without copying, so do not change the array afterwards.
     *
     * @throws RaftDecodeException if the bytes are not an entry
     */
    public static Entry decode(byte[] array, int offset, int length) throws RaftDecodeException {
        WireReader in = new WireReader(array, offset, length, "raftpb.Entry");
        EntryType type = EntryType.NORMAL;
        int presence = 0;
        long term = 0;
        long index = 0;
        int dataOffset = 0;
        int dataLength = 0;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> {
                    type = EntryType.ofNumber(in.number());
                    presence |= HAS_TYPE;
                }
                case 2 -> {
                    term = in.number();
                    presence |= HAS_TERM;
                }
                case 3 -> {
                    index = in.number();
                    presence |= HAS_INDEX;
                }
                case 4 -> {
                    in.readLengthDelimited();
                    dataOffset = in.start();
                    dataLength = in.length();
                    presence |= HAS_DATA;
                }
                default -> in.skip();
            }
        }
        return new Entry(
                type, presence, term, index, array, dataOffset, dataLength, offset, length);
    }

    public EntryType type() {
        return type;
    }

    public long term() {
        return term;
    }

    public long index() {
        return index;
    }

    /** Whether the type field is present. */
    public boolean hasType() {
        return (presence & HAS_TYPE) != 0;
    }

    /** Whether the data field is present. It may still be empty. */
    public boolean hasData() {
        return (presence & HAS_DATA) != 0;
    }

    /** The payload; empty if absent. */
    public Bytes data() {
        return Bytes.wrap(buffer, dataOffset, dataLength);
    }

    /** The array that contains the payload at {@link #dataOffset()}. Do not write to it. */
    public byte[] dataArray() {
        return buffer;
    }

    public int dataOffset() {
        return dataOffset;
    }

    /** Size of the payload. The limits on uncommitted and unapplied bytes count this size. */
    public int dataLength() {
        return dataLength;
    }

    /** Size of the encoded entry, which counts towards message size limits. */
    public int encodedSize() {
        return receivedLength != 0 ? receivedLength : headerSize() + dataLength;
    }

    private int headerSize() {
        int size = 0;
        if ((presence & HAS_TYPE) != 0) {
            size += 2; // the tag and the number
        }
        if ((presence & HAS_TERM) != 0) {
            size += Wire.fieldSize(term);
        }
        if ((presence & HAS_INDEX) != 0) {
            size += Wire.fieldSize(index);
        }
        if ((presence & HAS_DATA) != 0) {
            size += Wire.fieldSize(dataLength);
        }
        return size;
    }

    /**
     * Writes everything that comes before the payload. If {@link #isContiguous()} is false, header
     * and payload together are the complete encoding.
     *
     * @return the position after the header
     */
    public int writeHeader(byte[] dst, int pos) {
        if ((presence & HAS_TYPE) != 0) {
            pos = Wire.putField(dst, pos, /* field= */ 1, type.number());
        }
        if ((presence & HAS_TERM) != 0) {
            pos = Wire.putField(dst, pos, /* field= */ 2, term);
        }
        if ((presence & HAS_INDEX) != 0) {
            pos = Wire.putField(dst, pos, /* field= */ 3, index);
        }
        if ((presence & HAS_DATA) != 0) {
            pos = Wire.putLength(dst, pos, /* field= */ 4, dataLength);
        }
        return pos;
    }

    /**
     * Whether this entry was decoded, so that {@link #encoded()} has its complete encoding in one
     * piece.
     */
    public boolean isContiguous() {
        return receivedLength != 0;
    }

    /**
     * The bytes from which this entry was decoded. They are empty for an entry that was created
     * here, so check {@link #isContiguous()} first.
     */
    public Bytes encoded() {
        return Bytes.wrap(buffer, receivedOffset, receivedLength);
    }

    /**
     * Writes the encoded entry, {@link #encodedSize()} bytes.
     *
     * @return the position after it
     */
    public int writeTo(byte[] dst, int pos) {
        if (receivedLength != 0) {
            System.arraycopy(buffer, receivedOffset, dst, pos, receivedLength);
            return pos + receivedLength;
        }
        pos = writeHeader(dst, pos);
        System.arraycopy(buffer, dataOffset, dst, pos, dataLength);
        return pos + dataLength;
    }

    /**
     * Writes the encoded entry to a memory segment.
     *
     * @param scratch buffer for the header, at least {@link #HEADER_SIZE_MAX} bytes
     * @return the position after the entry
     */
    public long writeTo(MemorySegment dst, long pos, byte[] scratch) {
        if (receivedLength != 0) {
            MemorySegment.copy(
                    buffer, receivedOffset, dst, ValueLayout.JAVA_BYTE, pos, receivedLength);
            return pos + receivedLength;
        }
        int header = writeHeader(scratch, 0);
        MemorySegment.copy(scratch, 0, dst, ValueLayout.JAVA_BYTE, pos, header);
        MemorySegment.copy(
                buffer, dataOffset, dst, ValueLayout.JAVA_BYTE, pos + header, dataLength);
        return pos + header + dataLength;
    }

    public byte[] toBytes() {
        byte[] encoding = new byte[encodedSize()];
        writeTo(encoding, 0);
        return encoding;
    }

    /**
     * Compares type, term, index and data. Ignores whether fields with a value of zero are present.
     */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Entry that
                && type == that.type
                && term == that.term
                && index == that.index
                && Arrays.equals(
                        buffer,
                        dataOffset,
                        dataOffset + dataLength,
                        that.buffer,
                        that.dataOffset,
                        that.dataOffset + that.dataLength);
    }

    @Override
    public int hashCode() {
        return Long.hashCode(term * 31 + index);
    }

    @Override
    public String toString() {
        return Long.toUnsignedString(term)
                + "/"
                + Long.toUnsignedString(index)
                + " "
                + type
                + " "
                + dataLength
                + " bytes";
    }
}

package dev.plinth.raft.encoding;

/**
 * Writes protobuf varints and fields into plain arrays. The {@code put} methods return the position
 * after what they wrote. Sizes are exact, so a caller needs only one allocation.
 */
public final class Wire {
    // Protobuf's wire types.
    public static final int VARINT = 0;
    public static final int FIXED64 = 1;
    public static final int LENGTH_DELIMITED = 2;
    public static final int FIXED32 = 5;

    private Wire() {}

    /**
     * The size of a varint in bytes: the number of significant bits (at least one), divided by 7
     * and rounded up. The 70 is 64 bits plus 6 for the rounding.
     */
    public static int varintSize(long value) {
        return (70 - Long.numberOfLeadingZeros(value | 1)) / 7;
    }

    /** Size of a field with a one-byte tag (field numbers up to 15) and a varint. */
    public static int fieldSize(long value) {
        return 1 + varintSize(value);
    }

    /** Size of a field with a one-byte tag, a length and that many bytes. */
    public static int lengthDelimitedSize(int length) {
        return 1 + varintSize(length) + length;
    }

    public static int putVarint(byte[] dst, int pos, long value) {
        while ((value & ~0x7fL) != 0) {
            dst[pos++] = (byte) (value | 0x80);
            value >>>= 7;
        }
        dst[pos++] = (byte) value;
        return pos;
    }

    public static int putField(byte[] dst, int pos, int field, long value) {
        dst[pos] = (byte) (field << 3);
        return putVarint(dst, pos + 1, value);
    }

    /** Writes the tag and length of a length-delimited field. The content must follow. */
    public static int putLength(byte[] dst, int pos, int field, int length) {
        dst[pos] = (byte) (field << 3 | LENGTH_DELIMITED);
        return putVarint(dst, pos + 1, length);
    }

    public static int putBytes(
            byte[] dst, int pos, int field, byte[] value, int offset, int length) {
        pos = putLength(dst, pos, field, length);
        System.arraycopy(value, offset, dst, pos, length);
        return pos + length;
    }
}

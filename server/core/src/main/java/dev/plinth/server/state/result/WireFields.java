package dev.plinth.server.state.result;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;

/**
 * Writes protobuf fields into an array, without an encoder object. Each {@code put} method returns
 * the position after what it has written.
 */
public final class WireFields {
    private WireFields() {}

    /** The size of what {@link #putNumber} writes. */
    public static int numberSize(int field, long value) {
        return value == 0 ? 0 : CodedOutputStream.computeUInt64Size(field, value);
    }

    /** Writes a varint field. Writes nothing for a zero, as protobuf does. */
    public static int putNumber(byte[] array, int at, int field, long value) {
        return value == 0 ? at : putVarint(array, putVarint(array, at, field << 3), value);
    }

    /**
     * Writes the tag and the length of a field with bytes or a message. The caller writes its
     * content.
     */
    public static int putTagAndLength(byte[] array, int at, int field, int length) {
        int tag = field << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED;
        return putVarint(array, putVarint(array, at, tag), length);
    }

    private static int putVarint(byte[] array, int start, long value) {
        int at = start;
        long rest = value;
        for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
            array[at++] = (byte) (rest | 0x80);
        }
        array[at] = (byte) rest;
        return at + 1;
    }
}

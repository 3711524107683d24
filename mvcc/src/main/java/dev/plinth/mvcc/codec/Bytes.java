package dev.plinth.mvcc.codec;

import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Reads and writes big-endian numbers in byte arrays, and writes protobuf varints. Also has the
 * memory layouts that the codecs share.
 */
public final class Bytes {
    public static final byte[] EMPTY = {};
    public static final ValueLayout.OfByte BYTE = ValueLayout.JAVA_BYTE;
    static final ValueLayout.OfLong LONG_BIG_ENDIAN =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final VarHandle ARRAY_LONG =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private Bytes() {}

    /** Reads eight bytes as a big-endian number. */
    public static long getLong(byte[] bytes, int at) {
        return (long) ARRAY_LONG.get(bytes, at);
    }

    /** Writes a number as eight bytes, big-endian. */
    public static void putLong(byte[] bytes, int at, long value) {
        ARRAY_LONG.set(bytes, at, value);
    }

    /** Encodes a number as eight bytes, big-endian. */
    public static byte[] ofLong(long value) {
        byte[] bytes = new byte[8];
        putLong(bytes, 0, value);
        return bytes;
    }

    /** Encoded size of a protobuf varint: one byte for every 7 significant bits, at least one. */
    public static int varintSize(long value) {
        // 70 is 64 bits, plus 6 to round the division up.
        return (70 - Long.numberOfLeadingZeros(value | 1)) / 7;
    }

    /** Writes a protobuf varint. Returns the position after it. */
    public static int putVarint(byte[] target, int at, long value) {
        long rest = value;
        int position = at;
        while ((rest & ~0x7FL) != 0) {
            target[position++] = (byte) (rest | 0x80);
            rest >>>= 7;
        }
        target[position++] = (byte) rest;
        return position;
    }
}

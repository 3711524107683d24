package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * A growing byte array. The key index uses it to build the record of a key's revisions, or a part
 * of the saved index file. It appends bytes, little-endian ints and varints (7 bits per byte,
 * lowest first). Only one thread may use it.
 */
final class RecordBuffer {
    private byte[] bytes = new byte[512];
    private int length;

    void clear() {
        length = 0;
    }

    int length() {
        return length;
    }

    byte[] array() {
        return bytes;
    }

    void putByte(int value) {
        ensureRoom(1);
        bytes[length++] = (byte) value;
    }

    void putInt(int value) {
        ensureRoom(4);
        for (int shift = 0; shift < 32; shift += 8) {
            bytes[length++] = (byte) (value >>> shift);
        }
    }

    void putVarint(long value) {
        ensureRoom(10); // the longest varint
        long rest = value;
        while ((rest & ~0x7FL) != 0) {
            bytes[length++] = (byte) (rest | 0x80);
            rest >>>= 7;
        }
        bytes[length++] = (byte) rest;
    }

    void put(byte[] source, int from, int count) {
        ensureRoom(count);
        System.arraycopy(source, from, bytes, length, count);
        length += count;
    }

    void put(MemorySegment source, long from, int count) {
        ensureRoom(count);
        MemorySegment.copy(source, IndexMemory.BYTE, from, bytes, length, count);
        length += count;
    }

    /**
     * The size of a varint in bytes: the number of significant bits (at least 1) / 7, rounded up.
     */
    static int varintSize(long value) {
        // 70 is 64 bits, plus 6 to round the division up.
        return (70 - Long.numberOfLeadingZeros(value | 1)) / 7;
    }

    private void ensureRoom(int more) {
        if (bytes.length - length < more) {
            bytes = Arrays.copyOf(bytes, Math.max(bytes.length * 2, length + more));
        }
    }
}

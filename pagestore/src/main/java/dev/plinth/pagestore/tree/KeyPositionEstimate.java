package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.Bytes;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Estimates where a key is in a B+tree page, so that the search in that page can start near it. The
 * estimate comes from the two branch keys that enclose the page. This class reads those two keys
 * and the wanted key as numbers, and interpolates. That is nearly exact for counters, revisions and
 * times, and close for hashes and random ids.
 */
final class KeyPositionEstimate {
    static final float NONE = -1;

    /** The low bits of a long that are dropped, because a float holds only 24 bits exactly. */
    private static final int DROPPED_BITS = Long.SIZE - 24;

    private static final long HIGH_BITS = 0x8080_8080_8080_8080L;

    /**
     * Adding this to eight ASCII characters sets the high bit of each one that is at least 0x20
     * (space).
     */
    private static final long PRINTABLE_CARRY = 0x6060_6060_6060_6060L;

    private static final ValueLayout.OfLong STORED_WORD =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final VarHandle KEY_WORD =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private KeyPositionEstimate() {}

    /**
     * Whether estimates are likely to help. They do not if the key ends in text, which uses few of
     * a byte's values and is spread unevenly.
     */
    static boolean isUsefulFor(byte[] key, int keyLength) {
        if (keyLength < Long.BYTES) {
            return false;
        }
        long lastBytes = (long) KEY_WORD.get(key, keyLength - Long.BYTES);
        // True unless all of the last eight bytes are in the range 0x20 to 0x7F.
        return (~lastBytes & (lastBytes + PRINTABLE_CARRY) & HIGH_BITS) != HIGH_BITS;
    }

    /**
     * Returns how far the key is on the way from the lower key to the upper one, from 0 to 1, or
     * {@link #NONE}.
     *
     * @param lower offset of the element with the lower key, in a validated branch page
     * @param upper offset of the element with the upper key, in a validated branch page
     */
    static float fractionBetween(
            MemorySegment map, long lower, long upper, byte[] key, int keyLength) {
        // A branch element begins with its key's relative offset (low 32 bits) and size (high 32
        // bits).
        long lowerFields = map.get(Bytes.LONG, lower);
        long upperFields = map.get(Bytes.LONG, upper);
        int shorter = Math.min((int) (lowerFields >>> 32), (int) (upperFields >>> 32));
        int shortestLength = Math.min(keyLength, shorter);
        if (shortestLength < Long.BYTES) {
            return NONE;
        }
        int lastWordOffset = shortestLength - Long.BYTES;
        long lowerKeyOffset = lower + (lowerFields & 0xFFFF_FFFFL);
        long upperKeyOffset = upper + (upperFields & 0xFFFF_FFFFL);
        // Skip the common prefix of the two keys, and interpolate in the next eight bytes. If fewer
        // remain, use the last eight that all three keys have.
        int at = 0;
        while (true) {
            long low = map.get(STORED_WORD, lowerKeyOffset + at);
            long high = map.get(STORED_WORD, upperKeyOffset + at);
            int equalBytes = Long.numberOfLeadingZeros(low ^ high) >>> 3;
            int next = Math.min(at + equalBytes, lastWordOffset);
            if (next == at) {
                return fraction((long) KEY_WORD.get(key, at) - low, high - low);
            }
            at = next;
        }
    }

    /**
     * Divides two unsigned numbers; {@link #NONE} unless {@code part} is less than {@code whole}.
     */
    private static float fraction(long part, long whole) {
        if (Long.compareUnsigned(part, whole) >= 0) {
            return NONE;
        }
        int shift = Long.numberOfLeadingZeros(whole);
        return (float) (int) (part << shift >>> DROPPED_BITS)
                / (int) (whole << shift >>> DROPPED_BITS);
    }
}

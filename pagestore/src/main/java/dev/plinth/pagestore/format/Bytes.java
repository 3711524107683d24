package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Reads and compares the bytes of pages. It has the layouts for unaligned little-endian numbers,
 * and defines the order of keys: as unsigned bytes, with a prefix before the longer key.
 *
 * <p>It compares eight bytes at a time, so most comparisons take a single step. The search key is
 * always an array and the stored key always in a segment. Because every call has this form, the JIT
 * compiler can keep the accesses monomorphic.
 */
public final class Bytes {
    public static final ValueLayout.OfShort SHORT =
            ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    public static final ValueLayout.OfInt INT =
            ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    public static final ValueLayout.OfLong LONG =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private static final ValueLayout.OfLong LONG_IN_KEY_ORDER =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final VarHandle ARRAY_LONG_IN_KEY_ORDER =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private Bytes() {}

    /** Compares the stored key with the search key: negative, zero or positive. */
    public static int compare(
            MemorySegment segment, long offset, int length, byte[] key, int keyLength) {
        int common = Math.min(length, keyLength);
        if (common < Long.BYTES) {
            return compareShort(segment, offset, length, key, keyLength);
        }
        int lastWord = common - Long.BYTES;
        // The last word may overlap the one before. The loop's unusual form also keeps the JIT
        // compiler from optimizing it for many iterations. The setup of such code takes longer than
        // the usual two or three iterations.
        for (int at = 0; ; at = Math.min(at + Long.BYTES, lastWord)) {
            long stored = segment.get(LONG_IN_KEY_ORDER, offset + at);
            long sought = (long) ARRAY_LONG_IN_KEY_ORDER.get(key, at);
            if (stored != sought) {
                // Adding MIN_VALUE makes the comparison unsigned.
                return stored + Long.MIN_VALUE < sought + Long.MIN_VALUE ? -1 : 1;
            }
            if (at == lastWord) {
                return length - keyLength;
            }
        }
    }

    private static int compareShort(
            MemorySegment segment, long offset, int length, byte[] key, int keyLength) {
        int common = Math.min(length, keyLength);
        for (int i = 0; i < common; i++) {
            int stored = segment.get(ValueLayout.JAVA_BYTE, offset + i) & 0xFF;
            int sought = key[i] & 0xFF;
            if (stored != sought) {
                return stored - sought;
            }
        }
        return length - keyLength;
    }

    /** Compares two stored keys. */
    public static int compare(
            MemorySegment left,
            long leftOffset,
            int leftLength,
            MemorySegment right,
            long rightOffset,
            int rightLength) {
        int common = Math.min(leftLength, rightLength);
        int i = 0;
        for (; i + 8 <= common; i += 8) {
            long a = left.get(LONG_IN_KEY_ORDER, leftOffset + i);
            long b = right.get(LONG_IN_KEY_ORDER, rightOffset + i);
            if (a != b) {
                return Long.compareUnsigned(a, b);
            }
        }
        for (; i < common; i++) {
            int a = left.get(ValueLayout.JAVA_BYTE, leftOffset + i) & 0xFF;
            int b = right.get(ValueLayout.JAVA_BYTE, rightOffset + i) & 0xFF;
            if (a != b) {
                return a - b;
            }
        }
        return leftLength - rightLength;
    }

    /** Copies a range of the segment to a new array. */
    public static byte[] copy(MemorySegment segment, long offset, int length) {
        byte[] bytes = new byte[length];
        MemorySegment.copy(segment, ValueLayout.JAVA_BYTE, offset, bytes, 0, length);
        return bytes;
    }
}

package dev.plinth.mvcc.index;

import static dev.plinth.mvcc.index.IndexMemory.BYTE;
import static dev.plinth.mvcc.index.IndexMemory.INT;
import static dev.plinth.mvcc.index.IndexMemory.LONG;
import static dev.plinth.mvcc.index.IndexMemory.SHORT;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * The layout of the nodes in the {@link KeyIndex}'s B+tree, with static accessors. A node is at
 * offset {@code o} of slab {@code s}, a large piece of native memory. An accessor with a further
 * parameter for the value sets its field.
 *
 * <pre>
 *   0  u32  block size                 (IndexMemory's)
 *   4  u8   kind       1 leaf, 2 branch
 *   6  u16  count      entries
 *   8  u32  used       bytes
 *  12  u32  live       number of keys below this node that are not deleted
 *  16  u64  stamp      number of the index version for which the node was created
 *  24  u32  prefix length
 *  28  branch only: u32 child reference [count], u32 live [count]
 *      u16 slots [count]  offset of each entry from the node's start
 *      prefix          common prefix of all keys (in a branch: of all separators but the first)
 *      entries in key order:
 *        leaf    varint suffix length, suffix, record (RecordCursor)
 *        branch  suffix of the separator: the lowest key that can be below the child; the first
 *                child has none (minus infinity)
 * </pre>
 *
 * <p>There are no gaps between entries, so an entry ends where the next one starts. Keys and
 * separators are in their <em>stored form</em>: a long key has only its beginning in the node,
 * followed by a reference to the rest ({@link LongKeys}). The prefix is never longer than that
 * beginning.
 */
final class IndexNode {
    static final int LEAF = 1;
    static final int BRANCH = 2;
    static final int HEADER_BYTES = 28;

    private static final int KIND = 4;
    private static final int COUNT = 6;
    private static final int USED = 8;
    private static final int LIVE = 12;
    private static final int STAMP = 16;
    private static final int PREFIX = 24;

    private static final ValueLayout.OfLong LONG_BIG_ENDIAN =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final VarHandle ARRAY_LONG_BIG_ENDIAN =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private IndexNode() {}

    static void writeHeader(MemorySegment s, long o, int kind, int count, int used, int prefix) {
        s.set(BYTE, o + KIND, (byte) kind);
        s.set(SHORT, o + COUNT, (short) count);
        s.set(INT, o + USED, used);
        s.set(INT, o + PREFIX, prefix);
    }

    static boolean isLeaf(MemorySegment s, long o) {
        return s.get(BYTE, o + KIND) == LEAF;
    }

    static int count(MemorySegment s, long o) {
        return Short.toUnsignedInt(s.get(SHORT, o + COUNT));
    }

    static int used(MemorySegment s, long o) {
        return s.get(INT, o + USED);
    }

    static int live(MemorySegment s, long o) {
        return s.get(INT, o + LIVE);
    }

    static void live(MemorySegment s, long o, int live) {
        s.set(INT, o + LIVE, live);
    }

    static long stamp(MemorySegment s, long o) {
        return s.get(LONG, o + STAMP);
    }

    static void stamp(MemorySegment s, long o, long stamp) {
        s.set(LONG, o + STAMP, stamp);
    }

    static int prefixLength(MemorySegment s, long o) {
        return s.get(INT, o + PREFIX);
    }

    static int child(MemorySegment s, long o, int i) {
        return s.get(INT, o + HEADER_BYTES + 4L * i);
    }

    static void child(MemorySegment s, long o, int i, int ref) {
        s.set(INT, o + HEADER_BYTES + 4L * i, ref);
    }

    static int childLive(MemorySegment s, long o, int i) {
        return s.get(INT, o + HEADER_BYTES + 4L * (count(s, o) + i));
    }

    static void childLive(MemorySegment s, long o, int i, int live) {
        s.set(INT, o + HEADER_BYTES + 4L * (count(s, o) + i), live);
    }

    /** Offset of the slots from the node's start. */
    static int slotsAt(boolean leaf, int count) {
        return leaf ? HEADER_BYTES : HEADER_BYTES + 8 * count;
    }

    static long prefixAt(MemorySegment s, long o) {
        int count = count(s, o);
        return o + slotsAt(isLeaf(s, o), count) + 2L * count;
    }

    /** Start of entry {@code i}. For {@code i == count}, the end of the last one. */
    static long entryAt(MemorySegment s, long o, int i) {
        int count = count(s, o);
        if (i == count) {
            return o + used(s, o);
        }
        return o + slot(s, o + slotsAt(isLeaf(s, o), count), i);
    }

    /**
     * The offset of entry {@code i}, given where the slots begin. Searches use this so that they
     * read the header only once, because every access checks its bounds.
     */
    private static int slot(MemorySegment s, long slots, int i) {
        return Short.toUnsignedInt(s.get(SHORT, slots + 2L * i));
    }

    static void slot(MemorySegment s, long slots, int i, int offset) {
        s.set(SHORT, slots + 2L * i, (short) offset);
    }

    static boolean hasPrefix(MemorySegment s, long o, byte[] key) {
        return comparePrefix(s, o, prefixLength(s, o), key) == 0;
    }

    /** Index of the leaf's first entry whose key is equal to or greater than {@code key}. */
    static int lowerBound(IndexMemory memory, MemorySegment s, long o, byte[] key) {
        int count = count(s, o);
        int prefix = prefixLength(s, o);
        int byPrefix = comparePrefix(s, o, prefix, key);
        if (byPrefix != 0) {
            return byPrefix < 0 ? 0 : count;
        }
        long slots = o + slotsAt(/* leaf= */ true, count);
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (compareSuffix(memory, s, o + slot(s, slots, middle), key, prefix) > 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Whether entry {@code i} of a leaf has exactly this key. */
    static boolean isKey(IndexMemory memory, MemorySegment s, long o, int i, byte[] key) {
        int prefix = prefixLength(s, o);
        return i < count(s, o)
                && comparePrefix(s, o, prefix, key) == 0
                && compareSuffix(memory, s, entryAt(s, o, i), key, prefix) == 0;
    }

    /** Index of the branch's child below which the key belongs. */
    static int childIndex(IndexMemory memory, MemorySegment s, long o, byte[] key) {
        int count = count(s, o);
        if (count == 1) {
            return 0;
        }
        int prefix = prefixLength(s, o);
        int byPrefix = comparePrefix(s, o, prefix, key);
        if (byPrefix != 0) {
            return byPrefix < 0 ? 0 : count - 1;
        }
        long slots = o + slotsAt(/* leaf= */ false, count);
        int low = 1; // the first child has no separator
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int from = slot(s, slots, middle);
            int to = middle + 1 == count ? used(s, o) : slot(s, slots, middle + 1);
            if (compareStored(memory, key, prefix, s, o + from, to - from) >= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Compares key[from..] with bytes in a node, unsigned. */
    static int compare(byte[] key, int from, MemorySegment s, long at, int length) {
        int common = Math.min(key.length - from, length);
        int i = 0;
        for (; i + 8 <= common; i += 8) {
            long x = (long) ARRAY_LONG_BIG_ENDIAN.get(key, from + i);
            long y = s.get(LONG_BIG_ENDIAN, at + i);
            if (x != y) {
                return Long.compareUnsigned(x, y);
            }
        }
        for (; i < common; i++) {
            int difference = (key[from + i] & 0xFF) - (s.get(BYTE, at + i) & 0xFF);
            if (difference != 0) {
                return difference;
            }
        }
        return key.length - from - length;
    }

    /**
     * Compares a key with the node's prefix, which has {@code prefix} bytes. Returns 0 if the key
     * starts with it. Otherwise, the result is negative if the key sorts before all keys that do,
     * and positive if it sorts after them.
     */
    private static int comparePrefix(MemorySegment s, long o, int prefix, byte[] key) {
        if (prefix == 0) {
            return 0;
        }
        long at = prefixAt(s, o);
        if (key.length >= prefix) {
            int i = 0;
            for (; i + 8 <= prefix; i += 8) {
                long x = (long) ARRAY_LONG_BIG_ENDIAN.get(key, i);
                long y = s.get(LONG_BIG_ENDIAN, at + i);
                if (x != y) {
                    return Long.compareUnsigned(x, y);
                }
            }
            for (; i < prefix; i++) {
                int difference = (key[i] & 0xFF) - (s.get(BYTE, at + i) & 0xFF);
                if (difference != 0) {
                    return difference;
                }
            }
            return 0;
        }
        int order = compare(key, 0, s, at, prefix);
        return order != 0 ? order : -1;
    }

    /** Compares the part of a key after the node's prefix with the suffix in a leaf's entry. */
    private static int compareSuffix(
            IndexMemory memory, MemorySegment s, long entry, byte[] key, int prefix) {
        long at = entry;
        int length = s.get(BYTE, at++);
        if (length < 0) { // a varint of several bytes
            length = (int) RecordCursor.varintAt(s, entry);
            at = entry + RecordBuffer.varintSize(length);
        }
        return compareStored(memory, key, prefix, s, at, length);
    }

    /** Compares key[from..] with the rest of a stored key. */
    private static int compareStored(
            IndexMemory memory, byte[] key, int from, MemorySegment s, long at, int length) {
        return LongKeys.isLong(key.length) && LongKeys.isLong(from + length)
                ? LongKeys.compare(MemorySegment.ofArray(key), from, s, at, memory)
                : compare(key, from, s, at, length);
    }

    /** Start of the record in a leaf's entry. */
    static long recordAt(MemorySegment s, long entry) {
        int length = (int) RecordCursor.varintAt(s, entry);
        return entry + RecordBuffer.varintSize(length) + length;
    }

    /** The stored key of a leaf's entry, with the prefix. */
    static byte[] keyOf(MemorySegment s, long o, int i) {
        long entry = entryAt(s, o, i);
        int length = (int) RecordCursor.varintAt(s, entry);
        return join(s, o, entry + RecordBuffer.varintSize(length), length);
    }

    /** The stored separator of a branch's entry, with the prefix; empty for the first. */
    static byte[] separatorOf(MemorySegment s, long o, int i) {
        if (i == 0) {
            return new byte[0];
        }
        long entry = entryAt(s, o, i);
        return join(s, o, entry, (int) (entryAt(s, o, i + 1) - entry));
    }

    private static byte[] join(MemorySegment s, long o, long suffixAt, int suffixLength) {
        int prefix = prefixLength(s, o);
        byte[] key = new byte[prefix + suffixLength];
        MemorySegment.copy(s, BYTE, prefixAt(s, o), key, 0, prefix);
        MemorySegment.copy(s, BYTE, suffixAt, key, prefix, suffixLength);
        return key;
    }
}

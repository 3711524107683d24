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
 * The layout of the nodes in the {@link KeyIndex}'s B+tree, with static accessors. A node is at an
 * {@code offset} in a {@code slab}, a large piece of native memory.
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

    // The offsets of the header's fields.
    private static final int KIND = 4;
    private static final int COUNT = 6;
    private static final int USED = 8;
    private static final int LIVE = 12;
    private static final int STAMP = 16;
    private static final int PREFIX_LENGTH = 24;

    private static final ValueLayout.OfLong LONG_BIG_ENDIAN =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final VarHandle ARRAY_LONG_BIG_ENDIAN =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private IndexNode() {}

    static void writeHeader(
            MemorySegment slab, long offset, int kind, int count, int usedBytes, int prefixLength) {
        slab.set(BYTE, offset + KIND, (byte) kind);
        slab.set(SHORT, offset + COUNT, (short) count);
        slab.set(INT, offset + USED, usedBytes);
        slab.set(INT, offset + PREFIX_LENGTH, prefixLength);
    }

    static boolean isLeaf(MemorySegment slab, long offset) {
        return slab.get(BYTE, offset + KIND) == LEAF;
    }

    static int count(MemorySegment slab, long offset) {
        return Short.toUnsignedInt(slab.get(SHORT, offset + COUNT));
    }

    static int usedBytes(MemorySegment slab, long offset) {
        return slab.get(INT, offset + USED);
    }

    static int liveCount(MemorySegment slab, long offset) {
        return slab.get(INT, offset + LIVE);
    }

    static void setLiveCount(MemorySegment slab, long offset, int live) {
        slab.set(INT, offset + LIVE, live);
    }

    static long stamp(MemorySegment slab, long offset) {
        return slab.get(LONG, offset + STAMP);
    }

    static void setStamp(MemorySegment slab, long offset, long stamp) {
        slab.set(LONG, offset + STAMP, stamp);
    }

    static int prefixLength(MemorySegment slab, long offset) {
        return slab.get(INT, offset + PREFIX_LENGTH);
    }

    static int child(MemorySegment slab, long offset, int i) {
        return slab.get(INT, offset + HEADER_BYTES + 4L * i);
    }

    static void setChild(MemorySegment slab, long offset, int i, int ref) {
        slab.set(INT, offset + HEADER_BYTES + 4L * i, ref);
    }

    static int childLiveCount(MemorySegment slab, long offset, int i) {
        return slab.get(INT, offset + HEADER_BYTES + 4L * (count(slab, offset) + i));
    }

    static void setChildLiveCount(MemorySegment slab, long offset, int i, int live) {
        slab.set(INT, offset + HEADER_BYTES + 4L * (count(slab, offset) + i), live);
    }

    /** Offset of the slots from the node's start. */
    static int slotsOffset(boolean leaf, int count) {
        return leaf ? HEADER_BYTES : HEADER_BYTES + 8 * count;
    }

    static long prefixAt(MemorySegment slab, long offset) {
        int count = count(slab, offset);
        return offset + slotsOffset(isLeaf(slab, offset), count) + 2L * count;
    }

    /** Start of entry {@code i}. For {@code i == count}, the end of the last one. */
    static long entryAt(MemorySegment slab, long offset, int i) {
        int count = count(slab, offset);
        if (i == count) {
            return offset + usedBytes(slab, offset);
        }
        return offset + slot(slab, offset + slotsOffset(isLeaf(slab, offset), count), i);
    }

    /**
     * The offset of entry {@code i}, given where the slots begin. Searches use this so that they
     * read the header only once, because every access checks its bounds.
     */
    private static int slot(MemorySegment slab, long slots, int i) {
        return Short.toUnsignedInt(slab.get(SHORT, slots + 2L * i));
    }

    static void setSlot(MemorySegment slab, long slots, int i, int entryOffset) {
        slab.set(SHORT, slots + 2L * i, (short) entryOffset);
    }

    static boolean prefixMatches(MemorySegment slab, long offset, byte[] key) {
        return comparePrefix(slab, offset, prefixLength(slab, offset), key) == 0;
    }

    /** Index of the leaf's first entry whose key is equal to or greater than {@code key}. */
    static int lowerBound(IndexMemory memory, MemorySegment slab, long offset, byte[] key) {
        int count = count(slab, offset);
        int prefixLength = prefixLength(slab, offset);
        int byPrefix = comparePrefix(slab, offset, prefixLength, key);
        if (byPrefix != 0) {
            return byPrefix < 0 ? 0 : count;
        }
        long slots = offset + slotsOffset(/* leaf= */ true, count);
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (compareSuffix(memory, slab, offset + slot(slab, slots, middle), key, prefixLength)
                    > 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Whether entry {@code i} of a leaf has exactly this key. */
    static boolean hasKeyAt(
            IndexMemory memory, MemorySegment slab, long offset, int i, byte[] key) {
        int prefixLength = prefixLength(slab, offset);
        return i < count(slab, offset)
                && comparePrefix(slab, offset, prefixLength, key) == 0
                && compareSuffix(memory, slab, entryAt(slab, offset, i), key, prefixLength) == 0;
    }

    /** Index of the branch's child below which the key belongs. */
    static int childIndex(IndexMemory memory, MemorySegment slab, long offset, byte[] key) {
        int count = count(slab, offset);
        if (count == 1) {
            return 0;
        }
        int prefixLength = prefixLength(slab, offset);
        int byPrefix = comparePrefix(slab, offset, prefixLength, key);
        if (byPrefix != 0) {
            return byPrefix < 0 ? 0 : count - 1;
        }
        long slots = offset + slotsOffset(/* leaf= */ false, count);
        int low = 1; // the first child has no separator
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int from = slot(slab, slots, middle);
            int to = middle + 1 == count ? usedBytes(slab, offset) : slot(slab, slots, middle + 1);
            if (compareStored(memory, key, prefixLength, slab, offset + from, to - from) >= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Compares key[from..] with bytes in a node, unsigned. */
    static int compare(byte[] key, int from, MemorySegment slab, long at, int length) {
        int common = Math.min(key.length - from, length);
        int i = 0;
        for (; i + 8 <= common; i += 8) {
            long keyWord = (long) ARRAY_LONG_BIG_ENDIAN.get(key, from + i);
            long storedWord = slab.get(LONG_BIG_ENDIAN, at + i);
            if (keyWord != storedWord) {
                return Long.compareUnsigned(keyWord, storedWord);
            }
        }
        for (; i < common; i++) {
            int difference = (key[from + i] & 0xFF) - (slab.get(BYTE, at + i) & 0xFF);
            if (difference != 0) {
                return difference;
            }
        }
        return key.length - from - length;
    }

    /**
     * Compares a key with the node's prefix. Returns 0 if the key starts with the prefix.
     * Otherwise, the result is negative if the key sorts before all keys with that prefix, and
     * positive if it sorts after them.
     */
    private static int comparePrefix(
            MemorySegment slab, long offset, int prefixLength, byte[] key) {
        if (prefixLength == 0) {
            return 0;
        }
        long at = prefixAt(slab, offset);
        if (key.length >= prefixLength) {
            int i = 0;
            for (; i + 8 <= prefixLength; i += 8) {
                long keyWord = (long) ARRAY_LONG_BIG_ENDIAN.get(key, i);
                long storedWord = slab.get(LONG_BIG_ENDIAN, at + i);
                if (keyWord != storedWord) {
                    return Long.compareUnsigned(keyWord, storedWord);
                }
            }
            for (; i < prefixLength; i++) {
                int difference = (key[i] & 0xFF) - (slab.get(BYTE, at + i) & 0xFF);
                if (difference != 0) {
                    return difference;
                }
            }
            return 0;
        }
        int order = compare(key, 0, slab, at, prefixLength);
        return order != 0 ? order : -1;
    }

    /** Compares the part of a key after the node's prefix with the suffix in a leaf's entry. */
    private static int compareSuffix(
            IndexMemory memory, MemorySegment slab, long entry, byte[] key, int prefixLength) {
        long at = entry;
        int length = slab.get(BYTE, at++);
        if (length < 0) { // a varint of several bytes
            length = (int) RecordCursor.varintAt(slab, entry);
            at = entry + RecordBuffer.varintSize(length);
        }
        return compareStored(memory, key, prefixLength, slab, at, length);
    }

    /** Compares key[from..] with the rest of a stored key. */
    private static int compareStored(
            IndexMemory memory, byte[] key, int from, MemorySegment slab, long at, int length) {
        return LongKeys.isLong(key.length) && LongKeys.isLong(from + length)
                ? LongKeys.compare(MemorySegment.ofArray(key), from, slab, at, memory)
                : compare(key, from, slab, at, length);
    }

    /** Start of the record in a leaf's entry. */
    static long recordAt(MemorySegment slab, long entry) {
        int length = (int) RecordCursor.varintAt(slab, entry);
        return entry + RecordBuffer.varintSize(length) + length;
    }

    /** The stored key of a leaf's entry, with the prefix. */
    static byte[] keyOf(MemorySegment slab, long offset, int i) {
        long entry = entryAt(slab, offset, i);
        int length = (int) RecordCursor.varintAt(slab, entry);
        return joinWithPrefix(slab, offset, entry + RecordBuffer.varintSize(length), length);
    }

    /** The stored separator of a branch's entry, with the prefix; empty for the first. */
    static byte[] separatorOf(MemorySegment slab, long offset, int i) {
        if (i == 0) {
            return new byte[0];
        }
        long entry = entryAt(slab, offset, i);
        return joinWithPrefix(slab, offset, entry, (int) (entryAt(slab, offset, i + 1) - entry));
    }

    private static byte[] joinWithPrefix(
            MemorySegment slab, long offset, long suffixAt, int suffixLength) {
        int prefixLength = prefixLength(slab, offset);
        byte[] key = new byte[prefixLength + suffixLength];
        MemorySegment.copy(slab, BYTE, prefixAt(slab, offset), key, 0, prefixLength);
        MemorySegment.copy(slab, BYTE, suffixAt, key, prefixLength, suffixLength);
        return key;
    }
}

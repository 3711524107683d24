package dev.plinth.mvcc.index;

import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * The entries of one or two leaves of the {@link KeyIndex}, unpacked onto the heap to build new
 * leaves. That is needed for splits, merges and compactions, and when a new key lacks the common
 * prefix of its leaf. An entry is a key in its stored form ({@link LongKeys}) and the record of its
 * revisions. The index's writer reuses this object as temporary storage.
 */
final class LeafEntries {
    private byte[][] keys = new byte[64][];
    private byte[][] records = new byte[64][];
    private int count;

    void clear() {
        Arrays.fill(keys, 0, count, new byte[0]);
        Arrays.fill(records, 0, count, new byte[0]);
        count = 0;
    }

    int count() {
        return count;
    }

    byte[] key(int i) {
        return keys[i];
    }

    byte[] record(int i) {
        return records[i];
    }

    void add(byte[] key, byte[] record) {
        if (count == keys.length) {
            keys = Arrays.copyOf(keys, count * 2);
            records = Arrays.copyOf(records, count * 2);
        }
        keys[count] = key;
        records[count++] = record;
    }

    /** Appends entries {@code [from, to)} of a leaf in native memory. */
    void addAll(MemorySegment slab, long leafOffset, int from, int to) {
        for (int i = from; i < to; i++) {
            long entry = IndexNode.entryAt(slab, leafOffset, i);
            long record = IndexNode.recordAt(slab, entry);
            byte[] bytes = new byte[(int) (IndexNode.entryAt(slab, leafOffset, i + 1) - record)];
            MemorySegment.copy(slab, IndexMemory.BYTE, record, bytes, 0, bytes.length);
            add(IndexNode.keyOf(slab, leafOffset, i), bytes);
        }
    }

    /** Size of a leaf with entries {@code [from, to)}. */
    int leafBytes(int from, int to) {
        int prefixLength = commonPrefixLength(from, to);
        int bytes = IndexNode.HEADER_BYTES + prefixLength;
        for (int i = from; i < to; i++) {
            int suffixLength = keys[i].length - prefixLength;
            bytes += RecordBuffer.varintSize(suffixLength) + suffixLength + records[i].length;
        }
        return bytes + 2 * (to - from); // each entry also has a slot with its offset
    }

    /** Where to split so that both leaves have about the same size, and at least one entry each. */
    int splitIndex() {
        long total = 0;
        for (int i = 0; i < count; i++) {
            total += keys[i].length + records[i].length;
        }
        long left = 0;
        int cut = 0;
        while (cut < count - 1 && left < total / 2) {
            left += keys[cut].length + records[cut].length;
            cut++;
        }
        return Math.max(1, cut);
    }

    /**
     * Writes entries {@code [from, to)} as a leaf, in the layout of {@link IndexNode}. Returns its
     * reference.
     *
     * @param stamp the number of the index version for which the node is created
     */
    int build(int from, int to, IndexMemory memory, long stamp) {
        int prefixLength = commonPrefixLength(from, to);
        int usedBytes = leafBytes(from, to);
        Check.that(
                usedBytes <= TreeNodes.NODE_MAX_BYTES,
                "a node of the index has %d bytes",
                usedBytes);
        int ref = memory.allocate(usedBytes);
        MemorySegment slab = memory.slab(ref);
        long leafOffset = IndexMemory.offset(ref);
        IndexNode.writeHeader(slab, leafOffset, IndexNode.LEAF, to - from, usedBytes, prefixLength);
        IndexNode.setStamp(slab, leafOffset, stamp);
        long slots = leafOffset + IndexNode.HEADER_BYTES;
        long at = slots + 2L * (to - from);
        MemorySegment.copy(keys[from], 0, slab, IndexMemory.BYTE, at, prefixLength);
        at += prefixLength;
        int live = 0;
        for (int i = from; i < to; i++) {
            IndexNode.setSlot(slab, slots, i - from, (int) (at - leafOffset));
            byte[] key = keys[i];
            byte[] record = records[i];
            at = putVarint(slab, at, key.length - prefixLength);
            MemorySegment.copy(
                    key, prefixLength, slab, IndexMemory.BYTE, at, key.length - prefixLength);
            at += key.length - prefixLength;
            MemorySegment.copy(record, 0, slab, IndexMemory.BYTE, at, record.length);
            at += record.length;
            // A record's first byte says whether the key's newest revision is a deletion.
            live += (record[0] & RecordCursor.TOMBSTONE) == 0 ? 1 : 0;
        }
        IndexNode.setLiveCount(slab, leafOffset, live);
        return ref;
    }

    /** Writes a varint, 7 bits per byte, and returns the position after it. */
    static long putVarint(MemorySegment slab, long at, int value) {
        int rest = value;
        while ((rest & ~0x7F) != 0) {
            slab.set(IndexMemory.BYTE, at++, (byte) (rest | 0x80));
            rest >>>= 7;
        }
        slab.set(IndexMemory.BYTE, at++, (byte) rest);
        return at;
    }

    /**
     * Returns the length of the common prefix of keys {@code [from, to)}, which a leaf stores only
     * once. A leaf with a single key gets no prefix, because the next key would probably not share
     * it.
     */
    private int commonPrefixLength(int from, int to) {
        if (to - from < 2) {
            return 0;
        }
        return LongKeys.commonPrefixLength(keys[from], keys[to - 1]);
    }
}

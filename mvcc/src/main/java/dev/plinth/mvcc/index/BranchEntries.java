package dev.plinth.mvcc.index;

import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * The children of one or two branch nodes of the {@link KeyIndex}, unpacked onto the heap for
 * building new branches. Each child but the first has a <em>separator</em>: the lowest key that its
 * subtree may contain. Separators have the form in which nodes store keys ({@link LongKeys}). A
 * child is identified by its <em>ref</em>, a reference to a block of {@link IndexMemory}. A key is
 * <em>live</em> unless its last change is a deletion.
 */
final class BranchEntries {
    private int[] refs = new int[64];

    /** Number of live keys below each child. */
    private int[] liveCounts = new int[64];

    private byte[][] separators = new byte[64][];
    private int count;

    void clear() {
        Arrays.fill(separators, 0, count, new byte[0]);
        count = 0;
    }

    int count() {
        return count;
    }

    /** The separator before child {@code i}. A branch does not store the first one. */
    byte[] separator(int i) {
        return separators[i];
    }

    int ref(int i) {
        return refs[i];
    }

    void add(byte[] separator, int ref, int liveCount) {
        insert(count, separator, ref, liveCount);
    }

    void insert(int at, byte[] separator, int ref, int liveCount) {
        if (count == refs.length) {
            refs = Arrays.copyOf(refs, count * 2);
            liveCounts = Arrays.copyOf(liveCounts, count * 2);
            separators = Arrays.copyOf(separators, count * 2);
        }
        System.arraycopy(refs, at, refs, at + 1, count - at);
        System.arraycopy(liveCounts, at, liveCounts, at + 1, count - at);
        System.arraycopy(separators, at, separators, at + 1, count - at);
        refs[at] = ref;
        liveCounts[at] = liveCount;
        separators[at] = separator;
        count++;
    }

    void set(int at, int ref, int liveCount) {
        refs[at] = ref;
        liveCounts[at] = liveCount;
    }

    void remove(int at) {
        System.arraycopy(refs, at + 1, refs, at, count - at - 1);
        System.arraycopy(liveCounts, at + 1, liveCounts, at, count - at - 1);
        System.arraycopy(separators, at + 1, separators, at, count - at - 1);
        count--;
    }

    /**
     * Appends all children of the branch at {@code offset} in {@code slab}. The first one gets
     * {@code separator}.
     */
    void addAll(MemorySegment slab, long offset, byte[] separator) {
        int children = IndexNode.count(slab, offset);
        for (int i = 0; i < children; i++) {
            add(
                    i == 0 ? separator : IndexNode.separatorOf(slab, offset, i),
                    IndexNode.child(slab, offset, i),
                    IndexNode.childLiveCount(slab, offset, i));
        }
    }

    /** Size of a branch with children {@code [from, to)}. */
    int branchBytes(int from, int to) {
        int prefixLength = commonPrefixLength(from, to);
        // Each child has a reference and a number of live keys (8 bytes), and a slot with its
        // separator's offset (2 bytes). The separators' common prefix is stored once.
        int bytes = IndexNode.HEADER_BYTES + prefixLength + 8 * (to - from);
        for (int i = from + 1; i < to; i++) {
            bytes += separators[i].length - prefixLength;
        }
        return bytes + 2 * (to - from);
    }

    /** Where to split so that both branches have about the same size. */
    int splitIndex() {
        // Besides its separator, a child takes 10 bytes: reference, number of live keys, offset.
        long total = 0;
        for (int i = 0; i < count; i++) {
            total += 10 + separators[i].length;
        }
        long left = 0;
        int cut = 0;
        while (cut < count - 1 && left < total / 2) {
            left += 10 + separators[cut].length;
            cut++;
        }
        return Math.max(1, cut);
    }

    /**
     * Writes children {@code [from, to)} as a branch, in the layout of {@link IndexNode}. Returns
     * its reference.
     *
     * @param stamp the number of the index version for which the node is created
     */
    int build(int from, int to, IndexMemory memory, long stamp) {
        int count = to - from;
        int prefixLength = commonPrefixLength(from, to);
        int usedBytes = branchBytes(from, to);
        Check.that(
                usedBytes <= TreeNodes.NODE_MAX_BYTES,
                "a node of the index has %d bytes",
                usedBytes);
        int ref = memory.allocate(usedBytes);
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        IndexNode.writeHeader(slab, offset, IndexNode.BRANCH, count, usedBytes, prefixLength);
        IndexNode.setStamp(slab, offset, stamp);
        long slots = offset + IndexNode.slotsOffset(/* leaf= */ false, count);
        long at = slots + 2L * count;
        if (prefixLength > 0) {
            MemorySegment.copy(separators[from + 1], 0, slab, IndexMemory.BYTE, at, prefixLength);
            at += prefixLength;
        }
        int live = 0;
        for (int i = 0; i < count; i++) {
            IndexNode.setChild(slab, offset, i, refs[from + i]);
            IndexNode.setChildLiveCount(slab, offset, i, liveCounts[from + i]);
            live += liveCounts[from + i];
            IndexNode.setSlot(slab, slots, i, (int) (at - offset));
            if (i > 0) {
                byte[] separator = separators[from + i];
                int length = separator.length - prefixLength;
                MemorySegment.copy(separator, prefixLength, slab, IndexMemory.BYTE, at, length);
                at += length;
            }
        }
        IndexNode.setLiveCount(slab, offset, live);
        return ref;
    }

    /**
     * Length of the common prefix of the separators that a branch with these children stores. With
     * fewer than three children, there is at most one separator, and no prefix.
     */
    private int commonPrefixLength(int from, int to) {
        if (to - from < 3) {
            return 0;
        }
        return LongKeys.commonPrefixLength(separators[from + 1], separators[to - 1]);
    }
}

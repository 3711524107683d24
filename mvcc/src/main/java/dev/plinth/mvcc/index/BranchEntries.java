package dev.plinth.mvcc.index;

import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * The children of one or two branch nodes of the {@link KeyIndex}, unpacked onto the heap for
 * building new branches. Before each child but the first, there is a separator, the lowest key that
 * can be below that child, in the form in which nodes store keys ({@link LongKeys}). A child is
 * identified by its <em>ref</em>, a reference to a block of {@link IndexMemory}. A key is
 * <em>live</em> unless its last change is a deletion.
 */
final class BranchEntries {
    private int[] refs = new int[64];

    /** Number of live keys below each child. */
    private int[] lives = new int[64];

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

    void add(byte[] separator, int ref, int live) {
        insert(count, separator, ref, live);
    }

    void insert(int at, byte[] separator, int ref, int live) {
        if (count == refs.length) {
            refs = Arrays.copyOf(refs, count * 2);
            lives = Arrays.copyOf(lives, count * 2);
            separators = Arrays.copyOf(separators, count * 2);
        }
        System.arraycopy(refs, at, refs, at + 1, count - at);
        System.arraycopy(lives, at, lives, at + 1, count - at);
        System.arraycopy(separators, at, separators, at + 1, count - at);
        refs[at] = ref;
        lives[at] = live;
        separators[at] = separator;
        count++;
    }

    void set(int at, int ref, int live) {
        refs[at] = ref;
        lives[at] = live;
    }

    void remove(int at) {
        System.arraycopy(refs, at + 1, refs, at, count - at - 1);
        System.arraycopy(lives, at + 1, lives, at, count - at - 1);
        System.arraycopy(separators, at + 1, separators, at, count - at - 1);
        count--;
    }

    /**
     * Appends all children of the branch at offset {@code o} of slab {@code s}. The first one gets
     * {@code separator}.
     */
    void addAll(MemorySegment s, long o, byte[] separator) {
        int children = IndexNode.count(s, o);
        for (int i = 0; i < children; i++) {
            add(
                    i == 0 ? separator : IndexNode.separatorOf(s, o, i),
                    IndexNode.child(s, o, i),
                    IndexNode.childLive(s, o, i));
        }
    }

    /** Size of a branch with children {@code [from, to)}. */
    int branchBytes(int from, int to) {
        int prefix = prefix(from, to);
        // Each child has a reference and a number of live keys (8 bytes), and a slot with its
        // separator's offset (2 bytes). The separators' common prefix is stored once.
        int bytes = IndexNode.HEADER_BYTES + prefix + 8 * (to - from);
        for (int i = from + 1; i < to; i++) {
            bytes += separators[i].length - prefix;
        }
        return bytes + 2 * (to - from);
    }

    /** Where to split so that both branches have about the same size. */
    int middle() {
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
        int prefix = prefix(from, to);
        int used = branchBytes(from, to);
        Check.that(used <= TreeNodes.NODE_MAX_BYTES, "a node of the index has %d bytes", used);
        int ref = memory.allocate(used);
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        IndexNode.writeHeader(s, o, IndexNode.BRANCH, count, used, prefix);
        IndexNode.stamp(s, o, stamp);
        long slots = o + IndexNode.slotsAt(/* leaf= */ false, count);
        long at = slots + 2L * count;
        if (prefix > 0) {
            MemorySegment.copy(separators[from + 1], 0, s, IndexMemory.BYTE, at, prefix);
            at += prefix;
        }
        int live = 0;
        for (int i = 0; i < count; i++) {
            IndexNode.child(s, o, i, refs[from + i]);
            IndexNode.childLive(s, o, i, lives[from + i]);
            live += lives[from + i];
            IndexNode.slot(s, slots, i, (int) (at - o));
            if (i > 0) {
                byte[] separator = separators[from + i];
                int length = separator.length - prefix;
                MemorySegment.copy(separator, prefix, s, IndexMemory.BYTE, at, length);
                at += length;
            }
        }
        IndexNode.live(s, o, live);
        return ref;
    }

    /**
     * Length of the common prefix of the separators that a branch with these children stores. With
     * fewer than three children, there is at most one separator, and no prefix.
     */
    private int prefix(int from, int to) {
        if (to - from < 3) {
            return 0;
        }
        return LongKeys.commonPrefix(separators[from + 1], separators[to - 1]);
    }
}

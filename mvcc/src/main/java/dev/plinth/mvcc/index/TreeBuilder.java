package dev.plinth.mvcc.index;

import java.util.Arrays;

/**
 * Builds the B+tree of a {@link KeyIndex} from sorted keys, starting at the leaves and writing each
 * node once. It fills leaves to seven eighths, so that there is room for a first update of each
 * key. Each key comes with the <em>record</em> of its revisions. A <em>separator</em> is the key
 * that a branch stores before a child. Keys and separators are in their stored form, in which a
 * long one owns further blocks of memory ({@link LongKeys}). The builder becomes the owner of these
 * blocks.
 */
final class TreeBuilder {
    private static final int LEAF_FILL_BYTES = TreeNodes.NODE_MAX_BYTES * 7 / 8;

    private final TreeNodes nodes;

    // The leaf that is being filled, and the sizes of its keys and records.
    private final LeafEntries leaf = new LeafEntries();
    private long leafKeyBytes;
    private long leafRecordBytes;

    // The finished nodes that have no parent yet, in order. Each separator is greater than all keys
    // before its node, and not greater than the node's first key.
    private int[] finishedNodeRefs = new int[256];
    private byte[][] separators = new byte[256][];
    private int finishedNodeCount;

    /** The separator before the leaf that is being filled. */
    private byte[] leafSeparator = new byte[0];

    TreeBuilder(TreeNodes nodes) {
        this.nodes = nodes;
    }

    /**
     * Adds a key, which must be greater than the previous one. Do not change the arrays afterwards.
     */
    void add(byte[] key, byte[] record) {
        int entries = leaf.count();
        if (entries > 0 && leafBytesWith(key, record) > LEAF_FILL_BYTES) {
            byte[] last = leaf.key(entries - 1);
            finishLeaf();
            leafSeparator = LongKeys.separator(last, key, nodes);
        }
        leaf.add(key, record);
        leafKeyBytes += key.length + RecordBuffer.varintSize(key.length);
        leafRecordBytes += record.length;
    }

    /**
     * Adds a finished leaf.
     *
     * @param separatorBefore the leaf's separator: greater than all keys so far, and not greater
     *     than its first key
     */
    void addLeaf(byte[] separatorBefore, int ref) {
        if (leaf.count() > 0) {
            finishLeaf();
        }
        addNode(separatorBefore, ref);
    }

    /**
     * Sets the separator for the keys that follow. Call this before adding keys after {@link
     * #addLeaf}.
     *
     * @param separatorBefore greater than all keys so far, and not greater than the next one
     */
    void setNextSeparator(byte[] separatorBefore) {
        if (leaf.count() == 0) {
            leafSeparator = separatorBefore;
        } else {
            // The keys continue the unfinished leaf, so the separator is not needed.
            LongKeys.release(separatorBefore, nodes);
        }
    }

    /** An upper limit for the size of the leaf with one more entry. */
    private long leafBytesWith(byte[] key, byte[] record) {
        int entries = leaf.count() + 1;
        byte[] first = leaf.key(0);
        int prefix = LongKeys.commonPrefixLength(first, key);
        long keyBytes = leafKeyBytes + key.length + RecordBuffer.varintSize(key.length);
        // The common prefix is stored only once, and each entry has a slot of 2 bytes.
        return IndexNode.HEADER_BYTES
                + prefix
                + keyBytes
                - (long) prefix * entries
                + leafRecordBytes
                + record.length
                + 2L * entries;
    }

    private void finishLeaf() {
        addNode(leafSeparator, leaf.build(0, leaf.count(), nodes.memory, nodes.stamp()));
        leaf.clear();
        leafKeyBytes = 0;
        leafRecordBytes = 0;
    }

    private void addNode(byte[] separatorBefore, int ref) {
        if (finishedNodeCount == finishedNodeRefs.length) {
            finishedNodeRefs = Arrays.copyOf(finishedNodeRefs, finishedNodeCount * 2);
            separators = Arrays.copyOf(separators, finishedNodeCount * 2);
        }
        finishedNodeRefs[finishedNodeCount] = ref;
        separators[finishedNodeCount++] = separatorBefore;
    }

    /** Finishes the tree. Returns its root, or 0 if it is empty. */
    int build() {
        if (leaf.count() > 0) {
            finishLeaf();
        }
        while (finishedNodeCount > 1) {
            buildLevel();
        }
        return finishedNodeCount == 0 ? 0 : finishedNodeRefs[0];
    }

    /** Puts the finished nodes below new branches, which replace them in the list. */
    private void buildLevel() {
        int children = finishedNodeCount;
        BranchEntries branch = new BranchEntries();
        byte[] branchSeparator = separators[0];
        finishedNodeCount = 0;
        for (int i = 0; i < children; i++) {
            // The parents go to the start of the same arrays, where the children were already read.
            int ref = finishedNodeRefs[i];
            byte[] childSeparator = separators[i];
            branch.add(childSeparator, ref, nodes.liveCountOf(ref));
            int entries = branch.count();
            if (branch.branchBytes(0, entries) > TreeNodes.NODE_MAX_BYTES) {
                // The last child does not fit. Finish the branch without it, and begin the next
                // branch with it.
                addNode(branchSeparator, branch.build(0, entries - 1, nodes.memory, nodes.stamp()));
                branch.clear();
                branch.add(childSeparator, ref, nodes.liveCountOf(ref));
                branchSeparator = childSeparator;
            }
        }
        addNode(branchSeparator, branch.build(0, branch.count(), nodes.memory, nodes.stamp()));
    }
}

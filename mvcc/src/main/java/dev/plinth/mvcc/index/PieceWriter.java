package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a range of keys of the {@link KeyIndex} as a <em>piece</em>, so that the index can be
 * saved in a file. {@link PieceLoader} reads the pieces at the next start. Most leaves are copied
 * as they are. A leaf is written key by key if it reaches beyond the range, or refers to other
 * blocks of memory, as it does for a long key or a long history. The caller must keep the root's
 * epoch pinned, so that its nodes are not reused. An instance writes one piece, on one thread.
 *
 * <pre>
 *   piece:  a series of leaf, key and lease items, each after a byte for its kind
 *   leaf:   blob of the node
 *   key:    blob of the key, then one blob for each record of its revisions, newest first
 *   lease:  blob of the key, u64 lease
 *   blob:   u32 length, content
 * </pre>
 *
 * <p>Saved pieces outlive the process. Whoever changes this format, or that of {@link IndexNode} or
 * {@link RecordCursor}, must raise {@link #FORMAT}.
 */
public final class PieceWriter {
    public static final int FORMAT = 1;

    static final byte LEAF = 1;
    static final byte KEY = 2;
    static final byte LEASE = 3;

    private final IndexMemory memory;
    private final RecordCursor cursor;
    private final int root;
    private final RecordBuffer piece = new RecordBuffer();
    private int keyCount;

    /** The first key of the range that did not fit into the piece; null if all did. */
    private byte @Nullable [] firstUnwrittenKey;

    /**
     * Receives the entries {@code [from, to)} of a leaf, and returns whether to continue. The leaf
     * is at {@code offset} in {@code slab}, a large piece of native memory.
     */
    private interface LeafVisitor {
        boolean visit(MemorySegment slab, long offset, int from, int to);
    }

    PieceWriter(IndexMemory memory, int root) {
        this.memory = memory;
        this.cursor = new RecordCursor(memory);
        this.root = root;
    }

    /**
     * The root's stamp, which is the number of the index version for which it was created. Nodes
     * that change later have a higher stamp.
     */
    public long stamp() {
        return root == 0 ? 0 : IndexNode.stamp(memory.slab(root), IndexMemory.offset(root));
    }

    /**
     * Whether a range is unchanged since it was saved with this stamp and this number of keys.
     * Stamps cannot show that a whole leaf was removed, so the keys are counted too.
     *
     * @param high exclusive; null for no end
     */
    public boolean isUnchanged(byte[] low, byte @Nullable [] high, long oldStamp, int oldKeyCount) {
        keyCount = 0;
        LeafVisitor counter =
                (slab, offset, from, to) -> {
                    keyCount += to - from;
                    return IndexNode.stamp(slab, offset) <= oldStamp;
                };
        return visitLeaves(root, low, high, counter) && keyCount == oldKeyCount;
    }

    /**
     * Encodes the beginning of a range.
     *
     * @param wantedBytes the piece ends with the leaf that brings it to this size
     * @param bytesMax once the piece is longer than this, long histories are left incomplete. The
     *     caller must discard such a piece
     * @param leases the lease of each key; null if no key has one
     * @return the first key that did not fit; null if the piece has the whole range
     */
    public byte @Nullable [] write(
            byte[] low,
            byte @Nullable [] high,
            int wantedBytes,
            int bytesMax,
            @Nullable ToLongFunction<byte[]> leases) {
        keyCount = 0;
        visitLeaves(
                root,
                low,
                high,
                (slab, offset, from, to) -> {
                    if (piece.length() >= wantedBytes) {
                        firstUnwrittenKey = key(slab, offset, from);
                        return false;
                    }
                    keyCount += to - from;
                    if (to - from == IndexNode.count(slab, offset)
                            && isSelfContained(slab, offset)) {
                        piece.putByte(LEAF);
                        putWithLength(slab, offset, IndexNode.usedBytes(slab, offset));
                    } else {
                        for (int i = from; i < to; i++) {
                            putKey(slab, offset, i, bytesMax);
                        }
                    }
                    for (int i = from; leases != null && i < to; i++) {
                        putLease(key(slab, offset, i), leases);
                    }
                    return true;
                });
        return firstUnwrittenKey;
    }

    /** An array that starts with the piece. */
    public byte[] array() {
        return piece.array();
    }

    public int length() {
        return piece.length();
    }

    /** Number of keys in the piece. */
    public int keyCount() {
        return keyCount;
    }

    private boolean visitLeaves(
            int ref, byte @Nullable [] low, byte @Nullable [] high, LeafVisitor visitor) {
        if (ref == 0) {
            return true;
        }
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        int count = IndexNode.count(slab, offset);
        if (IndexNode.isLeaf(slab, offset)) {
            int from = low == null ? 0 : IndexNode.lowerBound(memory, slab, offset, low);
            int to = high == null ? count : IndexNode.lowerBound(memory, slab, offset, high);
            return from == to || visitor.visit(slab, offset, from, to);
        }
        int first = low == null ? 0 : IndexNode.childIndex(memory, slab, offset, low);
        int last = high == null ? count - 1 : IndexNode.childIndex(memory, slab, offset, high);
        for (int i = first; i <= last; i++) {
            if (!visitLeaves(
                    IndexNode.child(slab, offset, i),
                    i == first ? low : null,
                    i == last ? high : null,
                    visitor)) {
                return false;
            }
        }
        return true;
    }

    /** Whether a leaf refers to no other block: it has no long key and no long history. */
    private static boolean isSelfContained(MemorySegment slab, long offset) {
        int prefixLength = IndexNode.prefixLength(slab, offset);
        int count = IndexNode.count(slab, offset);
        for (int i = 0; i < count; i++) {
            long entry = IndexNode.entryAt(slab, offset, i);
            int suffixLength = (int) RecordCursor.varintAt(slab, entry);
            byte flags =
                    slab.get(
                            IndexMemory.BYTE,
                            entry + RecordBuffer.varintSize(suffixLength) + suffixLength);
            if (LongKeys.isLong(prefixLength + suffixLength)
                    || (flags & RecordCursor.OVERFLOW) != 0) {
                return false;
            }
        }
        return true;
    }

    private void putKey(MemorySegment slab, long offset, int i, int bytesMax) {
        piece.putByte(KEY);
        putWithLength(key(slab, offset, i));
        long from = IndexNode.recordAt(slab, IndexNode.entryAt(slab, offset, i));
        long to = IndexNode.entryAt(slab, offset, i + 1);
        putWithLength(slab, from, (int) (to - from));
        cursor.open(slab, from, to);
        for (int block = cursor.overflowBlock();
                block != 0 && piece.length() <= bytesMax;
                block = cursor.overflowBlock()) {
            putWithLength(
                    memory.slab(block),
                    HistoryBlocks.recordAt(block),
                    HistoryBlocks.recordLength(memory, block));
            cursor.openBlock(block);
        }
    }

    private void putLease(byte[] key, ToLongFunction<byte[]> leases) {
        long lease = leases.applyAsLong(key);
        if (lease != 0) {
            piece.putByte(LEASE);
            putWithLength(key);
            piece.putInt((int) lease);
            piece.putInt((int) (lease >>> 32));
        }
    }

    private byte[] key(MemorySegment slab, long offset, int i) {
        return LongKeys.load(IndexNode.keyOf(slab, offset, i), memory);
    }

    private void putWithLength(byte[] bytes) {
        piece.putInt(bytes.length);
        piece.put(bytes, 0, bytes.length);
    }

    private void putWithLength(MemorySegment slab, long from, int length) {
        piece.putInt(length);
        piece.put(slab, from, length);
    }
}

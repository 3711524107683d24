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
 *   piece:  items, each with a byte for its kind
 *   leaf:   bytes of the node
 *   key:    bytes of the key, then those of each record with its revisions, newest first
 *   lease:  bytes of the key, u64 lease
 *   bytes:  u32 length, content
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
    private int keys;

    /** The first key of the range that did not fit into the piece; null if all did. */
    private byte @Nullable [] rest;

    /**
     * Receives the entries {@code [from, to)} of the leaf at offset {@code o} of segment {@code s},
     * and returns whether to continue.
     */
    private interface LeafVisitor {
        boolean visit(MemorySegment s, long o, int from, int to);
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
     * Whether a range is unchanged since it was saved with this stamp and this number of keys. A
     * removed leaf leaves no stamp, so the keys are counted too.
     *
     * @param high exclusive; null for no end
     */
    public boolean isUnchanged(byte[] low, byte @Nullable [] high, long oldStamp, int oldKeys) {
        keys = 0;
        LeafVisitor counter =
                (s, o, from, to) -> {
                    keys += to - from;
                    return IndexNode.stamp(s, o) <= oldStamp;
                };
        return visit(root, low, high, counter) && keys == oldKeys;
    }

    /**
     * Encodes the beginning of a range.
     *
     * @param wantedBytes the piece ends with the leaf that brings it to this size
     * @param bytesMax once the piece is longer than this, long histories are left incomplete. The
     *     caller must discard such a piece
     * @param leases the lease of each key; null if no key has one
     * @return the first key that is left; null if the piece has the whole range
     */
    public byte @Nullable [] write(
            byte[] low,
            byte @Nullable [] high,
            int wantedBytes,
            int bytesMax,
            @Nullable ToLongFunction<byte[]> leases) {
        keys = 0;
        visit(
                root,
                low,
                high,
                (s, o, from, to) -> {
                    if (piece.length() >= wantedBytes) {
                        rest = key(s, o, from);
                        return false;
                    }
                    keys += to - from;
                    if (to - from == IndexNode.count(s, o) && isSelfContained(s, o)) {
                        piece.putByte(LEAF);
                        put(s, o, IndexNode.used(s, o));
                    } else {
                        for (int i = from; i < to; i++) {
                            putKey(s, o, i, bytesMax);
                        }
                    }
                    for (int i = from; leases != null && i < to; i++) {
                        putLease(key(s, o, i), leases);
                    }
                    return true;
                });
        return rest;
    }

    /** An array that starts with the piece. */
    public byte[] array() {
        return piece.array();
    }

    public int length() {
        return piece.length();
    }

    /** Number of keys in the piece. */
    public int keys() {
        return keys;
    }

    private boolean visit(
            int ref, byte @Nullable [] low, byte @Nullable [] high, LeafVisitor visitor) {
        if (ref == 0) {
            return true;
        }
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        int count = IndexNode.count(s, o);
        if (IndexNode.isLeaf(s, o)) {
            int from = low == null ? 0 : IndexNode.lowerBound(memory, s, o, low);
            int to = high == null ? count : IndexNode.lowerBound(memory, s, o, high);
            return from == to || visitor.visit(s, o, from, to);
        }
        int first = low == null ? 0 : IndexNode.childIndex(memory, s, o, low);
        int last = high == null ? count - 1 : IndexNode.childIndex(memory, s, o, high);
        for (int i = first; i <= last; i++) {
            if (!visit(
                    IndexNode.child(s, o, i),
                    i == first ? low : null,
                    i == last ? high : null,
                    visitor)) {
                return false;
            }
        }
        return true;
    }

    /** Whether a leaf refers to no other block: it has no long key and no long history. */
    private static boolean isSelfContained(MemorySegment s, long o) {
        int prefix = IndexNode.prefixLength(s, o);
        int count = IndexNode.count(s, o);
        for (int i = 0; i < count; i++) {
            long entry = IndexNode.entryAt(s, o, i);
            int suffix = (int) RecordCursor.varintAt(s, entry);
            byte flags = s.get(IndexMemory.BYTE, entry + RecordBuffer.varintSize(suffix) + suffix);
            if (LongKeys.isLong(prefix + suffix) || (flags & RecordCursor.OVERFLOW) != 0) {
                return false;
            }
        }
        return true;
    }

    private void putKey(MemorySegment s, long o, int i, int bytesMax) {
        piece.putByte(KEY);
        put(key(s, o, i));
        long from = IndexNode.recordAt(s, IndexNode.entryAt(s, o, i));
        long to = IndexNode.entryAt(s, o, i + 1);
        put(s, from, (int) (to - from));
        cursor.open(s, from, to);
        for (int block = cursor.overflow();
                block != 0 && piece.length() <= bytesMax;
                block = cursor.overflow()) {
            MemorySegment b = memory.slab(block);
            long at = IndexMemory.offset(block);
            // A block has its size and its record's length, 4 bytes each, and then the record.
            put(b, at + 8, b.get(IndexMemory.INT, at + 4));
            cursor.openBlock(block);
        }
    }

    private void putLease(byte[] key, ToLongFunction<byte[]> leases) {
        long lease = leases.applyAsLong(key);
        if (lease != 0) {
            piece.putByte(LEASE);
            put(key);
            piece.putInt((int) lease);
            piece.putInt((int) (lease >>> 32));
        }
    }

    private byte[] key(MemorySegment s, long o, int i) {
        return LongKeys.load(IndexNode.keyOf(s, o, i), memory);
    }

    private void put(byte[] bytes) {
        piece.putInt(bytes.length);
        piece.put(bytes, 0, bytes.length);
    }

    private void put(MemorySegment s, long from, int length) {
        piece.putInt(length);
        piece.put(s, from, length);
    }
}

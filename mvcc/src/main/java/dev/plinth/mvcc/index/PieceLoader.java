package dev.plinth.mvcc.index;

import dev.plinth.mvcc.error.StoreCorruptedException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Fills an empty {@link KeyIndex} from the index file that an earlier run has saved. That file
 * consists of <em>pieces</em>, each a range of keys that {@link PieceWriter} has encoded. They must
 * be added in the order of their keys. A piece is a series of items: a whole leaf of the index's
 * tree, a single key with its revisions, or the lease of a key.
 */
public final class PieceLoader {
    private final KeyIndex index;
    private final TreeNodes nodes;
    private final IndexMemory memory;
    private final TreeBuilder builder;

    /** The last key that was loaded, in the form in which nodes store it ({@link LongKeys}). */
    private byte @Nullable [] lastKey;

    /** Whether the last key so far came as part of a whole leaf. */
    private boolean isAfterLeaf;

    PieceLoader(KeyIndex index, TreeNodes nodes) {
        this.index = index;
        this.nodes = nodes;
        this.memory = nodes.memory;
        this.builder = new TreeBuilder(nodes);
    }

    /**
     * The version number of the index, which all loaded nodes get. Nodes that change later have a
     * higher one.
     */
    public long stamp() {
        return nodes.stamp();
    }

    /**
     * Adds a piece. For each key in it that has a lease, this puts the lease ID into {@code
     * leases}.
     */
    public void add(byte[] bytes, Map<byte[], Long> leases) {
        ByteBuffer piece = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        while (piece.hasRemaining()) {
            byte kind = piece.get();
            switch (kind) {
                case PieceWriter.LEAF -> addLeaf(piece);
                case PieceWriter.KEY -> addKey(piece);
                case PieceWriter.LEASE -> leases.put(readBytes(piece), piece.getLong());
                default -> throw new StoreCorruptedException("saved index: item of kind " + kind);
            }
        }
    }

    private void addLeaf(ByteBuffer piece) {
        int length = piece.getInt();
        int ref = memory.allocate(length);
        MemorySegment slab = memory.slab(ref);
        long nodeOffset = IndexMemory.offset(ref);
        // Skip the first four bytes, in which the allocator keeps the block's size.
        MemorySegment.copy(
                piece.array(),
                piece.arrayOffset() + piece.position() + 4,
                slab,
                IndexMemory.BYTE,
                nodeOffset + 4,
                length - 4);
        piece.position(piece.position() + length);
        IndexNode.setStamp(slab, nodeOffset, nodes.stamp());
        builder.addLeaf(separatorBefore(IndexNode.keyOf(slab, nodeOffset, 0)), ref);
        lastKey = IndexNode.keyOf(slab, nodeOffset, IndexNode.count(slab, nodeOffset) - 1);
        isAfterLeaf = true;
    }

    private void addKey(ByteBuffer piece) {
        byte[] key = LongKeys.store(readBytes(piece), nodes);
        byte[] record = readRecords(piece);
        if (isAfterLeaf) {
            builder.setNextSeparator(separatorBefore(key));
        }
        builder.add(key, record);
        lastKey = key;
        isAfterLeaf = false;
    }

    /** Reads the records of a key, stores the older ones in blocks, and returns the newest. */
    private byte[] readRecords(ByteBuffer piece) {
        // A record begins with a byte of flags. If OVERFLOW is set, the reference of a block with
        // an older record follows. The saved references are no longer valid.
        byte[] record = readBytes(piece);
        List<byte[]> newerRecords = new ArrayList<>(0);
        while ((record[0] & RecordCursor.OVERFLOW) != 0) {
            newerRecords.add(record);
            record = readBytes(piece);
        }
        while (!newerRecords.isEmpty()) {
            int block =
                    HistoryBlocks.store(
                            memory, MemorySegment.ofArray(record), /* from= */ 0, record.length);
            record = newerRecords.removeLast();
            MemorySegment.ofArray(record).set(IndexMemory.INT, 1, block);
        }
        return record;
    }

    /**
     * Returns the separator key for the parent branch: the shortest key above {@link #lastKey} that
     * is at most {@code key}.
     */
    private byte[] separatorBefore(byte[] key) {
        return lastKey == null ? new byte[0] : LongKeys.separator(lastKey, key, nodes);
    }

    /** Reads a length of four bytes, and then that many bytes. */
    private static byte[] readBytes(ByteBuffer piece) {
        int length = piece.getInt();
        int from = piece.arrayOffset() + piece.position();
        piece.position(piece.position() + length);
        return Arrays.copyOfRange(piece.array(), from, from + length);
    }

    /** Builds the branches above the loaded leaves, and makes the result the tree of the index. */
    public void finish() {
        index.rebuild((_, _) -> builder.build());
    }
}

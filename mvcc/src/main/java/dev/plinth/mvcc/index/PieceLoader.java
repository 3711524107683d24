package dev.plinth.mvcc.index;

import dev.plinth.mvcc.error.StoreCorruptedException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Fills an empty {@link KeyIndex} from the index file that an earlier run has saved. That file
 * consists of <em>pieces</em>, each a range of keys that {@link PieceWriter} has encoded. They must
 * be added in the order of their keys.
 */
public final class PieceLoader {
    private final KeyIndex index;
    private final TreeNodes nodes;
    private final IndexMemory memory;
    private final TreeBuilder builder;

    /** The last key so far, in its stored form. */
    private byte @Nullable [] last;

    private boolean isAfterLeaf;

    PieceLoader(KeyIndex index, TreeNodes nodes) {
        this.index = index;
        this.nodes = nodes;
        this.memory = nodes.memory;
        this.builder = new TreeBuilder(nodes);
    }

    /**
     * The publication number that all loaded nodes get. Nodes that change later have a higher one.
     */
    public long stamp() {
        return nodes.stamp();
    }

    /** Adds a piece, and puts the leases of its keys into a map. */
    public void add(byte[] bytes, Map<byte[], Long> leases) {
        ByteBuffer piece = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        while (piece.hasRemaining()) {
            byte kind = piece.get();
            switch (kind) {
                case PieceWriter.LEAF -> addLeaf(piece);
                case PieceWriter.KEY -> addKey(piece);
                case PieceWriter.LEASE -> leases.put(take(piece), piece.getLong());
                default -> throw new StoreCorruptedException("saved index: item of kind " + kind);
            }
        }
    }

    private void addLeaf(ByteBuffer piece) {
        int length = piece.getInt();
        int ref = memory.allocate(length);
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        // Without the first four bytes, which contain the size of each block.
        MemorySegment.copy(
                piece.array(),
                piece.arrayOffset() + piece.position() + 4,
                s,
                IndexMemory.BYTE,
                o + 4,
                length - 4);
        piece.position(piece.position() + length);
        IndexNode.stamp(s, o, nodes.stamp());
        builder.addLeaf(separatorBefore(IndexNode.keyOf(s, o, 0)), ref);
        last = IndexNode.keyOf(s, o, IndexNode.count(s, o) - 1);
        isAfterLeaf = true;
    }

    private void addKey(ByteBuffer piece) {
        byte[] key = LongKeys.store(take(piece), nodes);
        byte[] record = take(piece);
        MemorySegment newer = MemorySegment.ofArray(record);
        long at = 0;
        while ((newer.get(IndexMemory.BYTE, at) & RecordCursor.OVERFLOW) != 0) {
            byte[] older = take(piece);
            int block = memory.allocate(8 + older.length);
            newer.set(IndexMemory.INT, at + 1, block);
            newer = memory.slab(block);
            at = IndexMemory.offset(block) + 8;
            newer.set(IndexMemory.INT, at - 4, older.length);
            MemorySegment.copy(older, 0, newer, IndexMemory.BYTE, at, older.length);
        }
        if (isAfterLeaf) {
            builder.continueAt(separatorBefore(key));
        }
        builder.add(key, record);
        last = key;
        isAfterLeaf = false;
    }

    private byte[] separatorBefore(byte[] key) {
        return last == null ? new byte[0] : LongKeys.separator(last, key, nodes);
    }

    private static byte[] take(ByteBuffer piece) {
        int length = piece.getInt();
        int from = piece.arrayOffset() + piece.position();
        piece.position(piece.position() + length);
        return Arrays.copyOfRange(piece.array(), from, from + length);
    }

    /** Builds the branches. */
    public void finish() {
        index.rebuild((_, _) -> builder.build());
    }
}

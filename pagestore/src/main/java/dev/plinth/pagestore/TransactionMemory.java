package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Mapping;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Gives a transaction's caller keys and values as slices of the mapped file. They become invalid
 * when the transaction ends: using one later throws {@link IllegalStateException}. An {@link
 * Arena}, the <em>scope</em>, enforces that. It is only created for the first slice, so
 * transactions that read only through a {@link ByteView} do not pay for it.
 */
final class TransactionMemory {
    private final Mapping mapping;
    private final @Nullable Thread owner;
    private @Nullable Arena scope;
    private volatile @Nullable MemorySegment scopedMapping;
    private boolean closed;

    /**
     * Creates the memory of one transaction.
     *
     * @param owner the thread that will end the transaction, if that is known. If the owner asks
     *     for the first slice, the scope is a confined arena, which costs nothing to close.
     *     Otherwise it is a shared arena, whose closing takes a handshake with all threads
     */
    TransactionMemory(Mapping mapping, @Nullable Thread owner) {
        this.mapping = mapping;
        this.owner = owner;
    }

    MemorySegment slice(long offset, long length) {
        MemorySegment known = scopedMapping;
        return (known != null ? known : openScope()).asSlice(offset, length);
    }

    /**
     * Creates the scope unless it exists, and returns the whole mapping as a segment of that scope.
     */
    private synchronized MemorySegment openScope() {
        if (closed) {
            throw new DatabaseException.TransactionClosed();
        }
        MemorySegment known = scopedMapping;
        if (known == null) {
            Arena arena =
                    Thread.currentThread().equals(owner) ? Arena.ofConfined() : Arena.ofShared();
            known = mapping.segment(arena);
            scope = arena;
            scopedMapping = known;
        }
        return known;
    }

    synchronized void close() {
        if (scope != null) {
            scope.close();
            scope = null;
        }
        closed = true;
    }
}

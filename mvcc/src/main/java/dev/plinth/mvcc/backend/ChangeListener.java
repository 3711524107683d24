package dev.plinth.mvcc.backend;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Is told what is written to a {@link Backend}, so that it can keep a copy of the changes, as the
 * continuous backup does. Called with the apply lock held.
 */
public interface ChangeListener {
    /**
     * A pair in a bucket other than {@code key} has changed. The arrays never change afterwards.
     *
     * @param value null if the pair was deleted
     */
    void changed(SchemaBucket bucket, byte[] key, byte @Nullable [] value);

    /**
     * The changes so far are about to become durable, so that a restart will not apply them again.
     * Called on the checkpoint's thread, without the apply lock.
     */
    default void beforeCheckpoint() {}

    /** Receives pairs of bucket {@code key}; see {@link Backend#visitRevision}. */
    interface Revisions {
        /** One change of a transaction. The memory is only valid during the call. */
        void visit(long main, int sub, boolean tombstone, MemorySegment memory, int at, int length);
    }
}

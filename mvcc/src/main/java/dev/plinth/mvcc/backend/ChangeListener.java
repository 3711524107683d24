package dev.plinth.mvcc.backend;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A listener that is told what is written to a {@link Backend}, so that it can keep a copy of the
 * changes, as the continuous backup does. The backend calls {@link #changed} with its apply lock
 * held, which keeps other writers out.
 */
public interface ChangeListener {
    /**
     * Called when a pair in a bucket other than etcd's bucket "key" has changed. The arrays never
     * change afterwards.
     *
     * @param value null if the pair was deleted
     */
    void changed(SchemaBucket bucket, byte[] key, byte @Nullable [] value);

    /**
     * Called when the changes so far are about to become durable, so that a restart will not apply
     * them again. It runs on the thread that makes the checkpoint, without the apply lock.
     */
    default void beforeCheckpoint() {}

    /**
     * A visitor for the pairs of bucket {@code key}, which {@link #changed} does not report; see
     * {@link Backend#visitRevision}.
     */
    interface Revisions {
        /**
         * Receives one change of a transaction.
         *
         * @param main the transaction's revision
         * @param sub the number of the change within the transaction
         * @param tombstone whether the change is a deletion
         * @param memory has the encoded {@code mvccpb.KeyValue} in {@code length} bytes from offset
         *     {@code at}. It is only valid during the call
         */
        void visit(long main, int sub, boolean tombstone, MemorySegment memory, int at, int length);
    }
}

package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * Decides how much memory a write reserves for the stored key-value pairs that it returns or
 * copies. Their size is estimated before the write is proposed. The real size may differ, because
 * other writes may be applied first.
 *
 * <p>A <i>kept value</i> is the stored value that a put with {@code ignore_value} copies into the
 * key's new revision. Any thread may call these methods.
 */
public interface ResponseCharging {
    /** A kept value is copied into the write buffer, and then into pages or events. */
    int KEPT_COPIES = 2;

    /** The memory of one call for its response. */
    interface Memory {
        /**
         * Reserves the memory. Returns false if the call must wait for it, or was refused.
         *
         * @param retry runs after a wait
         */
        boolean reserveOrWait(long bytes, Runnable retry);

        /** Reserves this much in total if it is free, without waiting. Returns whether it did. */
        boolean tryReserve(long bytes);

        /** Like {@link #tryReserve}, but may take memory beyond the budget. */
        boolean tryOvercommit(long bytes);
    }

    /**
     * A write that returns only one pair may skip the estimate. This is how many such writes may be
     * in flight.
     */
    int unestimatedWritesMax();

    /** Whether the member must have applied all committed entries before it estimates a write. */
    boolean mustCatchUp(MessageLite write);

    /**
     * How many bytes of each kept value the estimate leaves out, because {@link #keptValueBytes}
     * includes them.
     */
    int prepaidBytes();

    /** How many bytes a write reserves for its kept values, besides the estimate. */
    long keptValueBytes(MessageLite write);

    /** Reserves {@code estimatedBytes} and {@code keptBytes}, like {@link Memory#reserveOrWait}. */
    boolean reserveOrWait(Memory callMemory, long estimatedBytes, long keptBytes, Runnable retry)
            throws RefusedException;

    /**
     * Whether a write that is being applied may build its response. The write is applied in any
     * case.
     *
     * @param bytes the real size of the response plus the {@link #keptValueBytes}
     */
    boolean mayBuildResponse(Memory callMemory, long bytes);

    /**
     * Counts the puts with {@code ignore_value} in a write. Of a transaction's two branches, the
     * one with more of them counts.
     */
    static int countKeptValues(MessageLite write) {
        return switch (write) {
            case PutRequest put -> put.getIgnoreValue() ? 1 : 0;
            case TxnRequest txn ->
                    Math.max(
                            countKeptValues(txn.getSuccessList()),
                            countKeptValues(txn.getFailureList()));
            default -> 0;
        };
    }

    private static int countKeptValues(List<RequestOp> branch) {
        int count = 0;
        for (RequestOp op : branch) {
            // For a get or a delete, getRequestPut() returns an empty put, which counts as 0.
            count += countKeptValues(op.hasRequestTxn() ? op.getRequestTxn() : op.getRequestPut());
        }
        return count;
    }
}

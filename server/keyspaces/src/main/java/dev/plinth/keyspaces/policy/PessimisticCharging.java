package dev.plinth.keyspaces.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * Decides how much memory a keyspace's writes reserve for their responses, such as the previous
 * values that they return. Unlike the main store, it assumes the worst case: that a tenant enlarges
 * its values between the estimate and the write.
 */
final class PessimisticCharging implements ResponseCharging {
    /** A response may exceed its reservation by this much, which the charge for its call covers. */
    private static final int UNRESERVED_BYTES = 4 << 10;

    private final MemoryBudget memory;
    private final int pairBytes;
    private final long bytesPerKeptValue;

    PessimisticCharging(MemoryBudget memory, int pairBytes) {
        this.memory = memory;
        this.pairBytes = pairBytes;
        this.bytesPerKeptValue = (long) KEPT_COPIES * pairBytes;
    }

    /**
     * Returns 0: every write is estimated. An allowance for each keyspace would add up to more than
     * the heap.
     */
    @Override
    public int unestimatedWritesMax() {
        return 0;
    }

    /**
     * A range delete must first catch up, because a member that is behind does not know all keys
     * that a range delete will find. Their tombstones could take more than the heap that all
     * keyspaces share.
     */
    @Override
    public boolean mustCatchUp(MessageLite write) {
        return deletesRange(write);
    }

    private static boolean deletesRange(MessageLite write) {
        return switch (write) {
            case DeleteRangeRequest delete -> !delete.getRangeEnd().isEmpty();
            case TxnRequest txn ->
                    deletesRange(txn.getSuccessList()) || deletesRange(txn.getFailureList());
            default -> false;
        };
    }

    private static boolean deletesRange(List<RequestOp> branch) {
        for (int i = 0; i < branch.size(); i++) {
            RequestOp op = branch.get(i);
            if (deletesRange(
                    op.hasRequestTxn() ? op.getRequestTxn() : op.getRequestDeleteRange())) {
                return true;
            }
        }
        return false;
    }

    @Override
    public int prepaidBytes() {
        return pairBytes;
    }

    @Override
    public long keptBytes(MessageLite write) {
        return ResponseCharging.keptValues(write) * bytesPerKeptValue;
    }

    @Override
    public boolean reserveOrWait(Memory call, long estimatedBytes, long keptBytes, Runnable retry)
            throws RefusedException {
        long bytes = estimatedBytes + keptBytes;
        long kept = keptBytes / bytesPerKeptValue;
        // Beside many busy keyspaces, a share may be too small even for one value.
        if (kept == 1 && keptBytes > memory.largestBytes() && call.tryOvercommit(bytes)) {
            return true;
        }
        if (kept > 0) {
            Reservation.checkAttainable(memory, bytes, largest -> remedy(kept, largest));
        }
        return call.reserveOrWait(bytes, retry);
    }

    private String remedy(long kept, long largestBytes) {
        return "in a keyspace, each of its "
                + kept
                + " puts with ignore_value counts as "
                + bytesPerKeptValue
                + " bytes, because the value may grow, so at most "
                + largestBytes / bytesPerKeptValue
                + " fit; send fewer, or send the values";
    }

    /**
     * Whether a response may be larger than its reservation. The excess must be charged, because a
     * tenant could get a few more pairs in each of thousands of calls at once.
     */
    @Override
    public boolean mayReturn(Memory call, long bytes) {
        return call.tryOvercommit(bytes - UNRESERVED_BYTES);
    }
}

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
 *
 * <p>A <i>kept value</i> is the stored value that a put with {@code ignore_value} copies. Each is
 * charged as if its key-value pair had the largest possible size, {@code pairBytesMax}.
 */
final class PessimisticCharging implements ResponseCharging {
    /**
     * A response may exceed its reservation by this much, because the charge for the call itself
     * covers that.
     */
    private static final int UNRESERVED_BYTES = 4 << 10;

    private final MemoryBudget memory;
    private final int pairBytesMax;
    private final long bytesPerKeptValue;

    PessimisticCharging(MemoryBudget memory, int pairBytesMax) {
        this.memory = memory;
        this.pairBytesMax = pairBytesMax;
        this.bytesPerKeptValue = (long) KEPT_COPIES * pairBytesMax;
    }

    /**
     * Returns 0: every write is estimated. If each keyspace could make some writes without an
     * estimate, they would add up to more than the heap.
     */
    @Override
    public int unestimatedWritesMax() {
        return 0;
    }

    /**
     * Makes the member apply all committed entries before it estimates a range delete, because a
     * member that is behind does not know all keys that the delete will find. The tombstones of
     * those keys could take more than the heap that all keyspaces share.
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

    /**
     * The estimate leaves out this much of each kept value, because {@link #keptValueBytes}
     * includes it.
     */
    @Override
    public int prepaidBytes() {
        return pairBytesMax;
    }

    @Override
    public long keptValueBytes(MessageLite write) {
        return ResponseCharging.countKeptValues(write) * bytesPerKeptValue;
    }

    @Override
    public boolean reserveOrWait(Memory call, long estimatedBytes, long keptBytes, Runnable retry)
            throws RefusedException {
        long bytes = estimatedBytes + keptBytes;
        long keptValues = keptBytes / bytesPerKeptValue;
        // Beside many busy keyspaces, this keyspace's budget may be too small even for one value. A
        // single value may therefore exceed it.
        if (keptValues == 1 && keptBytes > memory.callBytesMax() && call.tryOvercommit(bytes)) {
            return true;
        }
        if (keptValues > 0) {
            Reservation.checkAttainable(memory, bytes, largest -> remedy(keptValues, largest));
        }
        return call.reserveOrWait(bytes, retry);
    }

    private String remedy(long keptValues, long largestBytes) {
        return "in a keyspace, each of its "
                + keptValues
                + " puts with ignore_value counts as "
                + bytesPerKeptValue
                + " bytes, because the value may grow, so at most "
                + largestBytes / bytesPerKeptValue
                + " fit; send fewer, or send the values";
    }

    /**
     * Charges what a response needs beyond its reservation, and returns whether that has succeeded.
     * Even a small excess must be charged, because it adds up if a tenant makes thousands of calls
     * at once.
     */
    @Override
    public boolean mayBuildResponse(Memory call, long bytes) {
        return call.tryOvercommit(bytes - UNRESERVED_BYTES);
    }
}

package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.MemoryBudget;

/**
 * The main store's rules for reserving the memory of writes that return or copy stored pairs. It
 * trusts the estimates that are made before the proposal, and lets a response exceed its
 * reservation by a little.
 */
final class OptimisticCharging implements ResponseCharging {
    /** The pairs whose size is not estimated may at worst take a quarter of the budget. */
    private static final int UNESTIMATED_BUDGET_PARTS = 4;

    /** A response may exceed its reservation by so many of the largest pairs. */
    private static final int UNRESERVED_PAIRS = 2;

    private final long unestimatedBytesMax;
    private final long pairBytes;

    OptimisticCharging(MemoryBudget memory, int pairBytes) {
        this.unestimatedBytesMax = memory.limitBytes() / UNESTIMATED_BUDGET_PARTS;
        this.pairBytes = pairBytes;
    }

    @Override
    public int unestimatedWritesMax() {
        return Math.clamp(unestimatedBytesMax / pairBytes, 0, Integer.MAX_VALUE);
    }

    /**
     * All members must copy the values that an entry keeps, however large they are by then. So a
     * member that may be behind does not trust its own sizes if the difference could be large.
     */
    @Override
    public boolean mustCatchUp(MessageLite write) {
        return write instanceof TxnRequest
                && ResponseCharging.keptValues(write) * pairBytes > unestimatedBytesMax;
    }

    @Override
    public int prepaidBytes() {
        return 0;
    }

    @Override
    public long keptBytes(MessageLite write) {
        return 0;
    }

    @Override
    public boolean reserveOrWait(Memory call, long estimatedBytes, long keptBytes, Runnable retry) {
        return call.reserveOrWait(estimatedBytes + keptBytes, retry);
    }

    @Override
    public boolean mayReturn(Memory call, long bytes) {
        return call.tryReserve(bytes - UNRESERVED_PAIRS * pairBytes);
    }
}

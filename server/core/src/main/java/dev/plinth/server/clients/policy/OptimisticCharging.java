package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.MemoryBudget;

/**
 * The main store's rules for reserving the memory of writes that return or copy stored key-value
 * pairs. It trusts the estimates that are made before the proposal, and lets a response exceed its
 * reservation by a little.
 */
final class OptimisticCharging implements ResponseCharging {
    /**
     * Some writes skip the estimate. The pairs that they return may at worst take a quarter of the
     * budget.
     */
    private static final int UNESTIMATED_BUDGET_PARTS = 4;

    /** A response may exceed its reservation by this many pairs of the largest size. */
    private static final int UNRESERVED_PAIRS = 2;

    private final long unestimatedBytesMax;

    /** The size of the largest pair. */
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
     * A put with {@code ignore_value} keeps the stored value, and all members must copy that value,
     * however large it is by then. A member that is behind knows only outdated sizes. So it must
     * first apply all committed entries if a transaction has so many of these puts that the
     * estimate could be far too low.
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

package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.MemoryBudget;

/**
 * The main store's rules for reserving the memory of writes that return or copy stored key-value
 * pairs. Their size is estimated before the write is proposed. These rules trust that estimate, and
 * let a response exceed its reservation by a little. A <i>kept value</i> is the stored value that a
 * put with {@code ignore_value} copies.
 */
final class OptimisticCharging implements ResponseCharging {
    /**
     * Writes that return only one pair may skip the estimate. In the worst case, their pairs
     * together take a quarter of the budget.
     */
    private static final int UNESTIMATED_BUDGET_DIVISOR = 4;

    /** A response may exceed its reservation by this many pairs of the largest size. */
    private static final int UNRESERVED_PAIRS = 2;

    private final long unestimatedBytesMax;

    /** The size of the largest pair. */
    private final long pairBytesMax;

    OptimisticCharging(MemoryBudget memory, int pairBytesMax) {
        this.unestimatedBytesMax = memory.limitBytes() / UNESTIMATED_BUDGET_DIVISOR;
        this.pairBytesMax = pairBytesMax;
    }

    @Override
    public int unestimatedWritesMax() {
        return Math.clamp(unestimatedBytesMax / pairBytesMax, 0, Integer.MAX_VALUE);
    }

    /**
     * Whether the member must apply all committed entries before it estimates this write. That is
     * so for a transaction with very many kept values. All members must copy those, however large
     * they are by then. A member that is behind knows only outdated sizes, so its estimate could be
     * far too low.
     */
    @Override
    public boolean mustCatchUp(MessageLite write) {
        return write instanceof TxnRequest
                && ResponseCharging.countKeptValues(write) * pairBytesMax > unestimatedBytesMax;
    }

    /** Returns 0: the estimate covers kept values in full, so nothing else is reserved for them. */
    @Override
    public int prepaidBytes() {
        return 0;
    }

    @Override
    public long keptValueBytes(MessageLite write) {
        return 0;
    }

    @Override
    public boolean reserveOrWait(
            Memory callMemory, long estimatedBytes, long keptBytes, Runnable retry) {
        return callMemory.reserveOrWait(estimatedBytes + keptBytes, retry);
    }

    @Override
    public boolean mayBuildResponse(Memory callMemory, long bytes) {
        return callMemory.tryReserve(bytes - UNRESERVED_PAIRS * pairBytesMax);
    }
}

package dev.plinth.server.clients.policy;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.state.result.RefusedException;

/**
 * The quota of a store that does not limit its open calls. Only what is unusually large in a call
 * is charged to it, such as long headers.
 */
public record LargeCallQuota(MemoryBudget memory) implements CallQuota {
    @Override
    public void charge(long bytes, boolean isExempt) throws RefusedException {
        if (bytes > 0) {
            memory.chargeLargeCall(bytes);
        }
    }

    @Override
    public void release(long bytes) {
        if (bytes > 0) {
            memory.releaseLargeCall(bytes);
        }
    }
}

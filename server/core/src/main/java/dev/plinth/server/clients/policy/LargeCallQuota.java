package dev.plinth.server.clients.policy;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.OpenCallMemory.Kind;
import dev.plinth.server.state.result.RefusedException;

/** The main store's quota for what is unusually large in a call, such as the value of a leader. */
public record LargeCallQuota(MemoryBudget memory) implements CallQuota {
    @Override
    public void charge(long bytes, boolean isExempt) throws RefusedException {
        if (bytes > 0) {
            memory.openCalls().charge(Kind.LARGE, bytes);
        }
    }

    @Override
    public void release(long bytes) {
        if (bytes > 0) {
            memory.openCalls().release(Kind.LARGE, bytes);
        }
    }
}

package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.MemoryQuota;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the <i>unreserved</i> bytes of a {@link MemoryBudget}. They have arrived for requests that
 * have no {@link Reservation}, or a reservation has overcommitted them. They are outside the pools,
 * and have a limit of their own. Any thread.
 */
final class UnreservedMemory {
    private final MemoryBudget memory;
    private final MemoryQuota quota;
    private final AtomicLong usedBytes = new AtomicLong();

    UnreservedMemory(MemoryBudget memory, MemoryQuota quota) {
        this.memory = memory;
        this.quota = quota.setUsageSource(usedBytes::get);
    }

    /**
     * Charges received bytes that no reservation covers, or releases them if negative. They are
     * network buffers, and take no heap.
     *
     * @return whether all such bytes are still within two thirds of the budget
     */
    boolean charge(long bytes) {
        memory.addCharged(Use.REQUESTS, bytes);
        usedBytes.addAndGet(bytes);
        quota.refresh();
        return fits(/* moreBytes= */ 0);
    }

    /**
     * Whether the unreserved bytes would stay within their limit after adding {@code moreBytes}.
     */
    boolean fits(long moreBytes) {
        return usedBytes.get() + moreBytes <= quota.limitBytes();
    }

    /**
     * Whether the bytes of a request that has stopped arriving fit into half of the limit for
     * unreserved bytes. The other half is for requests that wait.
     */
    boolean fitsStoppedRequest(long bytes) {
        return usedBytes.get() + bytes <= quota.limitBytes() / 2;
    }

    void reportShortage() {
        quota.reportShortage();
    }
}

package dev.plinth.server.clients.policy;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;

/** A policy whose only limit is a fixed quota for open calls. */
public final class LimitedCalls implements ClientPolicy, CallQuota {
    private final long limitBytes;
    private final AtomicLong usedBytes = new AtomicLong();

    public LimitedCalls(long limitBytes) {
        this.limitBytes = limitBytes;
    }

    public long usedBytes() {
        return usedBytes.get();
    }

    @Override
    public CallQuota callQuota() {
        return this;
    }

    @Override
    public boolean isBounded() {
        return true;
    }

    @Override
    public void charge(long bytes, boolean isExempt) throws RefusedException {
        if (usedBytes.addAndGet(bytes) > limitBytes) {
            release(bytes);
            throw RefusedException.of(EtcdError.MEMORY_BUDGET_EXCEEDED, "memory budget exceeded");
        }
    }

    @Override
    public void release(long bytes) {
        usedBytes.addAndGet(-bytes);
    }
}

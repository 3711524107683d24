package dev.plinth.keyspaces.policy;

import dev.plinth.server.clients.budget.ReservedCapacity;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the memory of a keyspace's open calls. HTTP/2's limit of streams applies to each
 * connection, so without this quota a few connections could fill the heap. Any thread may use it.
 */
final class TenantCallQuota implements CallQuota {
    /** An eighth of the quota is kept for the <i>exempt</i> calls, which renew leases. */
    private static final int RESERVE_DIVISOR = 8;

    /** Calls without a login get this fraction of the quota, and logins as much on top of it. */
    private static final int ANONYMOUS_DIVISOR = 16;

    /** The smallest quota must still let a client log in. */
    private static final long ANONYMOUS_BYTES_MIN = 8 << 10;

    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicLong anonymousBytes = new AtomicLong();
    private final ReservedCapacity forLogins;
    private final MemoryQuota quota;
    private final ReservedCapacity reservedCapacity;

    TenantCallQuota(MemoryQuota quota) {
        this.quota = quota;
        this.forLogins = new ReservedCapacity(this::anonymousBytesMax, quota::refresh);
        this.reservedCapacity =
                new ReservedCapacity(() -> quota.limitBytes() / RESERVE_DIVISOR, quota::refresh);
        // The reserves must make the limits of other keyspaces smaller. Clients without a login
        // can fill those of many keyspaces, which would take more than all quotas together.
        var _ =
                quota.setUsageSource(() ->
                        usedBytes.get() + forLogins.usedBytes() + reservedCapacity.usedBytes());
    }

    @Override
    public boolean isBounded() {
        return true;
    }

    /**
     * Returns the capacity for health checks and compactions that find the quota full. It is
     * another eighth, on top of the quota, because streams of lease renewals may fill the quota
     * permanently.
     */
    @Override
    public ReservedCapacity reservedCapacity() {
        return reservedCapacity;
    }

    @Override
    public boolean wouldRefuse(long bytes) {
        return usedBytes.get() + bytes > bytesMax(/* isExempt= */ false);
    }

    private long bytesMax(boolean isExempt) {
        long all = quota.limitBytes();
        return isExempt ? all : all - all / RESERVE_DIVISOR;
    }

    @Override
    public void charge(long bytes, boolean isExempt) throws RefusedException {
        long limit = bytesMax(isExempt);
        long used = usedBytes.getAndAdd(bytes);
        if (used + bytes > limit) {
            release(bytes);
            quota.reportShortage();
            throw TenantPolicy.refusal("open calls", used, limit, "close some streams");
        }
        quota.refresh();
    }

    @Override
    public void release(long bytes) {
        usedBytes.addAndGet(-bytes);
        quota.refresh();
    }

    @Override
    public CallQuota withoutLogin(boolean isLogin) {
        return new WithoutLogin(isLogin ? forLogins : reservedCapacity);
    }

    private long anonymousBytesMax() {
        return Math.max(ANONYMOUS_BYTES_MIN, quota.limitBytes() / ANONYMOUS_DIVISOR);
    }

    /** The part of the quota for calls without a login. */
    private final class WithoutLogin implements CallQuota {
        private final ReservedCapacity capacity;

        WithoutLogin(ReservedCapacity capacity) {
            this.capacity = capacity;
        }

        @Override
        public boolean isBounded() {
            return true;
        }

        @Override
        public ReservedCapacity reservedCapacity() {
            return capacity;
        }

        @Override
        public void charge(long bytes, boolean isExempt) throws RefusedException {
            long limit = anonymousBytesMax();
            long used = anonymousBytes.getAndAdd(bytes);
            // A refusal reports no shortage, because other keyspaces could lose connections by
            // that.
            if (used + bytes > limit || TenantCallQuota.this.wouldRefuse(bytes)) {
                anonymousBytes.addAndGet(-bytes);
                throw TenantPolicy.refusal("calls without a login", used, limit, "log in");
            }
            usedBytes.addAndGet(bytes);
            quota.refresh();
        }

        @Override
        public void release(long bytes) {
            anonymousBytes.addAndGet(-bytes);
            TenantCallQuota.this.release(bytes);
        }
    }
}

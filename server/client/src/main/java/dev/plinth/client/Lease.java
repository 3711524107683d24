package dev.plinth.client;

import java.time.Duration;

/**
 * A granted lease. When it expires or is revoked, the server deletes the attached keys. Any thread
 * may use it.
 */
public final class Lease {
    private final Leases leases;
    private final long id;
    private final Duration ttl;

    Lease(Leases leases, long id, Duration ttl) {
        this.leases = leases;
        this.id = id;
        this.ttl = ttl;
    }

    /** The id to pass to {@link Put#lease}. */
    public long id() {
        return id;
    }

    /** The time to live that the server granted; at least the requested one. */
    public Duration ttl() {
        return ttl;
    }

    /** Starts renewing the lease. The first renewal is sent at once. */
    public KeepAlive keepAlive() {
        return leases.keepAlive(id, ttl);
    }

    /**
     * Revokes the lease now and deletes its keys.
     *
     * @throws EtcdException.LeaseNotFound if it has already expired
     */
    public void revoke() {
        leases.revoke(id);
    }

    @Override
    public String toString() {
        return "Lease %016x".formatted(id);
    }
}

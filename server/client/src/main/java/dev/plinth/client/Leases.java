package dev.plinth.client;

import dev.plinth.client.engine.LeaseRenewer;
import java.time.Duration;
import java.util.List;

/**
 * Grants, renews and revokes leases. Methods block until the response arrives. If a request fails,
 * they throw an {@link EtcdException}. {@link #async} offers most methods without blocking.
 */
public final class Leases {
    private final AsyncLeases async;
    private final LeaseRenewer renewer;

    Leases(AsyncLeases async, LeaseRenewer renewer) {
        this.async = async;
        this.renewer = renewer;
    }

    /** Returns the operations that are available without blocking. */
    public AsyncLeases async() {
        return async;
    }

    /**
     * Grants a lease, which expires unless it is kept alive.
     *
     * @param ttl time to live, rounded up to seconds; the server may grant a longer one
     */
    public Lease grant(Duration ttl) {
        return Await.result(
                async.grant(
                        ttl,
                        response ->
                                new Lease(
                                        this,
                                        response.getID(),
                                        Duration.ofSeconds(response.getTTL()))));
    }

    /**
     * Revokes a lease and deletes its keys.
     *
     * @throws EtcdException.LeaseNotFound if the lease does not exist
     */
    public Header revoke(long lease) {
        return Await.result(async.revoke(lease));
    }

    /**
     * Returns the state of a lease.
     *
     * @param withKeys whether to include the attached keys
     * @throws EtcdException.LeaseNotFound if the lease does not exist
     */
    public LeaseInfo info(long lease, boolean withKeys) {
        return Await.result(async.info(lease, withKeys));
    }

    /**
     * Renews a lease once. Use {@link #keepAlive} to renew it continuously.
     *
     * @return the time to live, counted from now
     * @throws EtcdException.LeaseNotFound if the lease does not exist
     */
    public Duration renewOnce(long lease) {
        return Await.result(async.renewOnce(lease));
    }

    /** Returns the ids of all leases. */
    public List<Long> list() {
        return Await.result(async.list());
    }

    /**
     * Starts renewing a lease that another program created. The lease counts as lost if no server
     * responds to the first renewal within the client's default deadline.
     */
    public KeepAlive keepAlive(long lease) {
        return keepAlive(lease, async.calls().defaultDeadline());
    }

    KeepAlive keepAlive(long lease, Duration firstResponseTimeout) {
        return new KeepAlive(renewer, lease).start(firstResponseTimeout);
    }
}

package dev.plinth.client;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Grants, renews and revokes leases without blocking. Futures fail with an {@link EtcdException}.
 *
 * <p>All these calls are retried while servers are unavailable. If the response to a grant is lost,
 * that lease simply expires.
 */
public final class AsyncLeases {
    private final Calls calls;
    private final CallOptions options;
    private final Namespace namespace;

    AsyncLeases(Calls calls, CallOptions options, Namespace namespace) {
        this.calls = calls;
        this.options = options;
        this.namespace = namespace;
    }

    Calls calls() {
        return calls;
    }

    /**
     * Grants a lease, and converts the response with {@code toResult}. The time to live is rounded
     * up to whole seconds, and to at least one, because the protocol counts in seconds.
     */
    <R> CompletableFuture<R> grant(Duration ttl, Function<LeaseGrantResponse, R> toResult) {
        long seconds = Math.max(1, ttl.plusNanos(999_999_999).toSeconds());
        return calls.call(
                LeaseGrpc.getLeaseGrantMethod(),
                LeaseGrantRequest.newBuilder().setTTL(seconds).build(),
                options,
                toResult);
    }

    /**
     * Revokes a lease and deletes its keys.
     *
     * @return a future that fails with {@link EtcdException.LeaseNotFound} if the lease does not
     *     exist
     */
    public CompletableFuture<Header> revoke(long lease) {
        return calls.call(
                LeaseGrpc.getLeaseRevokeMethod(),
                LeaseRevokeRequest.newBuilder().setID(lease).build(),
                options,
                response -> Header.of(response.getHeader()));
    }

    /**
     * Returns the state of a lease.
     *
     * @param withKeys whether to include the attached keys
     * @return a future that fails with {@link EtcdException.LeaseNotFound} if the lease does not
     *     exist
     */
    public CompletableFuture<LeaseInfo> info(long lease, boolean withKeys) {
        return calls.call(
                LeaseGrpc.getLeaseTimeToLiveMethod(),
                LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(withKeys).build(),
                options,
                this::toInfo);
    }

    /**
     * Renews a lease once.
     *
     * @return the time to live, counted from now; fails with {@link EtcdException.LeaseNotFound} if
     *     the lease does not exist
     */
    public CompletableFuture<Duration> renewOnce(long lease) {
        return calls.call(
                LeaseGrpc.getLeaseKeepAliveMethod(),
                LeaseKeepAliveRequest.newBuilder().setID(lease).build(),
                options,
                response -> {
                    // The server returns 0 if there is no such lease.
                    if (response.getTTL() <= 0) {
                        throw EtcdException.of(Reason.LEASE_NOT_FOUND);
                    }
                    return Duration.ofSeconds(response.getTTL());
                });
    }

    private LeaseInfo toInfo(LeaseTimeToLiveResponse response) {
        // The server returns -1 if there is no such lease.
        if (response.getTTL() < 0) {
            throw EtcdException.of(Reason.LEASE_NOT_FOUND);
        }
        return new LeaseInfo(
                Header.of(response.getHeader()),
                response.getID(),
                Duration.ofSeconds(response.getTTL()),
                Duration.ofSeconds(response.getGrantedTTL()),
                response.getKeysList().stream()
                        .filter(namespace::contains)
                        .map(namespace::strip)
                        .toList());
    }

    /** Returns the ids of all leases. */
    public CompletableFuture<List<Long>> list() {
        return calls.call(
                LeaseGrpc.getLeaseLeasesMethod(),
                LeaseLeasesRequest.getDefaultInstance(),
                options,
                response -> response.getLeasesList().stream().map(LeaseStatus::getID).toList());
    }
}

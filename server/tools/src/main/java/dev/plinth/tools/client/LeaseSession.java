package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.client.engine.LeaseListener;
import dev.plinth.client.engine.LeaseRenewer;
import java.util.concurrent.CompletableFuture;

/** A new lease that is kept alive until it is lost or the session is closed. */
public final class LeaseSession implements AutoCloseable {
    private static final long TTL_DEFAULT_SECONDS = 60;

    private final LeaseRenewer renewer;
    private final long lease;
    private final CompletableFuture<Void> lost = new CompletableFuture<>();
    private final LeaseListener listener = _ -> lost.complete(null);

    private LeaseSession(LeaseRenewer renewer, long lease) {
        this.renewer = renewer;
        this.lease = lease;
    }

    /** Grants the lease. If the time to live is not positive, it is 60 seconds. */
    public static LeaseSession begin(EtcdClient client, long ttlSeconds) throws CallFailure {
        long ttl = ttlSeconds <= 0 ? TTL_DEFAULT_SECONDS : ttlSeconds;
        LeaseGrantRequest request = LeaseGrantRequest.newBuilder().setTTL(ttl).build();
        long lease =
                client.call(LeaseGrpc.getLeaseGrantMethod(), request, /* deadline= */ null).getID();
        LeaseSession session = new LeaseSession(client.renewer(/* endsOnRefusal= */ false), lease);
        session.renewer.startRenewing(lease, client.firstRenewalTimeoutNanos(), session.listener);
        return session;
    }

    public long lease() {
        return lease;
    }

    /** Completes when the lease does not exist any more or could not be renewed in time. */
    public CompletableFuture<Void> lost() {
        return lost;
    }

    /** Stops renewing the lease, which expires after its time to live. */
    @Override
    public void close() {
        renewer.stopRenewing(lease, listener);
    }
}

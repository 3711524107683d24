package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.client.engine.LeaseListener;
import dev.plinth.client.engine.LeaseRenewer;
import io.grpc.Status;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/** Keeps a lease alive and returns the server's responses, which etcdctl prints. */
public final class KeepAliveResponses implements AutoCloseable {
    /**
     * Stands for no time limit. It is far below the largest number, so that adding the current time
     * does not overflow.
     */
    private static final long NO_LIMIT_NANOS = Long.MAX_VALUE / 4;

    /**
     * The outcome of one renewal.
     *
     * @param response the server's response; null if the lease was lost
     * @param lossReason why the lease was lost; OK if it was not
     */
    private record Renewal(@Nullable LeaseKeepAliveResponse response, Status lossReason) {}

    private final LeaseRenewer renewer;
    private final long lease;
    private final BlockingQueue<Renewal> renewals = new LinkedBlockingQueue<>();
    private final LeaseListener listener =
            new LeaseListener() {
                @Override
                public void renewed(LeaseKeepAliveResponse response) {
                    renewals.add(new Renewal(response, Status.OK));
                }

                @Override
                public void lost(Status why) {
                    renewals.add(new Renewal(null, why));
                }
            };

    private KeepAliveResponses(LeaseRenewer renewer, long lease, long firstResponseLimitNanos) {
        this.renewer = renewer;
        this.lease = lease;
        renewer.startRenewing(lease, firstResponseLimitNanos, listener);
    }

    /** Starts renewing now. A refused renewal is repeated until the lease has expired. */
    public static KeepAliveResponses start(EtcdClient client, long lease) {
        return new KeepAliveResponses(
                client.renewer(/* endsOnRefusal= */ false),
                lease,
                client.firstRenewalTimeoutNanos());
    }

    /**
     * Renews once. Waits for an available server without a time limit.
     *
     * @throws CallFailure if the lease does not exist or the server rejects the renewal
     */
    public static LeaseKeepAliveResponse renewOnce(EtcdClient client, long lease)
            throws CallFailure, InterruptedException {
        try (KeepAliveResponses keepAlive =
                new KeepAliveResponses(
                        client.renewer(/* endsOnRefusal= */ true), lease, NO_LIMIT_NANOS)) {
            Renewal first = keepAlive.renewals.take();
            if (first.response() == null) {
                throw CallFailure.of(first.lossReason());
            }
            return first.response();
        }
    }

    /** Waits for the next response. Returns null if the lease was lost. */
    public @Nullable LeaseKeepAliveResponse next() throws InterruptedException {
        return renewals.take().response();
    }

    @Override
    public void close() {
        renewer.stopRenewing(lease, listener);
    }
}

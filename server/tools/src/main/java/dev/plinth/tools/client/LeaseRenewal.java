package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.client.engine.KeepAliveHub;
import dev.plinth.client.engine.LeaseListener;
import io.grpc.Status;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/** Keeps a lease alive and returns the server's responses, which etcdctl prints. */
public final class LeaseRenewal implements AutoCloseable {
    /** Far below the largest number, so that adding the current time does not overflow. */
    private static final long NO_LIMIT_NANOS = Long.MAX_VALUE / 4;

    /** The server's response, or the reason why the lease was lost. */
    private record Response(@Nullable LeaseKeepAliveResponse response, Status end) {}

    private final KeepAliveHub hub;
    private final long lease;
    private final BlockingQueue<Response> responses = new LinkedBlockingQueue<>();
    private final LeaseListener listener =
            new LeaseListener() {
                @Override
                public void renewed(LeaseKeepAliveResponse response) {
                    responses.add(new Response(response, Status.OK));
                }

                @Override
                public void lost(Status why) {
                    responses.add(new Response(null, why));
                }
            };

    private LeaseRenewal(KeepAliveHub hub, long lease, long firstNanos) {
        this.hub = hub;
        this.lease = lease;
        hub.join(lease, firstNanos, listener);
    }

    /** Starts renewing now. */
    public static LeaseRenewal start(EtcdClient client, long lease) {
        return new LeaseRenewal(client.renewals(false), lease, client.firstRenewalNanos());
    }

    /**
     * Renews once. Waits for an available server without a time limit.
     *
     * @throws CallFailure if the lease does not exist or the server rejects the renewal
     */
    public static LeaseKeepAliveResponse once(EtcdClient client, long lease)
            throws CallFailure, InterruptedException {
        try (LeaseRenewal renewal =
                new LeaseRenewal(client.renewals(true), lease, NO_LIMIT_NANOS)) {
            Response answer = renewal.responses.take();
            if (answer.response() == null) {
                throw CallFailure.of(answer.end());
            }
            return answer.response();
        }
    }

    /** Waits for the next response. Returns null if the lease was lost. */
    public @Nullable LeaseKeepAliveResponse next() throws InterruptedException {
        return responses.take().response();
    }

    @Override
    public void close() {
        hub.leave(lease, listener);
    }
}

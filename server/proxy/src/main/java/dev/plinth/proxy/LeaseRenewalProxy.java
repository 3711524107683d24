package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Renews the leases of many clients over few streams to the cluster. All clients with the same
 * {@link ClientIdentity} share a stream. If several of them renew the same lease at the same time,
 * the cluster gets one request. If a stream breaks because a member failed, a new one repeats the
 * requests that have no response yet.
 *
 * <p>The lock of this object guards all state, including that of the inner classes. gRPC calls back
 * without the lock, so each callback first enters a synchronized method of this class.
 */
final class LeaseRenewalProxy extends LeaseGrpc.LeaseImplBase {
    /** If this many requests of a client are unanswered, the proxy stops reading further ones. */
    private static final int PENDING_MAX = 256;

    /**
     * The time to live that etcd's proxy reports for a lease that does not exist. Members report 0.
     */
    private static final long MISSING_LEASE_TTL = -1;

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Channel cluster;
    private final TaskScheduler scheduler;
    private final Map<ClientIdentity, ClusterStream> clusterStreams = new HashMap<>();

    LeaseRenewalProxy(Channel cluster, TaskScheduler scheduler) {
        this.cluster = cluster;
        this.scheduler = scheduler;
    }

    @Override
    public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
            StreamObserver<LeaseKeepAliveResponse> responses) {
        Client client =
                new Client(
                        ClientIdentity.current(),
                        (ServerCallStreamObserver<LeaseKeepAliveResponse>) responses);
        client.start();
        return client;
    }

    // --- callbacks of clients

    private synchronized void onRequest(Client client, long lease) {
        // A late request would keep the stream to the cluster open for a client that has left.
        if (client.hasEnded) {
            return;
        }
        client.pending++;
        ClusterStream stream = clusterStreams.computeIfAbsent(client.caller, ClusterStream::new);
        stream.clients.add(client);
        stream.renew(lease, List.of(client));
        client.isReading = false;
        client.readNextRequest();
    }

    private synchronized void onReady(Client client) {
        client.readNextRequest();
    }

    private synchronized void onHalfClose(Client client) {
        client.hasSentAll = true;
        if (client.pending == 0) {
            end(client, Status.OK);
        }
    }

    /** Ends a client's stream, and the stream to the cluster if no other client uses it. */
    private synchronized void end(Client client, Status status) {
        client.end(status);
        ClusterStream stream = clusterStreams.get(client.caller);
        if (stream != null && stream.clients.remove(client) && stream.clients.isEmpty()) {
            clusterStreams.remove(client.caller);
            stream.call.cancel("no client is left", null);
        }
    }

    // --- callbacks of the cluster

    private synchronized void onResponse(ClusterStream stream, LeaseKeepAliveResponse response) {
        List<Client> clients = stream.waiting.remove(response.getID());
        if (clients != null) {
            LeaseKeepAliveResponse forClient =
                    response.getTTL() > 0
                            ? response
                            : response.toBuilder().setTTL(MISSING_LEASE_TTL).build();
            clients.forEach(client -> client.respond(forClient));
        }
    }

    private synchronized void onClose(ClusterStream stream, Status status) {
        if (!clusterStreams.remove(stream.caller, stream)) {
            return;
        }
        boolean canRetry =
                status.getCode() == Status.Code.UNAVAILABLE
                        || status.getCode() == Status.Code.INTERNAL;
        if (!canRetry) {
            stream.clients.forEach(client -> client.end(status));
        } else if (!stream.waiting.isEmpty()) {
            scheduler.schedule(RETRY_NANOS, () -> retry(stream));
        }
    }

    /** Repeats the unanswered requests of a broken stream on a new one. */
    private synchronized void retry(ClusterStream broken) {
        broken.clients.removeIf(client -> client.hasEnded);
        if (broken.clients.isEmpty()) {
            return;
        }
        ClusterStream stream = clusterStreams.computeIfAbsent(broken.caller, ClusterStream::new);
        stream.clients.addAll(broken.clients);
        broken.waiting.forEach(stream::renew);
    }

    /** A stream to the cluster, shared by all clients with the same identity. */
    private final class ClusterStream {
        private final ClientIdentity caller;
        private final Set<Client> clients = new HashSet<>();

        /** The clients that wait for the renewal of each lease. */
        private final Map<Long, List<Client>> waiting = new HashMap<>();

        private final ClientCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call;

        ClusterStream(ClientIdentity caller) {
            this.caller = caller;
            this.call =
                    caller.newCall(
                            cluster,
                            LeaseGrpc.getLeaseKeepAliveMethod(),
                            CallOptions.DEFAULT.withWaitForReady());
            call.start(
                    new ClientCall.Listener<>() {
                        @Override
                        public void onMessage(LeaseKeepAliveResponse response) {
                            onResponse(ClusterStream.this, response);
                            call.request(1);
                        }

                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            // gRPC may call this during call.start(), when the new stream is not
                            // in the map yet. So handle it later.
                            scheduler.schedule(
                                    /* delayNanos= */ 0,
                                    () ->
                                            LeaseRenewalProxy.this.onClose(
                                                    ClusterStream.this, status));
                        }
                    },
                    new Metadata());
            call.request(1);
        }

        /** Requests a renewal, unless an earlier request for the same lease has no response yet. */
        void renew(long lease, List<Client> requesters) {
            List<Client> others = waiting.get(lease);
            if (others != null) {
                others.addAll(requesters);
                return;
            }
            waiting.put(lease, new ArrayList<>(requesters));
            call.sendMessage(LeaseKeepAliveRequest.newBuilder().setID(lease).build());
        }
    }

    /** A client's stream to the proxy. */
    private final class Client implements StreamObserver<LeaseKeepAliveRequest> {
        private final ClientIdentity caller;
        private final ServerCallStreamObserver<LeaseKeepAliveResponse> responses;

        /** The number of this client's requests that have no response yet. */
        private int pending;

        /** Whether gRPC has been asked for the client's next request, which has not arrived yet. */
        private boolean isReading = true;

        private boolean hasSentAll;
        private boolean hasEnded;

        Client(ClientIdentity caller, ServerCallStreamObserver<LeaseKeepAliveResponse> responses) {
            this.caller = caller;
            this.responses = responses;
        }

        void start() {
            responses.disableAutoRequest();
            responses.setOnReadyHandler(() -> onReady(this));
            responses.setOnCancelHandler(() -> LeaseRenewalProxy.this.end(this, Status.CANCELLED));
            responses.request(1);
        }

        /** Reads another request if the client keeps up with its responses. */
        void readNextRequest() {
            if (!isReading && !hasEnded && responses.isReady() && pending < PENDING_MAX) {
                isReading = true;
                responses.request(1);
            }
        }

        void respond(LeaseKeepAliveResponse response) {
            if (hasEnded) {
                return;
            }
            responses.onNext(response);
            pending--;
            readNextRequest();
            if (hasSentAll && pending == 0) {
                // Do this later, because it may end the stream to the cluster, whose callback is
                // still running.
                scheduler.schedule(
                        /* delayNanos= */ 0, () -> LeaseRenewalProxy.this.end(this, Status.OK));
            }
        }

        void end(Status status) {
            if (hasEnded) {
                return;
            }
            hasEnded = true;
            if (status.isOk()) {
                responses.onCompleted();
            } else {
                responses.onError(status.asRuntimeException());
            }
        }

        @Override
        public void onNext(LeaseKeepAliveRequest request) {
            onRequest(this, request.getID());
        }

        @Override
        public void onError(Throwable failure) {
            LeaseRenewalProxy.this.end(this, Status.fromThrowable(failure));
        }

        @Override
        public void onCompleted() {
            onHalfClose(this);
        }
    }
}

package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Several clients that renew leases through a proxy at the same time. Records the responses. */
final class RenewedLeases implements AutoCloseable {
    private static final int CLIENTS = 3;
    private static final long TTL_SECONDS = 3;
    private static final int LIMIT_SECONDS = 60;

    private final ManagedChannel channel;
    private final LeaseGrpc.LeaseStub calls;
    private final LeaseGrpc.LeaseBlockingStub blocking;
    private final List<String> seen = new ArrayList<>();

    RenewedLeases(String proxy) {
        this.channel = NettyChannelBuilder.forTarget(proxy).usePlaintext().build();
        this.calls = LeaseGrpc.newStub(channel);
        this.blocking = LeaseGrpc.newBlockingStub(channel);
    }

    /** A client's stream of renewals. */
    private final class Client implements StreamObserver<LeaseKeepAliveResponse> {
        private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
        private final StreamObserver<LeaseKeepAliveRequest> requests = calls.leaseKeepAlive(this);

        void ask(long lease) {
            requests.onNext(LeaseKeepAliveRequest.newBuilder().setID(lease).build());
        }

        String answer() throws InterruptedException {
            return String.valueOf(responses.poll(LIMIT_SECONDS, TimeUnit.SECONDS));
        }

        @Override
        public void onNext(LeaseKeepAliveResponse response) {
            responses.add("lives for " + response.getTTL());
        }

        @Override
        public void onError(Throwable failure) {
            responses.add(Status.fromThrowable(failure).toString());
        }

        @Override
        public void onCompleted() {
            responses.add("completed");
        }
    }

    List<String> all() throws InterruptedException {
        long lease =
                blocking.leaseGrant(LeaseGrantRequest.newBuilder().setTTL(TTL_SECONDS).build())
                        .getID();
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            Client client = new Client();
            clients.add(client);
            client.ask(lease);
            client.ask(lease);
        }
        for (Client client : clients) {
            seen.add("first " + client.answer());
            seen.add("second " + client.answer());
        }
        Client client = clients.getFirst();
        client.ask(1);
        seen.add("unknown " + client.answer());
        var _ = blocking.leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        client.ask(lease);
        seen.add("revoked " + client.answer());
        return seen;
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }
}

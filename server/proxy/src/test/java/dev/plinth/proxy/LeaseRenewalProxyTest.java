package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LeaseRenewalProxyTest {
    private final ClusterDouble wires = new ClusterDouble();
    private final Cluster cluster = new Cluster();
    private Server proxy;

    /** Notes what it is asked; the test answers. */
    private static final class Cluster extends LeaseGrpc.LeaseImplBase {
        private final List<StreamObserver<LeaseKeepAliveResponse>> streams = new ArrayList<>();
        private final List<Long> asked = new ArrayList<>();

        @Override
        public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
                StreamObserver<LeaseKeepAliveResponse> responses) {
            streams.add(responses);
            return new StreamObserver<>() {
                @Override
                public void onNext(LeaseKeepAliveRequest request) {
                    asked.add(request.getID());
                }

                @Override
                public void onError(Throwable failure) {
                    streams.remove(responses);
                }

                @Override
                public void onCompleted() {}
            };
        }

        void answer(long lease) {
            streams.getLast()
                    .onNext(LeaseKeepAliveResponse.newBuilder().setID(lease).setTTL(10).build());
        }
    }

    private static final class Client implements StreamObserver<LeaseKeepAliveResponse> {
        private final List<Long> renewed = new ArrayList<>();
        private String end = "";

        @Override
        public void onNext(LeaseKeepAliveResponse response) {
            renewed.add(response.getID());
        }

        @Override
        public void onError(Throwable failure) {
            end = Status.fromThrowable(failure).getCode().name();
        }

        @Override
        public void onCompleted() {
            end = "OK";
        }
    }

    @BeforeEach
    void startProxy() throws IOException {
        proxy =
                wires.start(
                        "proxy", new LeaseRenewalProxy(wires.cluster(cluster), wires.scheduler()));
    }

    @AfterEach
    void close() {
        wires.close();
    }

    private StreamObserver<LeaseKeepAliveRequest> open(Client client) {
        return LeaseGrpc.newStub(wires.client(proxy, "ann")).leaseKeepAlive(client);
    }

    private static LeaseKeepAliveRequest renew(long lease) {
        return LeaseKeepAliveRequest.newBuilder().setID(lease).build();
    }

    @Test
    void clientsShareAStreamAndTheirRenewals() {
        Client first = new Client();
        Client second = new Client();
        StreamObserver<LeaseKeepAliveRequest> one = open(first);
        StreamObserver<LeaseKeepAliveRequest> two = open(second);
        one.onNext(renew(7));
        two.onNext(renew(7));
        two.onNext(renew(8));
        wires.settle();
        assertThat(cluster.streams).hasSize(1);
        assertThat(cluster.asked).containsExactly(7L, 8L);
        cluster.answer(7);
        cluster.answer(8);
        wires.settle();
        assertThat(first.renewed).containsExactly(7L);
        assertThat(second.renewed).containsExactly(7L, 8L);

        one.onNext(renew(7));
        one.onCompleted();
        two.onCompleted();
        wires.settle();
        assertThat(second.end).isEqualTo("OK");
        assertThat(first.end).isEmpty();
        cluster.answer(7);
        wires.settle();
        assertThat(first.renewed).containsExactly(7L, 7L);
        assertThat(first.end).isEqualTo("OK");
        assertThat(cluster.streams).isEmpty();
    }

    @Test
    void renewalIsRepeatedAfterAMemberFailed() {
        Client client = new Client();
        open(client).onNext(renew(7));
        wires.settle();
        cluster.streams.getLast().onError(Status.UNAVAILABLE.asRuntimeException());
        wires.settle();
        assertThat(cluster.asked).containsExactly(7L, 7L);
        cluster.answer(7);
        wires.settle();
        assertThat(client.renewed).containsExactly(7L);
    }

    @Test
    void rejectedRenewalEndsTheClientsStream() {
        Client client = new Client();
        open(client).onNext(renew(7));
        wires.settle();
        cluster.streams.getLast().onError(Status.UNAUTHENTICATED.asRuntimeException());
        wires.settle();
        assertThat(client.end).isEqualTo("UNAUTHENTICATED");
    }

    @Test
    void aRequestThatArrivesAfterTheEndOfItsStreamIsDropped() throws IOException {
        LeaseRenewalProxy service =
                new LeaseRenewalProxy(
                        wires.client(wires.start("other cluster", cluster), ""), wires.scheduler());
        List<StreamObserver<LeaseKeepAliveRequest>> streams = new ArrayList<>();
        LeaseGrpc.LeaseImplBase recording =
                new LeaseGrpc.LeaseImplBase() {
                    @Override
                    public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
                            StreamObserver<LeaseKeepAliveResponse> responses) {
                        streams.add(service.leaseKeepAlive(responses));
                        return streams.getLast();
                    }
                };
        proxy = wires.start("late", recording);
        open(new Client()).onError(Status.CANCELLED.asException());
        wires.settle();
        streams.getFirst().onNext(renew(7));
        wires.settle();
        assertThat(cluster.streams).isEmpty();
    }
}

package dev.plinth.lab.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.tools.load.LoadResult;
import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The load's own HTTP/2 client against grpc-java's server, which enforces the protocol. */
@Timeout(60)
class ClosedLoopTest {
    private static final Workload.Requests SMALL = Workload.Requests.of(10, 8);
    private static final int STREAMS_MAX = 3;

    private final List<Server> servers = new ArrayList<>();
    private final AtomicInteger calls = new AtomicInteger();

    private String serve(BiConsumer<PutRequest, StreamObserver<PutResponse>> put)
            throws IOException {
        return serve(
                new KVGrpc.KVImplBase() {
                    @Override
                    public void put(PutRequest request, StreamObserver<PutResponse> response) {
                        put.accept(request, response);
                    }
                });
    }

    private String serve(BindableService service) throws IOException {
        Server server =
                NettyServerBuilder.forAddress(
                                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                        .maxConcurrentCallsPerConnection(STREAMS_MAX)
                        .flowControlWindow(20_000)
                        .maxInboundMessageSize(2 << 20)
                        .directExecutor()
                        .addService(service)
                        .build();
        servers.add(server);
        return "127.0.0.1:" + server.start().getPort();
    }

    @AfterEach
    void stopServers() throws InterruptedException {
        for (Server server : servers) {
            server.shutdownNow().awaitTermination();
        }
    }

    private static void echo(PutRequest request, StreamObserver<PutResponse> response) {
        KeyValue.Builder previous = KeyValue.newBuilder().setValue(request.getValue());
        response.onNext(PutResponse.newBuilder().setPrevKv(previous).build());
        response.onCompleted();
    }

    private static LoadResult put(
            String endpoint, Workload.Requests requests, int clients, int total)
            throws IOException, InterruptedException {
        try (ClosedLoop loop = new ClosedLoop(endpoint, 1)) {
            return loop.run(Workload.PUT, requests, clients, total);
        }
    }

    @Test
    void clientsWaitForWindowsAndForFreeStreams() throws Exception {
        Workload.Requests large = Workload.Requests.of(10, 1 << 20);
        String endpoint =
                serve((request, response) -> {
                    if (request.getValue().equals(large.value())) {
                        calls.incrementAndGet();
                    }
                    echo(request, response);
                });
        LoadResult outcome = put(endpoint, large, 2 * STREAMS_MAX, 12);
        assertThat(outcome.latencies().firstError()).isEmpty();
        assertThat(outcome.latencies().count()).isEqualTo(12);
        assertThat(calls).hasValue(12);
    }

    @Test
    void errorsCountWithAndWithoutAnAnswerBeforeThem() throws Exception {
        String endpoint =
                serve((request, response) -> {
                    int number = calls.incrementAndGet();
                    if (number > 2) {
                        echo(request, response);
                        return;
                    }
                    if (number == 2) {
                        response.onNext(PutResponse.getDefaultInstance());
                    }
                    response.onError(Status.ABORTED.withDescription("no " + number).asException());
                });
        LoadResult outcome = put(endpoint, SMALL, 1, 10);
        assertThat(outcome.latencies().failures()).isEqualTo(2);
        assertThat(outcome.latencies().firstError()).isEqualTo("ABORTED: no 1");
        assertThat(outcome.latencies().count()).isEqualTo(8);
    }

    @Test
    void requestsThatAreRefusedHalfwayFreeTheirStreams() throws Exception {
        String endpoint = serve(ClosedLoopTest::echo);
        Workload.Requests tooLarge = Workload.Requests.of(1, 3 << 20);
        try (ClosedLoop loop = new ClosedLoop(endpoint, 1)) {
            assertThatThrownBy(() -> loop.run(Workload.PUT, tooLarge, 1, STREAMS_MAX + 1))
                    .isInstanceOf(IOException.class)
                    .hasMessageStartingWith("every call failed");
            assertThat(loop.run(Workload.PUT, SMALL, 1, 1).latencies().failures()).isZero();
        }
    }

    @Test
    void callsFailAfterTheServerHasGone() throws Exception {
        String endpoint =
                serve((request, response) -> {
                    if (calls.incrementAndGet() <= 5) {
                        echo(request, response);
                    } else {
                        servers.getFirst().shutdownNow();
                    }
                });
        assertThat(put(endpoint, SMALL, 1, 10_000).latencies().failures()).isEqualTo(9995);
    }

    /** Grants all leases, and lets a lease expire after three renewals. */
    private static final class Leases extends LeaseGrpc.LeaseImplBase {
        final Map<Long, Integer> left = new ConcurrentHashMap<>();

        @Override
        public void leaseGrant(
                LeaseGrantRequest request, StreamObserver<LeaseGrantResponse> response) {
            left.put(request.getID(), 3);
            response.onNext(LeaseGrantResponse.getDefaultInstance());
            response.onCompleted();
        }

        @Override
        public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
                StreamObserver<LeaseKeepAliveResponse> responses) {
            return new StreamObserver<>() {
                @Override
                public void onNext(LeaseKeepAliveRequest request) {
                    int ttl = left.getOrDefault(request.getID(), 0);
                    left.replace(request.getID(), Math.max(0, ttl - 1));
                    responses.onNext(LeaseKeepAliveResponse.newBuilder().setTTL(ttl).build());
                }

                @Override
                public void onError(Throwable error) {
                    // The client has closed the connection at the end of the test.
                }

                @Override
                public void onCompleted() {
                    responses.onCompleted();
                }
            };
        }
    }

    @Test
    void eachClientRenewsItsOwnLeaseAndNoticesItsEnd() throws Exception {
        Leases leases = new Leases();
        try (ClosedLoop loop = new ClosedLoop(serve(leases), 1)) {
            for (int run = 0; run < 3; run++) {
                assertThat(loop.run(Workload.LEASE_KEEP_ALIVE, SMALL, 2, 2).latencies().failures())
                        .isZero();
            }
            assertThat(leases.left.values()).containsExactly(0, 0);
            assertThatThrownBy(() -> loop.run(Workload.LEASE_KEEP_ALIVE, SMALL, 2, 10))
                    .hasMessageEndingWith("the lease has expired");
        }
    }

    @Test
    void pacedPutsThatAreAnsweredLateCountInTheirPhase() throws Exception {
        CountDownLatch arrived = new CountDownLatch(1);
        List<Runnable> held = new ArrayList<>();
        String endpoint =
                serve((request, response) -> {
                    arrived.countDown();
                    held.add(() -> echo(request, response));
                    if (calls.incrementAndGet() >= STREAMS_MAX) {
                        held.forEach(Runnable::run);
                        held.clear();
                    }
                });
        try (PacedPuts puts = new PacedPuts(endpoint, 10, SMALL.value())) {
            arrived.await();
            assertThat(puts.finishPhase().percentileMillis(100)).isGreaterThan(190);
        }
    }

    @Test
    void everyClientCallsOnceEvenIfTheTimeIsOver() throws Exception {
        try (ClosedLoop loop = new ClosedLoop(serve(ClosedLoopTest::echo), 1)) {
            LoadResult outcome = loop.runFor(KVGrpc.getPutMethod(), SMALL::put, 2, Duration.ZERO);
            assertThat(outcome.latencies().count()).isEqualTo(2);
        }
    }
}

package dev.plinth.lab.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class FirstWritesTest {
    private static final Duration LIMIT = Duration.ofMinutes(1);

    private final List<String> calls = new CopyOnWriteArrayList<>();

    /** Refuses its first call. */
    private final class Store extends KVGrpc.KVImplBase {
        @Override
        public void range(RangeRequest request, StreamObserver<RangeResponse> response) {
            String call = request.getSerializable() ? "local read" : "linearizable read";
            respond(call, RangeResponse.getDefaultInstance(), response);
        }

        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> response) {
            respond("put", PutResponse.getDefaultInstance(), response);
        }

        private <T> void respond(String call, T result, StreamObserver<T> response) {
            calls.add(call);
            if (calls.size() == 1) {
                response.onError(Status.UNAVAILABLE.asException());
            } else {
                response.onNext(result);
                response.onCompleted();
            }
        }
    }

    @Test
    void connectingRepeatsALocalReadAndWritesNothing() throws Exception {
        Server server =
                NettyServerBuilder.forAddress(
                                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                        .directExecutor()
                        .addService(new Store())
                        .build()
                        .start();
        List<String> endpoints = List.of("127.0.0.1:" + server.getPort());
        try (FirstWrites writes = new FirstWrites()) {
            writes.connect(endpoints, LIMIT);
            assertThat(calls).hasSizeGreaterThan(1).containsOnly("local read");

            assertThat(writes.putAndAwaitAll(endpoints, System.nanoTime(), LIMIT).count()).isOne();
            assertThat(calls).contains("put");
        } finally {
            server.shutdownNow().awaitTermination();
        }
    }
}

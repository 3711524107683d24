package dev.plinth.server.boot.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.config.DiscoveryConfig;
import dev.plinth.server.testing.QuietLog;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Joins a cluster of two through a service that fails in the middle. */
final class DiscoveryServiceTest {
    private static final String REGISTRY = "/_etcd/registry/t/";
    private static final Metadata.Key<String> TOKEN =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    private final Map<String, String> stored = new ConcurrentSkipListMap<>();
    private final AtomicInteger logins = new AtomicInteger();
    private final AtomicInteger callsWithToken = new AtomicInteger();
    private final AtomicInteger pauses = new AtomicInteger();
    private Server server;
    private ManagedChannel channel;

    private final class Registry extends KVGrpc.KVImplBase {
        @Override
        public void range(RangeRequest request, StreamObserver<RangeResponse> response) {
            String key = request.getKey().toStringUtf8();
            RangeResponse.Builder found = RangeResponse.newBuilder();
            stored.forEach((name, value) -> {
                if (name.startsWith(key)) {
                    found.addKvs(
                            KeyValue.newBuilder()
                                    .setKey(ByteString.copyFromUtf8(name))
                                    .setValue(ByteString.copyFromUtf8(value)));
                }
            });
            response.onNext(found.build());
            response.onCompleted();
        }

        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> response) {
            stored.put(request.getKey().toStringUtf8(), request.getValue().toStringUtf8());
            response.onNext(PutResponse.getDefaultInstance());
            response.onCompleted();
        }
    }

    /** The other member registers, and its revision is compacted before the watch begins. */
    private final class CompactedWatch extends WatchGrpc.WatchImplBase {
        @Override
        public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> response) {
            return new StreamObserver<>() {
                @Override
                public void onNext(WatchRequest request) {
                    stored.put(REGISTRY + "members/b", "b=http://b:1");
                    response.onNext(
                            WatchResponse.newBuilder()
                                    .setCanceled(true)
                                    .setCompactRevision(9)
                                    .build());
                }

                @Override
                public void onError(Throwable cause) {}

                @Override
                public void onCompleted() {}
            };
        }
    }

    private final class Logins extends AuthGrpc.AuthImplBase {
        @Override
        public void authenticate(
                AuthenticateRequest request, StreamObserver<AuthenticateResponse> response) {
            callsWithToken.set(0);
            response.onNext(
                    AuthenticateResponse.newBuilder()
                            .setToken("token" + logins.incrementAndGet())
                            .build());
            response.onCompleted();
        }
    }

    /** Every token expires after three calls. */
    private final class Guard implements ServerInterceptor {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            String token = headers.get(TOKEN);
            if (token != null
                    && (!token.equals("token" + logins.get())
                            || callsWithToken.incrementAndGet() > 3)) {
                call.close(
                        Status.UNAUTHENTICATED.withDescription("invalid auth token"),
                        new Metadata());
                return new ServerCall.Listener<>() {};
            }
            return next.startCall(call, headers);
        }
    }

    @BeforeEach
    void start() throws Exception {
        stored.put(REGISTRY + "_config/size", "2");
        String name = InProcessServerBuilder.generateName();
        server =
                InProcessServerBuilder.forName(name)
                        .addService(new Registry())
                        .addService(new CompactedWatch())
                        .addService(new Logins())
                        .intercept(new Guard())
                        .build()
                        .start();
        channel = InProcessChannelBuilder.forName(name).build();
    }

    @AfterEach
    void stop() {
        channel.shutdownNow();
        server.shutdownNow();
    }

    private String join(String user) throws Exception {
        return new DiscoveryService(
                        channel,
                        new DiscoveryConfig.CallSettings(
                                "t", TimeUnit.SECONDS.toNanos(30), user, "p"),
                        _ -> assertThat(pauses.incrementAndGet()).isLessThan(10),
                        QuietLog.create())
                .join("a", "a=http://a:1");
    }

    @Test
    void compactedWatchContinuesFromANewList() throws Exception {
        assertThat(join("")).isEqualTo("a=http://a:1,b=http://b:1");
        assertThat(pauses).hasValue(1);
    }

    @Test
    void expiredTokenIsReplaced() throws Exception {
        stored.put(REGISTRY + "members/b", "b=http://b:1");
        assertThat(join("root")).isEqualTo("a=http://a:1,b=http://b:1");
        assertThat(logins).hasValueGreaterThan(1);
    }
}

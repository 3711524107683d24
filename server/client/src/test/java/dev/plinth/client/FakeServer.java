package dev.plinth.client;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerStreamTracer;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/** A server whose responses come from the test. It records all requests. */
final class FakeServer implements AutoCloseable {
    private static final Metadata.Key<String> TOKEN =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    /** The tokens of all calls, in order. A call without a token adds an empty text. */
    final List<String> tokens = new CopyOnWriteArrayList<>();

    /** The tokens that calls carry, in the order on the wire. Handlers run in any order. */
    final List<String> arrivals = new CopyOnWriteArrayList<>();

    /** Gets a permit for each of those. */
    final Semaphore arrived = new Semaphore(0);

    final List<RangeRequest> ranges = new CopyOnWriteArrayList<>();
    final List<PutRequest> puts = new CopyOnWriteArrayList<>();
    final List<TxnRequest> txns = new CopyOnWriteArrayList<>();

    /** The streams for watches and lease renewals, in the order in which they were opened. */
    final BlockingQueue<Streaming<WatchRequest, WatchResponse>> watches =
            new LinkedBlockingQueue<>();

    final BlockingQueue<Streaming<LeaseKeepAliveRequest, LeaseKeepAliveResponse>> renewals =
            new LinkedBlockingQueue<>();

    /** Has a permit for each streamed read and snapshot that the client has cancelled. */
    final Semaphore cancelled = new Semaphore(0);

    volatile Function<RangeRequest, RangeResponse> onRange =
            _ -> RangeResponse.getDefaultInstance();
    volatile Function<PutRequest, PutResponse> onPut = _ -> PutResponse.getDefaultInstance();
    volatile Function<TxnRequest, TxnResponse> onTxn = _ -> TxnResponse.getDefaultInstance();
    volatile Function<AuthenticateRequest, AuthenticateResponse> onAuthenticate =
            _ -> AuthenticateResponse.getDefaultInstance();

    /** The addresses of the cluster's only member. */
    volatile List<String> clientUrls = List.of();

    final HealthStatusManager health = new HealthStatusManager();
    private final Server server;

    FakeServer() {
        this(0);
    }

    FakeServer(int port) {
        try {
            server =
                    NettyServerBuilder.forAddress(
                                    new InetSocketAddress(InetAddress.getLoopbackAddress(), port))
                            .addService(health.getHealthService())
                            .addService(new Keys())
                            .addService(new Logins())
                            .addService(new Members())
                            .addService(new Membership())
                            .addService(new Watching())
                            .addService(new Renewing())
                            .intercept(new Listening())
                            .addStreamTracerFactory(new Arrivals())
                            .build()
                            .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    String endpoint() {
        return "127.0.0.1:" + port();
    }

    int port() {
        return server.getPort();
    }

    /** Closes all connections, and accepts no new ones. */
    void stop() {
        server.shutdownNow();
    }

    @Override
    public void close() {
        stop();
    }

    private static <Q, A> void answer(
            Q request, Function<Q, A> handler, StreamObserver<A> observer) {
        try {
            observer.onNext(handler.apply(request));
            observer.onCompleted();
        } catch (StatusRuntimeException e) {
            observer.onError(e);
        }
    }

    /** Sends the first message of a stream that only the client ends. */
    private <A> void begin(A first, StreamObserver<A> observer) {
        ((ServerCallStreamObserver<A>) observer).setOnCancelHandler(cancelled::release);
        observer.onNext(first);
    }

    private final class Arrivals extends ServerStreamTracer.Factory {
        @Override
        public ServerStreamTracer newServerStreamTracer(String method, Metadata headers) {
            String token = headers.get(TOKEN);
            if (token != null) {
                arrivals.add(token);
                arrived.release();
            }
            return new ServerStreamTracer() {};
        }
    }

    private final class Listening implements ServerInterceptor {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            String token = headers.get(TOKEN);
            if (call.getMethodDescriptor().getFullMethodName().startsWith("etcdserverpb")) {
                tokens.add(token == null ? "" : token);
            }
            return next.startCall(call, headers);
        }
    }

    private final class Keys extends KVGrpc.KVImplBase {
        @Override
        public void range(RangeRequest request, StreamObserver<RangeResponse> observer) {
            ranges.add(request);
            answer(request, onRange, observer);
        }

        @Override
        public void rangeStream(
                RangeRequest request, StreamObserver<RangeStreamResponse> observer) {
            try {
                begin(
                        RangeStreamResponse.newBuilder()
                                .setRangeResponse(onRange.apply(request))
                                .build(),
                        observer);
            } catch (StatusRuntimeException e) {
                observer.onError(e);
            }
        }

        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> observer) {
            puts.add(request);
            answer(request, onPut, observer);
        }

        @Override
        public void txn(TxnRequest request, StreamObserver<TxnResponse> observer) {
            txns.add(request);
            answer(request, onTxn, observer);
        }
    }

    /** The requests of a client's stream, and the way to answer them. */
    record Streaming<Q, A>(BlockingQueue<Q> asked, StreamObserver<A> responses) {
        private static <Q, A> StreamObserver<Q> open(
                BlockingQueue<Streaming<Q, A>> streams, StreamObserver<A> responses) {
            BlockingQueue<Q> asked = new LinkedBlockingQueue<>();
            streams.add(new Streaming<>(asked, responses));
            return new StreamObserver<>() {
                @Override
                public void onNext(Q request) {
                    asked.add(request);
                }

                @Override
                public void onError(Throwable left) {
                    asked.clear();
                }

                @Override
                public void onCompleted() {
                    responses.onCompleted();
                }
            };
        }
    }

    private final class Watching extends WatchGrpc.WatchImplBase {
        @Override
        public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> responses) {
            return Streaming.open(watches, responses);
        }
    }

    private final class Renewing extends LeaseGrpc.LeaseImplBase {
        @Override
        public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
                StreamObserver<LeaseKeepAliveResponse> responses) {
            return Streaming.open(renewals, responses);
        }
    }

    private final class Members extends MaintenanceGrpc.MaintenanceImplBase {
        @Override
        public void status(StatusRequest request, StreamObserver<StatusResponse> observer) {
            answer(request, _ -> StatusResponse.newBuilder().setVersion("3.7.0").build(), observer);
        }

        @Override
        public void snapshot(SnapshotRequest request, StreamObserver<SnapshotResponse> observer) {
            begin(
                    SnapshotResponse.newBuilder().setBlob(ByteString.copyFromUtf8("page")).build(),
                    observer);
        }
    }

    private final class Membership extends ClusterGrpc.ClusterImplBase {
        @Override
        public void memberList(
                MemberListRequest request, StreamObserver<MemberListResponse> observer) {
            answer(
                    request,
                    _ ->
                            MemberListResponse.newBuilder()
                                    .addMembers(Member.newBuilder().addAllClientURLs(clientUrls))
                                    .build(),
                    observer);
        }
    }

    private final class Logins extends AuthGrpc.AuthImplBase {
        @Override
        public void authenticate(
                AuthenticateRequest request, StreamObserver<AuthenticateResponse> observer) {
            answer(request, onAuthenticate, observer);
        }
    }
}

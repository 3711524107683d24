package dev.plinth.lab.compare;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.lab.load.SkippedResponses;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.SystemClock;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The load of {@code bench starvation}. It measures one watcher while other clients list all keys
 * over and over: some through gRPC on the watcher's connection, some through HTTP with JSON on the
 * same port.
 *
 * <p>Puts are sent at a fixed rate, no matter whether earlier ones have been answered. Each value
 * is the time of sending, and the latency is the time from then until the watcher receives the
 * event. Lists are read but not decoded, which keeps the client cheap.
 */
final class WatchUnderLists implements AutoCloseable {
    private static final int TIMEOUT_SECONDS = 60;
    private static final ByteString WATCHED_KEY = ByteString.copyFromUtf8("starvation/watched");

    /** All keys of a {@link Workload} begin with this. The caller has stored them. */
    private static final String KEY_PREFIX = "bench/";

    /** The first key after all those that begin with {@link #KEY_PREFIX}. */
    private static final String RANGE_END = "bench0";

    private static final MethodDescriptor<RangeRequest, Boolean> LIST =
            SkippedResponses.of(KVGrpc.getRangeMethod());

    private final ManagedChannel watchChannel;
    private final ManagedChannel putChannel;
    private final ScheduledExecutorService putScheduler =
            Executors.newSingleThreadScheduledExecutor();
    private final String httpEndpoint;
    private final Latencies latencies = new Latencies();
    private final AtomicLong grpcLists = new AtomicLong();
    private final AtomicLong httpLists = new AtomicLong();
    private final CompletableFuture<Void> watchCreated = new CompletableFuture<>();

    /** These two complete when the first list has arrived through gRPC and through HTTP. */
    private final CompletableFuture<Void> firstGrpcList = new CompletableFuture<>();

    private final CompletableFuture<Void> firstHttpList = new CompletableFuture<>();

    /** Only ever completes with an exception, that of the first call that failed. */
    private final CompletableFuture<Void> failure = new CompletableFuture<>();

    /** Opens when the watcher has seen all puts, or when a call has failed. */
    private final CountDownLatch finished = new CountDownLatch(1);

    private volatile boolean isListing = true;

    /** How many puts the round makes. */
    private volatile long totalPuts;

    /** How many of the puts the watcher has seen. */
    private volatile long seenPuts;

    /**
     * Creates the clients.
     *
     * @param endpoint for gRPC
     * @param httpEndpoint for JSON; equal to {@code endpoint} if both use the same port
     */
    WatchUnderLists(String endpoint, String httpEndpoint) {
        watchChannel = channel(endpoint);
        putChannel = channel(endpoint);
        this.httpEndpoint = httpEndpoint;
    }

    /** Creates a connection that accepts responses of any size. */
    static ManagedChannel channel(String endpoint) {
        return NettyChannelBuilder.forTarget(endpoint)
                .usePlaintext()
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .build();
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(ByteString.copyFromUtf8(text).toByteArray());
    }

    /**
     * Runs the measurement.
     *
     * @param grpcLoops number of concurrent lists on the watcher's connection
     * @param httpLoops number of concurrent lists through HTTP
     * @throws IOException if a call fails, or if events are still missing a minute after the last
     *     put
     */
    RoundResult run(int grpcLoops, int httpLoops, int putsPerSecond, int seconds)
            throws IOException, InterruptedException {
        watch();
        await(watchCreated);
        for (int i = 0; i < grpcLoops; i++) {
            listByGrpc();
        }
        for (int i = 0; i < httpLoops; i++) {
            Thread.ofVirtual().start(this::listByHttp);
        }
        totalPuts = (long) putsPerSecond * seconds;
        LoadRun.startOpenLoop(
                new SystemClock(), putScheduler, putsPerSecond, totalPuts, (_, _) -> put());
        if (!finished.await(seconds + TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new IOException(
                    String.format(Locale.ROOT, "the watcher saw %d of %d", seenPuts, totalPuts));
        }
        if (failure.isDone()) {
            await(failure); // Throws it.
        }
        // On a slow machine, a single list may take longer than the round.
        if (grpcLoops > 0) {
            await(firstGrpcList);
        }
        if (httpLoops > 0) {
            await(firstHttpList);
        }
        isListing = false;
        return new RoundResult(
                latencies.percentileMillis(50),
                latencies.percentileMillis(99),
                latencies.slowestNanos() / 1e6,
                (double) grpcLists.get() / seconds,
                (double) httpLists.get() / seconds);
    }

    private static void await(CompletableFuture<Void> future)
            throws IOException, InterruptedException {
        try {
            future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("a call failed: " + e.getCause(), e);
        }
    }

    private void onFailure(Throwable cause) {
        // After the round, calls fail because close() ends them.
        if (isListing && failure.completeExceptionally(cause)) {
            watchCreated.completeExceptionally(cause);
            firstGrpcList.completeExceptionally(cause);
            firstHttpList.completeExceptionally(cause);
            finished.countDown();
        }
    }

    private void watch() {
        StreamObserver<WatchRequest> requests =
                WatchGrpc.newStub(watchChannel)
                        .watch(
                                new ResponseObserver<WatchResponse>() {
                                    @Override
                                    public void onNext(WatchResponse response) {
                                        if (response.getCreated()) {
                                            watchCreated.complete(null);
                                        }
                                        response.getEventsList()
                                                .forEach(WatchUnderLists.this::recordEvent);
                                    }
                                });
        requests.onNext(
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(WATCHED_KEY))
                        .build());
    }

    private void recordEvent(Event event) {
        long sentNanos = event.getKv().getValue().asReadOnlyByteBuffer().getLong();
        latencies.record(sentNanos, System.nanoTime());
        seenPuts = latencies.count();
        if (seenPuts >= totalPuts) {
            finished.countDown();
        }
    }

    private void put() {
        byte[] now = ByteBuffer.allocate(Long.BYTES).putLong(System.nanoTime()).array();

        KVGrpc.newStub(putChannel)
                .put(
                        PutRequest.newBuilder()
                                .setKey(WATCHED_KEY)
                                .setValue(ByteString.copyFrom(now))
                                .build(),
                        new ResponseObserver<>());
    }

    /** Starts a list through gRPC. Each list starts the next one, until the round is over. */
    private void listByGrpc() {
        RangeRequest all =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(KEY_PREFIX))
                        .setRangeEnd(ByteString.copyFromUtf8(RANGE_END))
                        .build();
        ClientCalls.asyncUnaryCall(
                watchChannel.newCall(LIST, CallOptions.DEFAULT),
                all,
                new ResponseObserver<Boolean>() {
                    @Override
                    public void onNext(Boolean response) {
                        grpcLists.incrementAndGet();
                        firstGrpcList.complete(null);
                    }

                    @Override
                    public void onCompleted() {
                        if (isListing) {
                            listByGrpc();
                        }
                    }
                });
    }

    private void listByHttp() {
        String all =
                "{\"key\":\"%s\",\"range_end\":\"%s\"}"
                        .formatted(base64(KEY_PREFIX), base64(RANGE_END));
        try {
            while (isListing) {
                FirstRequests.readAsJson(httpEndpoint, all);
                if (isListing) {
                    httpLists.incrementAndGet();
                    firstHttpList.complete(null);
                }
            }
        } catch (IOException e) {
            onFailure(e);
        }
    }

    /** Receives responses. An error ends the round. */
    private class ResponseObserver<T> implements StreamObserver<T> {
        @Override
        public void onNext(T response) {}

        @Override
        public void onError(Throwable cause) {
            onFailure(cause);
        }

        @Override
        public void onCompleted() {}
    }

    @Override
    public void close() {
        isListing = false;
        putScheduler.shutdownNow();
        watchChannel.shutdownNow();
        putChannel.shutdownNow();
    }

    /** The delay of watch events during lists, in one round. */
    record RoundResult(
            double p50Millis,
            double p99Millis,
            double worstMillis,
            double grpcListsPerSecond,
            double httpListsPerSecond) {
        static final List<Figure<RoundResult>> FIGURES =
                List.of(
                        new Figure<>("event after put, p50, ms", RoundResult::p50Millis),
                        new Figure<>("event after put, p99, ms", RoundResult::p99Millis),
                        new Figure<>("event after put, worst, ms", RoundResult::worstMillis),
                        new Figure<>("lists by gRPC per second", RoundResult::grpcListsPerSecond),
                        new Figure<>("lists by HTTP per second", RoundResult::httpListsPerSecond));
    }
}

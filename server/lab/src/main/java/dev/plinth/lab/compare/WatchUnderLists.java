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
    private static final int LIMIT_SECONDS = 60;
    private static final ByteString WATCHED = ByteString.copyFromUtf8("starvation/watched");

    /** All keys of a {@link Workload} begin with this. The caller has stored them. */
    private static final String FROM = "bench/";

    /** The first key behind all those that begin with {@link #FROM}. */
    private static final String TO = "bench0";

    private static final MethodDescriptor<RangeRequest, Boolean> LIST =
            SkippedResponses.of(KVGrpc.getRangeMethod());

    private final ManagedChannel watching;
    private final ManagedChannel writing;
    private final ScheduledExecutorService pace = Executors.newSingleThreadScheduledExecutor();
    private final String httpEndpoint;
    private final Latencies latencies = new Latencies();
    private final AtomicLong lists = new AtomicLong();
    private final AtomicLong httpLists = new AtomicLong();
    private final CompletableFuture<Void> created = new CompletableFuture<>();

    /** These two complete when the first list has arrived through gRPC and through HTTP. */
    private final CompletableFuture<Void> listed = new CompletableFuture<>();

    private final CompletableFuture<Void> listedByHttp = new CompletableFuture<>();

    /** Only ever completes with an exception, that of the first call that failed. */
    private final CompletableFuture<Void> failure = new CompletableFuture<>();

    /** Opens when the watcher has seen all puts, or when a call has failed. */
    private final CountDownLatch finished = new CountDownLatch(1);

    private volatile boolean isListing = true;

    /** How many puts the round makes. */
    private volatile long puts;

    /** How many of the puts the watcher has seen. */
    private volatile long seen;

    /**
     * Creates the clients.
     *
     * @param endpoint for gRPC
     * @param httpEndpoint for JSON; equal to {@code endpoint} if both use the same port
     */
    WatchUnderLists(String endpoint, String httpEndpoint) {
        watching = channel(endpoint);
        writing = channel(endpoint);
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
    Starvation run(int grpcLoops, int httpLoops, int putsPerSecond, int seconds)
            throws IOException, InterruptedException {
        watch();
        await(created);
        for (int i = 0; i < grpcLoops; i++) {
            list();
        }
        for (int i = 0; i < httpLoops; i++) {
            Thread.ofVirtual().start(this::listByHttp);
        }
        puts = (long) putsPerSecond * seconds;
        LoadRun.open(new SystemClock(), pace, putsPerSecond, puts, (_, _) -> put());
        if (!finished.await(seconds + LIMIT_SECONDS, TimeUnit.SECONDS)) {
            throw new IOException(
                    String.format(Locale.ROOT, "the watcher saw %d of %d", seen, puts));
        }
        if (failure.isDone()) {
            await(failure); // Throws it.
        }
        // On a slow machine, a single list may take longer than the round.
        if (grpcLoops > 0) {
            await(listed);
        }
        if (httpLoops > 0) {
            await(listedByHttp);
        }
        isListing = false;
        return new Starvation(
                latencies.millisAt(50),
                latencies.millisAt(99),
                latencies.slowestNanos() / 1e6,
                (double) lists.get() / seconds,
                (double) httpLists.get() / seconds);
    }

    private static void await(CompletableFuture<Void> future)
            throws IOException, InterruptedException {
        try {
            future.get(LIMIT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("a call failed: " + e.getCause(), e);
        }
    }

    private void failed(Throwable cause) {
        // After the round, calls fail because close() ends them.
        if (isListing && failure.completeExceptionally(cause)) {
            created.completeExceptionally(cause);
            listed.completeExceptionally(cause);
            listedByHttp.completeExceptionally(cause);
            finished.countDown();
        }
    }

    private void watch() {
        StreamObserver<WatchRequest> requests =
                WatchGrpc.newStub(watching)
                        .watch(
                                new Responses<WatchResponse>() {
                                    @Override
                                    public void onNext(WatchResponse response) {
                                        if (response.getCreated()) {
                                            created.complete(null);
                                        }
                                        response.getEventsList()
                                                .forEach(WatchUnderLists.this::recordEvent);
                                    }
                                });
        requests.onNext(
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(WATCHED))
                        .build());
    }

    private void recordEvent(Event event) {
        long sentNanos = event.getKv().getValue().asReadOnlyByteBuffer().getLong();
        latencies.record(sentNanos, System.nanoTime());
        seen = latencies.count();
        if (seen >= puts) {
            finished.countDown();
        }
    }

    private void put() {
        byte[] now = ByteBuffer.allocate(Long.BYTES).putLong(System.nanoTime()).array();

        KVGrpc.newStub(writing)
                .put(
                        PutRequest.newBuilder()
                                .setKey(WATCHED)
                                .setValue(ByteString.copyFrom(now))
                                .build(),
                        new Responses<>());
    }

    /** Starts a list through gRPC. Each list starts the next one, until the round is over. */
    private void list() {
        RangeRequest all =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(FROM))
                        .setRangeEnd(ByteString.copyFromUtf8(TO))
                        .build();
        ClientCalls.asyncUnaryCall(
                watching.newCall(LIST, CallOptions.DEFAULT),
                all,
                new Responses<Boolean>() {
                    @Override
                    public void onNext(Boolean response) {
                        lists.incrementAndGet();
                        listed.complete(null);
                    }

                    @Override
                    public void onCompleted() {
                        if (isListing) {
                            list();
                        }
                    }
                });
    }

    private void listByHttp() {
        String all = "{\"key\":\"%s\",\"range_end\":\"%s\"}".formatted(base64(FROM), base64(TO));
        try {
            while (isListing) {
                FirstRequests.readAsJson(httpEndpoint, all);
                if (isListing) {
                    httpLists.incrementAndGet();
                    listedByHttp.complete(null);
                }
            }
        } catch (IOException e) {
            failed(e);
        }
    }

    /** Receives responses. An error ends the round. */
    private class Responses<T> implements StreamObserver<T> {
        @Override
        public void onNext(T response) {}

        @Override
        public void onError(Throwable cause) {
            failed(cause);
        }

        @Override
        public void onCompleted() {}
    }

    @Override
    public void close() {
        isListing = false;
        pace.shutdownNow();
        watching.shutdownNow();
        writing.shutdownNow();
    }

    /** The delay of watch events during lists, in one round. */
    record Starvation(
            double p50Millis,
            double p99Millis,
            double worstMillis,
            double listsPerSecond,
            double httpListsPerSecond) {
        static final List<Figure<Starvation>> FIGURES =
                List.of(
                        new Figure<>("event after put, p50, ms", Starvation::p50Millis),
                        new Figure<>("event after put, p99, ms", Starvation::p99Millis),
                        new Figure<>("event after put, worst, ms", Starvation::worstMillis),
                        new Figure<>("lists by gRPC per second", Starvation::listsPerSecond),
                        new Figure<>("lists by HTTP per second", Starvation::httpListsPerSecond));
    }
}

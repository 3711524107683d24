package dev.plinth.lab.load;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.SystemClock;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongFunction;

/**
 * Sends puts at a steady rate, no matter how fast the server responds. The latency of a put counts
 * from when it was due, so if a server stalls, all puts that were due in the meantime count as
 * slow.
 *
 * <p>The caller divides the time into phases, and gets the latencies of each phase. A single
 * event-loop thread sends, receives and counts.
 */
public final class PacedPuts implements AutoCloseable {
    /** The size of the values in all measurements. */
    public static final int VALUE_BYTES = 256;

    private static final long TIMEOUT_MINUTES = 5;
    private static final int KEYS = 1000;

    private final LoopThread loop = new LoopThread();
    private final List<LoadConnection> connections;
    private final LongFunction<PutRequest> requests;
    private final LoadRun run;

    // Only the event loop uses this.
    private Phase phase = new Phase();

    /** The puts that were due in some span of time. */
    private static final class Phase {
        final Latencies latencies = new Latencies();
        final CompletableFuture<Latencies> result = new CompletableFuture<>();
        long pendingPuts;
        boolean hasEnded;

        void completeIfDone() {
            if (hasEnded && pendingPuts == 0) {
                result.complete(latencies);
            }
        }
    }

    /** Starts at once to put this value into a thousand keys, in turn. */
    public PacedPuts(String endpoint, int perSecond, ByteString value) {
        this(endpoint, perSecond, roundRobinPuts(value));
    }

    /** Starts at once to send these requests, which are numbered from 0. */
    public PacedPuts(String endpoint, int perSecond, LongFunction<PutRequest> requests) {
        this(List.of(endpoint), perSecond, requests);
    }

    /**
     * Starts at once to send requests to several stores in turn. The rate is the sum for all
     * stores, and each store's requests are numbered from 0.
     */
    public PacedPuts(List<String> endpoints, int perSecond, LongFunction<PutRequest> requests) {
        this.requests = requests;

        this.connections = endpoints.stream().map(loop::open).toList();
        this.run =
                LoadRun.startOpenLoop(
                        new SystemClock(),
                        connections.getFirst().eventLoop(),
                        perSecond,
                        LoadRun.ENDLESS,
                        this::put);
    }

    private static LongFunction<PutRequest> roundRobinPuts(ByteString value) {
        List<PutRequest> all = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            ByteString key = ByteString.copyFromUtf8(String.format(Locale.ROOT, "paced/%04d", i));
            all.add(PutRequest.newBuilder().setKey(key).setValue(value).build());
        }
        return number -> all.get((int) (number % KEYS));
    }

    private void put(long number, long dueNanos) {
        phase.pendingPuts++;
        int stores = connections.size();
        connections
                .get((int) (number % stores))
                .call(
                        KVGrpc.getPutMethod(),
                        requests.apply(number / stores),
                        new PutListener(dueNanos, phase));
    }

    private record PutListener(long dueNanos, Phase phase) implements LoadStream.Listener {
        @Override
        public void onData(ByteBuf bytes) {
            // Only the status matters.
        }

        @Override
        public void onEnd(Status status) {
            if (status.isOk()) {
                phase.latencies.record(dueNanos, System.nanoTime());
            } else {
                phase.latencies.recordFailure(LoadHeaderCodec.text(status));
            }
            phase.pendingPuts--;
            phase.completeIfDone();
        }
    }

    /**
     * Lets the puts run for {@code settle}, so that earlier work can end, and then returns the
     * results of a phase that lasts for {@code length}.
     */
    public Latencies measurePhase(Duration settle, Duration length)
            throws IOException, InterruptedException {
        Thread.sleep(settle);
        startPhase();
        Thread.sleep(length);
        return finishPhase();
    }

    /** Starts a phase, and forgets the puts before it. */
    public void startPhase() {
        var _ = swapPhase();
    }

    /**
     * Ends the current phase, starts the next one, and returns the results of the one that ended.
     * It waits for all responses, because the puts that a server holds back are the slowest ones.
     *
     * @throws IOException if a put has no response after five minutes
     */
    public Latencies finishPhase() throws IOException, InterruptedException {
        try {
            return swapPhase().result.get(TIMEOUT_MINUTES, TimeUnit.MINUTES);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("a put got no response", e);
        }
    }

    private Phase swapPhase() {
        return loop.group()
                .submit(() -> {
                    Phase ended = phase;
                    phase = new Phase();
                    ended.hasEnded = true;
                    ended.completeIfDone();
                    return ended;
                })
                .syncUninterruptibly()
                .getNow();
    }

    @Override
    public void close() {
        run.stop();
        loop.close();
    }
}

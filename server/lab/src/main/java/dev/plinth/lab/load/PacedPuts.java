package dev.plinth.lab.load;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.HdrHistogram.Histogram;

/**
 * Sends puts at a steady rate, no matter how fast the server answers. The latency of a put counts
 * from when it was due, so if a server stalls, all puts that were due in the meantime count as
 * slow.
 *
 * <p>A single event-loop thread sends, receives and counts.
 */
public final class PacedPuts implements AutoCloseable {
    /** The size of the values in all measurements. */
    public static final int VALUE_BYTES = 256;

    private static final long HIGHEST_LATENCY_NANOS = TimeUnit.MINUTES.toNanos(5);
    private static final int KEYS = 1000;

    private final LoopThread loop = new LoopThread();
    private final LoadConnection connection;
    private final List<PutRequest> requests = new ArrayList<>();
    private final long periodNanos;

    // Only the event loop uses these.
    private Phase phase = new Phase();
    private long begin;
    private long sent;

    /** The puts that were due in some span of time. */
    public static final class Phase {
        private final Histogram latencies = new Histogram(HIGHEST_LATENCY_NANOS, 3);
        private final CompletableFuture<Phase> answered = new CompletableFuture<>();
        private long failures;
        private long unanswered;
        private boolean hasEnded;

        private Phase() {}

        private void completeIfAnswered() {
            if (hasEnded && unanswered == 0) {
                answered.complete(this);
            }
        }

        /** A percentile in milliseconds; NaN if nothing was answered. */
        public double millisAt(double percentile) {
            return latencies.getTotalCount() == 0
                    ? Double.NaN
                    : latencies.getValueAtPercentile(percentile) / 1e6;
        }

        public long count() {
            return latencies.getTotalCount();
        }

        public long failures() {
            return failures;
        }
    }

    /** Starts immediately. */
    public PacedPuts(String endpoint, int perSecond, ByteString value) {
        for (int i = 0; i < KEYS; i++) {
            ByteString key = ByteString.copyFromUtf8(String.format(Locale.ROOT, "paced/%04d", i));
            requests.add(PutRequest.newBuilder().setKey(key).setValue(value).build());
        }
        this.periodNanos = TimeUnit.SECONDS.toNanos(1) / perSecond;
        this.connection = loop.open(endpoint);
        loop.group()
                .execute(() -> {
                    begin = System.nanoTime();
                    var _ =
                            loop.group()
                                    .scheduleAtFixedRate(
                                            this::sendDuePuts,
                                            0,
                                            periodNanos,
                                            TimeUnit.NANOSECONDS);
                });
    }

    private void sendDuePuts() {
        for (long due = begin + sent * periodNanos;
                due <= System.nanoTime();
                due = begin + sent * periodNanos) {
            PutRequest put = requests.get((int) (sent++ % KEYS));
            phase.unanswered++;
            connection.call(KVGrpc.getPutMethod(), put, new Response(due, phase));
        }
    }

    private record Response(long due, Phase phase) implements LoadStream.Listener {
        @Override
        public void data(ByteBuf bytes) {
            // Only the status matters.
        }

        @Override
        public void ended(Status status) {
            if (status.isOk()) {
                long latency = System.nanoTime() - due;
                phase.latencies.recordValue(Math.min(latency, HIGHEST_LATENCY_NANOS));
            } else {
                phase.failures++;
            }
            phase.unanswered--;
            phase.completeIfAnswered();
        }
    }

    /** Starts a phase, and forgets the puts before it. */
    public void startPhase() {
        var _ = endPhase();
    }

    /**
     * Ends the current phase, starts the next one, and returns the results of the one that ended.
     * It waits for all responses, because the puts that a server holds back are the slowest ones.
     *
     * @throws IOException if a put has no response after five minutes
     */
    public Phase nextPhase() throws IOException, InterruptedException {
        try {
            return endPhase().answered.get(HIGHEST_LATENCY_NANOS, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("a put got no answer", e);
        }
    }

    private Phase endPhase() {
        return loop.group()
                .submit(() -> {
                    Phase ended = phase;
                    phase = new Phase();
                    ended.hasEnded = true;
                    ended.completeIfAnswered();
                    return ended;
                })
                .syncUninterruptibly()
                .getNow();
    }

    @Override
    public void close() {
        loop.close();
    }
}

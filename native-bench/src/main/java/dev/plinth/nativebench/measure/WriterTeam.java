package dev.plinth.nativebench.measure;

import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BrokenBarrierException;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.HdrHistogram.Histogram;

/**
 * The threads with which the disk benchmark measures loads of several concurrent writers. They wait
 * for each other before each measured period (slice), so that its time does not include their
 * waking up. Only one thread may call this class.
 */
final class WriterTeam implements AutoCloseable {
    private final Clock clock;
    private final ExecutorService threads;
    private final List<Histogram> latencies = new ArrayList<>();

    WriterTeam(Clock clock, int writersMax) {
        this.clock = clock;
        threads =
                Executors.newFixedThreadPool(
                        writersMax, Thread.ofPlatform().name("writer-", 0).daemon().factory());
        for (int i = 0; i < writersMax; i++) {
            latencies.add(Cell.newHistogram());
        }
    }

    /**
     * Lets {@code writerCount} threads write for one slice.
     *
     * @param latency receives the latencies of all writers
     * @return time from the start of the first write to the end of the last
     */
    long run(
            TimedWriter writer,
            int writerCount,
            MemorySegment bytes,
            long sliceNanos,
            Histogram latency)
            throws IOException {
        CyclicBarrier start = new CyclicBarrier(writerCount);
        List<Future<Span>> spans = new ArrayList<>();
        for (int i = 0; i < writerCount; i++) {
            Histogram writerLatency = latencies.get(i);
            writerLatency.reset();
            spans.add(threads.submit(() -> write(writer, bytes, sliceNanos, start, writerLatency)));
        }
        long begin = Long.MAX_VALUE;
        long end = Long.MIN_VALUE;
        for (int i = 0; i < writerCount; i++) {
            Span span = await(spans.get(i));
            begin = Math.min(begin, span.begin());
            end = Math.max(end, span.end());
            latency.add(latencies.get(i));
        }
        return end - begin;
    }

    private record Span(long begin, long end) {}

    private Span write(
            TimedWriter writer,
            MemorySegment bytes,
            long sliceNanos,
            CyclicBarrier start,
            Histogram latency)
            throws IOException, InterruptedException, BrokenBarrierException {
        start.await();
        long begin = clock.monotonicNanos();
        return new Span(begin, writer.writeUntil(bytes, begin + sliceNanos, latency));
    }

    private static Span await(Future<Span> span) throws IOException {
        try {
            return span.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}

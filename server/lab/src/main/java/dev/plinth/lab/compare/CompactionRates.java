package dev.plinth.lab.compare;

import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.load.LoadResult;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;

/**
 * One round of the case {@code compaction} of {@code bench scale}: the puts per second before and
 * during a compaction, and how long the compaction takes.
 */
record CompactionRates(double rateBefore, double rateDuring, double compactionSeconds) {
    static final List<Figure<CompactionRates>> FIGURES =
            List.of(
                    new Figure<>(
                            "puts per second: before",
                            CompactionRates::rateBefore,
                            /* isHigherBetter= */ true),
                    new Figure<>(
                            "puts per second: meanwhile",
                            CompactionRates::rateDuring,
                            /* isHigherBetter= */ true),
                    new Figure<>(
                            "meanwhile to before",
                            each -> each.rateDuring / each.rateBefore,
                            /* isHigherBetter= */ true),
                    new Figure<>("compaction, s", CompactionRates::compactionSeconds));

    /** The puts run in slices of this length. A rate is measured over a whole number of slices. */
    private static final Duration SLICE = Duration.ofMillis(200);

    /** Makes puts for some time. */
    @FunctionalInterface
    interface Puts {
        LoadResult runFor(Duration time) throws IOException, InterruptedException;
    }

    /** Writes history for some time, and goes on writing while all of it is compacted. */
    static CompactionRates measure(PeerCluster peer, Puts puts, Duration time)
            throws IOException, InterruptedException {
        long end = System.nanoTime() + time.toNanos();
        double before = putsPerSecondUntil(puts, () -> System.nanoTime() - end >= 0);
        long revision = peer.status().getHeader().getRevision();
        try (ClosedLoop admin = new ClosedLoop(peer.leaderEndpoint(), /* connections= */ 1);
                ExecutorService thread = Executors.newSingleThreadExecutor()) {
            Future<Double> seconds =
                    thread.submit(() -> {
                        long start = System.nanoTime();
                        admin.compact(revision);
                        return (System.nanoTime() - start) / 1e9;
                    });
            double during = putsPerSecondUntil(puts, seconds::isDone);
            return new CompactionRates(before, during, seconds.get());
        } catch (ExecutionException e) {
            throw new IOException("the compaction has failed: " + e.getMessage(), e);
        }
    }

    private static double putsPerSecondUntil(Puts puts, BooleanSupplier isDone)
            throws IOException, InterruptedException {
        long count = 0;
        long nanos = 0;
        do {
            LoadResult slice = puts.runFor(SLICE).requireNoFailure();
            count += slice.latencies().count();
            nanos += slice.elapsedNanos();
        } while (!isDone.getAsBoolean());
        return count * 1e9 / nanos;
    }
}

package dev.plinth.lab.counts;

import java.io.IOException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Measures the peak of a process's resident memory without mapped files. The kernel only records a
 * peak that includes mapped files, so this class samples every ten milliseconds.
 */
public final class ResidentPeak implements AutoCloseable {
    /** Reads how many bytes a process has now. */
    public interface Source {
        long anonymousBytes() throws IOException;
    }

    private static final long INTERVAL_MILLIS = 10;

    private final Source source;
    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(
                    Thread.ofPlatform().daemon().name("resident-peak").factory());
    private volatile long peakBytes;

    /** Starts sampling. The process does not have to run yet. */
    public ResidentPeak(Source source) {
        this.source = source;
        var _ = timer.scheduleAtFixedRate(this::sample, 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void sample() {
        try {
            peakBytes = Math.max(peakBytes, source.anonymousBytes());
        } catch (IOException _) {
            // The process does not run now. Keep the peak.
        }
    }

    /** The peak so far, in bytes. */
    public long bytes() {
        return peakBytes;
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}

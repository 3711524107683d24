package dev.plinth.steward.autopilot;

import java.util.Arrays;

/**
 * Measures how long a sync of this member's log typically takes. Each sample is the average
 * duration of the syncs in one autopilot interval, and the result is the median of the last 60
 * samples. An interval without syncs gives no sample. So a stall of some seconds does not count,
 * and an idle member remembers what it last saw. One thread samples; any thread reads.
 */
final class DiskSpeed {
    private static final int SAMPLES = 60;
    private static final int SAMPLES_MIN = 20;

    private final long[] averages = new long[SAMPLES];
    private long sampleCount;
    private long lastSyncCount;
    private long lastTotalNanos;
    private volatile long typicalNanos;

    /** Adds a sample, from the number and total duration of the syncs since the member's start. */
    void sample(long syncCount, long totalNanos) {
        if (syncCount == lastSyncCount) {
            return;
        }
        averages[(int) (sampleCount++ % SAMPLES)] =
                Math.max(1, (totalNanos - lastTotalNanos) / (syncCount - lastSyncCount));
        lastSyncCount = syncCount;
        lastTotalNanos = totalNanos;
        if (sampleCount >= SAMPLES_MIN) {
            long[] sorted = Arrays.copyOf(averages, (int) Math.min(sampleCount, SAMPLES));
            Arrays.sort(sorted);
            typicalNanos = sorted[sorted.length / 2];
        }
    }

    /** Returns 0 while there are too few samples. */
    long typicalNanos() {
        return typicalNanos;
    }
}

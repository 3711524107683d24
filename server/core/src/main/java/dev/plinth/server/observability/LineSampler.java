package dev.plinth.server.observability;

import java.util.Arrays;

/**
 * Limits repeated log lines, as etcd's logger does. Of lines with the same level and message, only
 * the first 100 per second pass, and then every 100th. The counters are in a hash table, so two
 * messages may share one. While one of them floods the log, single lines of the other may then be
 * missing too.
 *
 * <p>Not thread-safe: {@link LogSink} calls it with its lock held.
 */
final class LineSampler {
    private static final int UNSAMPLED_LINES = 100;
    private static final int SAMPLE_EVERY = 100;
    private static final int COUNTERS = 4096;

    private final long[] secondBySlot = new long[COUNTERS];
    private final int[] counts = new int[COUNTERS];

    LineSampler() {
        Arrays.fill(secondBySlot, Long.MIN_VALUE);
    }

    /** Counts a line for the given second, and returns whether it may be written. */
    boolean admits(LogLevel level, String message, long second) {
        int slot = (message.hashCode() * 31 + level.hashCode()) & (COUNTERS - 1);
        if (secondBySlot[slot] != second) {
            secondBySlot[slot] = second;
            counts[slot] = 0;
        }
        int count = ++counts[slot];
        return count <= UNSAMPLED_LINES || (count - UNSAMPLED_LINES) % SAMPLE_EVERY == 0;
    }
}

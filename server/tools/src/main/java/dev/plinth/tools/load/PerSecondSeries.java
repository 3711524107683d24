package dev.plinth.tools.load;

import java.util.Arrays;
import java.util.TreeMap;

/**
 * Records the number of calls and their latencies for each second of a load. Only one thread may
 * write.
 */
public final class PerSecondSeries {
    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    /** Positions in the array with the statistics of a second. */
    private static final int COUNT = 0;

    private static final int SUM = 1;
    private static final int SHORTEST = 2;
    private static final int LONGEST = 3;

    /**
     * The statistics of one second. Times are in nanoseconds, and 0 if there were no calls.
     *
     * @param number the number of the second, on the clock that timed the calls
     * @param count the number of calls that began in that second
     */
    public record Second(long number, long count, long shortest, long mean, long longest) {}

    private final TreeMap<Long, long[]> seconds = new TreeMap<>();
    private long currentSecond = Long.MIN_VALUE;

    /** The statistics of {@code currentSecond}, so that most calls need no look-up in the map. */
    private long[] currentStats = {};

    void record(long beginNanos, long nanos) {
        selectSecond(beginNanos);
        add(
                currentStats,
                /* count= */ 1,
                /* sum= */ nanos,
                /* shortest= */ nanos,
                /* longest= */ nanos);
    }

    /** Records several events that took no time. */
    void recordInstantEvents(long nowNanos, int count) {
        selectSecond(nowNanos);
        add(currentStats, count, /* sum= */ 0, /* shortest= */ 0, /* longest= */ 0);
    }

    private void selectSecond(long nanos) {
        long second = Math.floorDiv(nanos, NANOS_PER_SECOND);
        if (second != currentSecond) {
            currentStats = statsOf(second);
            currentSecond = second;
        }
    }

    private long[] statsOf(long second) {
        return seconds.computeIfAbsent(second, _ -> new long[] {0, 0, Long.MAX_VALUE, 0});
    }

    private static void add(long[] stats, long count, long sum, long shortest, long longest) {
        stats[COUNT] += count;
        stats[SUM] += sum;
        stats[SHORTEST] = Math.min(stats[SHORTEST], shortest);
        stats[LONGEST] = Math.max(stats[LONGEST], longest);
    }

    void add(PerSecondSeries other) {
        other.seconds.forEach((second, more) ->
                add(statsOf(second), more[COUNT], more[SUM], more[SHORTEST], more[LONGEST]));
    }

    /** All seconds from the first to the last, including those without calls. */
    public Second[] all() {
        if (seconds.isEmpty()) {
            return new Second[0];
        }
        long first = seconds.firstKey();
        Second[] all = new Second[(int) (seconds.lastKey() - first + 1)];
        Arrays.setAll(all, i -> new Second(first + i, 0, 0, 0, 0));
        seconds.forEach((second, stats) ->
                all[(int) (second - first)] =
                        new Second(
                                second,
                                stats[COUNT],
                                stats[SHORTEST],
                                stats[SUM] / stats[COUNT],
                                stats[LONGEST]));
        return all;
    }
}

package dev.plinth.server.diagnostics.latency;

import java.util.List;

/**
 * A report on the slowest 1 % of the reads and writes that one member has served lately. Shares are
 * between 0 and 1. Percentiles and the longest time are rounded down, by up to an eighth.
 *
 * @param seconds the length of the period that the report covers
 * @param calls the number of all calls in that period, fast or slow
 * @param examined the number of recorded slow calls from which the shares are computed
 * @param causes one row for each cause, the most frequent first; each slow call has one cause
 * @param overlaps the background activities of the period; a call may have met several
 */
public record SlowCallReport(
        long seconds,
        long calls,
        double p50Millis,
        double p99Millis,
        double longestMillis,
        int examined,
        List<Row> causes,
        List<Overlap> overlaps) {
    /** The default length of a report's period. The next two constants are its limits. */
    public static final int DEFAULT_SECONDS = 300;

    public static final int SECONDS_MIN = 10;

    public static final int SECONDS_MAX = 600;

    /**
     * The slow calls with one cause.
     *
     * @param share their share of all slow calls
     * @param callMillis the median of their durations
     * @param causeMillis the median of the parts that the cause accounts for
     * @param meanwhile the activities that overlapped these calls more often than chance explains:
     *     the share of overlapped calls is at least 25 percentage points above the activity's share
     *     of the time
     */
    public record Row(
            String cause,
            double share,
            double callMillis,
            double causeMillis,
            List<Share> meanwhile,
            String remedy) {}

    /** The share of a row's calls that an activity overlapped. */
    public record Share(String activity, double share) {}

    /**
     * How often a background activity overlapped the slow calls. It is a likely cause only if
     * {@code share} is well above {@code shareOfTime}.
     *
     * @param share the share of the slow calls that it overlapped
     * @param shareOfTime the share of the period that the activity covered, which is the chance of
     *     an overlap by coincidence
     * @param millisPerSecond how long it ran in each second, summed over threads
     * @param isSampled whether its exact times are unknown, so that it overlaps any call in the
     *     same second
     */
    public record Overlap(
            String activity,
            double share,
            double shareOfTime,
            double millisPerSecond,
            boolean isSampled) {}
}

package dev.plinth.server.diagnostics;

import java.util.Comparator;

/**
 * One row of {@code plinth ctl top}: the load of one user, address or prefix during an interval.
 *
 * @param name the user, address or prefix, escaped with {@link
 *     dev.plinth.server.observability.SafeText}; empty for calls that have none
 * @param calls calls that have ended, including the failed ones
 * @param failed calls that were refused or have failed
 * @param sentBytes size of the responses and of the events for watchers
 * @param nanos sum of the calls' durations, including their waits
 * @param watchers watchers at the end of the interval
 * @param waitedNanos the part of {@code nanos} in which calls waited in the scheduler or for a rate
 *     limit
 */
public record TrafficRow(
        String name,
        long calls,
        long failed,
        long receivedBytes,
        long sentBytes,
        long nanos,
        long watchers,
        long waitedNanos) {
    /** Creates a row for calls that never waited. */
    public TrafficRow(
            String name,
            long calls,
            long failed,
            long receivedBytes,
            long sentBytes,
            long nanos,
            long watchers) {
        this(name, calls, failed, receivedBytes, sentBytes, nanos, watchers, /* waitedNanos= */ 0);
    }

    /** No load at all. */
    public static final TrafficRow NONE = new TrafficRow("", 0, 0, 0, 0, 0, 0);

    /** Bytes in both directions. */
    public long bytes() {
        return receivedBytes + sentBytes;
    }

    /**
     * Computes this row's share of the total for calls, received bytes, sent bytes and time, and
     * returns the largest, from 0 to 1. Received and sent bytes are not added up, because the bytes
     * sent to watchers would then hide the client that writes their keys.
     */
    public double largestShareOf(TrafficRow total) {
        return Math.max(
                Math.max(share(calls, total.calls), share(nanos, total.nanos)),
                Math.max(
                        share(receivedBytes, total.receivedBytes),
                        share(sentBytes, total.sentBytes)));
    }

    private static double share(long part, long whole) {
        return (double) part / Math.max(1, whole);
    }

    /** Orders rows by {@link #largestShareOf}, the largest first. */
    public static Comparator<TrafficRow> byShareOf(TrafficRow total) {
        return Comparator.comparingDouble((TrafficRow row) -> -row.largestShareOf(total))
                .thenComparingLong(row -> -row.watchers())
                .thenComparing(TrafficRow::name);
    }

    /** The sum of two rows, under this one's name. */
    public TrafficRow plus(TrafficRow other) {
        return new TrafficRow(
                name,
                calls + other.calls,
                failed + other.failed,
                receivedBytes + other.receivedBytes,
                sentBytes + other.sentBytes,
                nanos + other.nanos,
                watchers + other.watchers,
                waitedNanos + other.waitedNanos);
    }

    TrafficRow withName(String newName) {
        return new TrafficRow(
                newName, calls, failed, receivedBytes, sentBytes, nanos, watchers, waitedNanos);
    }
}

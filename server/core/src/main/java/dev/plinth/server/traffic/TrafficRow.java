package dev.plinth.server.traffic;

import java.util.Comparator;

/**
 * The load of one user, address or prefix during an interval.
 *
 * @param name as {@link dev.plinth.server.observe.SafeText}; empty for calls that have none
 * @param calls calls that have ended, including the failed ones
 * @param failed calls that were refused or have failed
 * @param receivedBytes size of the requests
 * @param sentBytes size of the responses and of the events for watchers
 * @param nanos sum of the calls' durations, including their waits
 * @param watchers watchers at the end of the interval
 */
public record TrafficRow(
        String name,
        long calls,
        long failed,
        long receivedBytes,
        long sentBytes,
        long nanos,
        long watchers) {
    /** No load at all. */
    public static final TrafficRow NONE = new TrafficRow("", 0, 0, 0, 0, 0, 0);

    /** Bytes in both directions. */
    public long bytes() {
        return receivedBytes + sentBytes;
    }

    /** The largest of this row's shares of all calls, bytes and time: from 0 to 1. */
    public double shareOf(TrafficRow total) {
        return Math.max(
                (double) calls / Math.max(1, total.calls),
                Math.max(
                        (double) bytes() / Math.max(1, total.bytes()),
                        (double) nanos / Math.max(1, total.nanos)));
    }

    /** Orders rows by {@link #shareOf}, the largest first. */
    public static Comparator<TrafficRow> byShareOf(TrafficRow total) {
        return Comparator.comparingDouble((TrafficRow row) -> -row.shareOf(total))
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
                watchers + other.watchers);
    }

    TrafficRow named(String other) {
        return new TrafficRow(other, calls, failed, receivedBytes, sentBytes, nanos, watchers);
    }
}

package dev.plinth.server.replication.reads;

/**
 * Remembers the shortest of the recent round trips between members. That is the time that the
 * network and the disks need; anything beyond it is queueing. A value is forgotten after one to two
 * periods of {@code roundsPerPeriod} rounds, in case the network changes. Not thread-safe.
 */
public final class ShortestRoundTrip {
    private final int roundsPerPeriod;
    private long shortestNanos = Long.MAX_VALUE;
    private long previousPeriodShortestNanos = Long.MAX_VALUE;
    private int rounds;

    public ShortestRoundTrip(int roundsPerPeriod) {
        this.roundsPerPeriod = roundsPerPeriod;
    }

    public void add(long roundNanos) {
        if (++rounds == roundsPerPeriod) {
            rounds = 0;
            previousPeriodShortestNanos = shortestNanos;
            shortestNanos = Long.MAX_VALUE;
        }
        shortestNanos = Math.min(shortestNanos, roundNanos);
    }

    /** The duration of the shortest recent round; 0 before the first round. */
    public long nanos() {
        long shortest = Math.min(shortestNanos, previousPeriodShortestNanos);
        return shortest == Long.MAX_VALUE ? 0 : shortest;
    }
}

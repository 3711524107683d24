package dev.plinth.server.replication.peer;

import dev.plinth.server.replication.consensus.CommitTimes;
import org.jspecify.annotations.Nullable;

/**
 * Decides how fast a snapshot is sent, so that it uses only the bandwidth that clients do not need.
 * One thread.
 *
 * <p>It decides once per <em>period</em> of 200 ms. It speeds up while commits take about as long
 * as before the transfer, and slows down when they take longer. The clients' load changes too, so
 * once per <em>cycle</em> of about ten seconds, it goes back to the lowest rate and measures the
 * usual time of commits again.
 */
final class SnapshotPace {
    private static final long PERIOD_NANOS = 200_000_000;
    private static final int PERIODS_PER_CYCLE = 50;

    /** The measurement at the lowest rate lasts this many times as long as a period. */
    private static final int MEASURING_PERIODS = 3;

    /** Commits may take this many times as long as usual. */
    private static final double TOLERANCE = 1.25;

    private static final double SPEED_UP = 1.25;
    private static final double SLOW_DOWN = 0.75;

    /**
     * The sender sleeps longer than asked, so it may catch up on a delay of up to this length. More
     * would cause a burst.
     */
    private static final long CREDIT_NANOS = 2_000_000;

    private final long lowestRate;
    private final @Nullable CommitTimes commits;
    private double rate;
    private long dueNanos;

    /**
     * The position in the cycle. Period 0 measures. A transfer starts at 1, because it takes the
     * usual time from {@link #commits}.
     */
    private int period = 1;

    /**
     * The mean time of a commit that the transfer does not delay; 0 until a commit has been
     * measured.
     */
    private double usualNanos;

    // When the current period began, the bytes sent since, and the totals of the commits before it.
    private long sinceNanos;
    private long sentBytes;
    private long countBefore;
    private long nanosBefore;

    /**
     * @param lowestRate in bytes per second; 0 for no limit
     * @param commits null to stay at the lowest rate
     */
    SnapshotPace(long lowestRate, @Nullable CommitTimes commits, long nowNanos) {
        this.lowestRate = lowestRate;
        this.commits = commits;
        rate = (double) lowestRate;
        dueNanos = nowNanos;
        sinceNanos = nowNanos;
        if (commits != null) {
            // Skip the commits from before the transfer.
            var _ = takeMeanNanos(commits);
            usualNanos = (double) commits.usualNanos();
        }
    }

    /** Counts these bytes as sent, and returns the time at which they may be sent. */
    long due(int bytes, long nowNanos) {
        if (lowestRate == 0) {
            return nowNanos;
        }
        if (commits != null
                && nowNanos - sinceNanos
                        >= (isMeasuring() ? MEASURING_PERIODS : 1) * PERIOD_NANOS) {
            decide(takeMeanNanos(commits), sentBytes * 1e9 / (nowNanos - sinceNanos));
            period = (period + 1) % PERIODS_PER_CYCLE;
            sinceNanos = nowNanos;
            sentBytes = 0;
        }
        sentBytes += bytes;
        if (nowNanos - dueNanos > CREDIT_NANOS) {
            dueNanos = nowNanos - CREDIT_NANOS;
        }
        dueNanos += (long) (bytes * 1e9 / (isMeasuring() ? (double) lowestRate : rate));
        return dueNanos;
    }

    private boolean isMeasuring() {
        return period == 0;
    }

    /**
     * Ends a period: updates the usual time of commits, or the rate.
     *
     * @param meanNanos the mean time of the period's commits; 0 if there were none
     * @param reachedRate the bytes per second that were really sent
     */
    private void decide(double meanNanos, double reachedRate) {
        if (usualNanos == 0) {
            usualNanos = meanNanos;
        } else if (isMeasuring() && meanNanos > 0) {
            // One stall during the measurement must not excuse a whole cycle of slow commits.
            usualNanos = Math.min(meanNanos, TOLERANCE * usualNanos);
        }
        if (isMeasuring()) {
            return;
        }
        // Stay near the rate that was reached. Far above what disks and network allow, a step down
        // would have no effect.
        double next =
                meanNanos > TOLERANCE * usualNanos
                        ? SLOW_DOWN * Math.min(rate, reachedRate)
                        : Math.min(SPEED_UP * rate, 2 * reachedRate);
        rate = Math.max((double) lowestRate, next);
    }

    /** The mean time of the commits since the last call; 0 if there were none. */
    private double takeMeanNanos(CommitTimes times) {
        long count = times.count() - countBefore;
        long nanos = times.totalNanos() - nanosBefore;
        countBefore += count;
        nanosBefore += nanos;
        return count == 0 ? 0 : (double) nanos / count;
    }
}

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
 * usual time of commits, the <em>baseline</em>, again.
 */
final class SnapshotPace {
    private static final long PERIOD_NANOS = 200_000_000;
    private static final int PERIODS_PER_CYCLE = 50;

    /** The measurement at the lowest rate lasts this many times as long as a period. */
    private static final int BASELINE_PERIODS = 3;

    /** Commits may take this many times as long as usual. */
    private static final double TOLERANCE = 1.25;

    private static final double SPEED_UP = 1.25;
    private static final double SLOW_DOWN = 0.75;

    /**
     * A sleep often lasts longer than asked. The sender may catch up on such a delay, but only up
     * to this length, because more would cause a burst.
     */
    private static final long CREDIT_NANOS = 2_000_000;

    private final long lowestRate;
    private final @Nullable CommitTimes commits;
    private double rate;
    private long dueNanos;

    /**
     * The position in the cycle. Period 0 measures the baseline. A transfer starts at 1, because
     * {@link #commits} supplies its first baseline.
     */
    private int periodIndex = 1;

    /**
     * The mean time of a commit that the transfer does not delay; 0 until a commit has been
     * measured.
     */
    private double baselineCommitNanos;

    // When the current period began, the bytes sent since, and the totals of the commits before it.
    private long periodStartNanos;
    private long sentBytes;
    private long commitCountBefore;
    private long commitNanosBefore;

    /**
     * @param lowestRate in bytes per second; 0 for no limit
     * @param commits null to stay at the lowest rate
     */
    SnapshotPace(long lowestRate, @Nullable CommitTimes commits, long nowNanos) {
        this.lowestRate = lowestRate;
        this.commits = commits;
        rate = (double) lowestRate;
        dueNanos = nowNanos;
        periodStartNanos = nowNanos;
        if (commits != null) {
            // Skip the commits from before the transfer.
            var _ = takeMeanNanos(commits);
            baselineCommitNanos = (double) commits.recentMeanNanos();
        }
    }

    /** Counts these bytes as sent, and returns the time at which they may be sent. */
    long nextSendNanos(int bytes, long nowNanos) {
        if (lowestRate == 0) {
            return nowNanos;
        }
        if (commits != null
                && nowNanos - periodStartNanos
                        >= (isMeasuringBaseline() ? BASELINE_PERIODS : 1) * PERIOD_NANOS) {
            endPeriod(takeMeanNanos(commits), sentBytes * 1e9 / (nowNanos - periodStartNanos));
            periodIndex = (periodIndex + 1) % PERIODS_PER_CYCLE;
            periodStartNanos = nowNanos;
            sentBytes = 0;
        }
        sentBytes += bytes;
        if (nowNanos - dueNanos > CREDIT_NANOS) {
            dueNanos = nowNanos - CREDIT_NANOS;
        }
        dueNanos += (long) (bytes * 1e9 / (isMeasuringBaseline() ? (double) lowestRate : rate));
        return dueNanos;
    }

    private boolean isMeasuringBaseline() {
        return periodIndex == 0;
    }

    /**
     * Ends a period: updates the usual time of commits, or the rate.
     *
     * @param meanNanos the mean time of the period's commits; 0 if there were none
     * @param reachedRate the bytes per second that were really sent
     */
    private void endPeriod(double meanNanos, double reachedRate) {
        if (baselineCommitNanos == 0) {
            baselineCommitNanos = meanNanos;
        } else if (isMeasuringBaseline() && meanNanos > 0) {
            // Limit the baseline's growth. Otherwise, one stall during the measurement would allow
            // slow commits for a whole cycle.
            baselineCommitNanos = Math.min(meanNanos, TOLERANCE * baselineCommitNanos);
        }
        if (isMeasuringBaseline()) {
            return;
        }
        // Keep the limit near the rate that was really reached. If it were far above what disks and
        // network allow, lowering it would have no effect.
        double next =
                meanNanos > TOLERANCE * baselineCommitNanos
                        ? SLOW_DOWN * Math.min(rate, reachedRate)
                        : Math.min(SPEED_UP * rate, 2 * reachedRate);
        rate = Math.max((double) lowestRate, next);
    }

    /** The mean time of the commits since the last call; 0 if there were none. */
    private double takeMeanNanos(CommitTimes times) {
        long count = times.count() - commitCountBefore;
        long nanos = times.totalNanos() - commitNanosBefore;
        commitCountBefore += count;
        commitNanosBefore += nanos;
        return count == 0 ? 0 : (double) nanos / count;
    }
}

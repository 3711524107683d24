package dev.plinth.server.replication.peer;

import dev.plinth.server.replication.consensus.CommitTimes;
import org.jspecify.annotations.Nullable;

/**
 * Decides how fast a snapshot is sent, so that it uses only the bandwidth that clients do not need.
 * One thread.
 *
 * <p>It speeds up while commits take about as long as before the transfer, and slows down when they
 * take longer. The clients' load changes too, so every ten seconds it goes back to the lowest rate
 * and measures their usual time again.
 */
final class SnapshotPace {
    private static final long PERIOD_NANOS = 200_000_000;
    private static final int PERIODS_PER_CYCLE = 50;
    private static final int MEASURING_PERIODS = 3;

    /** Commits may take this much longer than usual. */
    private static final double TOLERANCE = 1.25;

    private static final double SPEED_UP = 1.25;
    private static final double SLOW_DOWN = 0.75;

    /** Sleeps last longer than asked, so we make up for this much. More would cause a burst. */
    private static final long CREDIT_NANOS = 2_000_000;

    private final long lowestRate;
    private final @Nullable CommitTimes commits;
    private double rate;
    private long dueNanos;
    private int period = 1;

    /** The mean time of a commit that the transfer does not delay; 0 while there was none. */
    private double usualNanos;

    // Since the last decision.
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
            var _ = takeMeanNanos(commits);
            usualNanos = (double) commits.usualNanos();
        }
    }

    /** Returns the time at which these bytes may be sent. */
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
        // Above the rate that disks and network allow, a step down would have no effect.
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

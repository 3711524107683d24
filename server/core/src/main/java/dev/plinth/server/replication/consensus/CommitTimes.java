package dev.plinth.server.replication.consensus;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures how long a leader's entries take from their append to their commit, for one entry at a
 * time. That duration covers the disks, the network and the processors of a quorum, so it shows
 * when other work delays clients.
 *
 * <p>Only the raft loop reports entries. Any thread may read the totals.
 */
public final class CommitTimes {
    private static final long NONE = 0;
    private static final int MEAN_WINDOW_ENTRIES = 1024;

    private long timedIndex = NONE;
    private long appendedNanos;
    private final AtomicLong recentMeanNanos = new AtomicLong();
    private final AtomicLong count = new AtomicLong();
    private final AtomicLong totalNanos = new AtomicLong();

    /** Begins to time this entry, unless another one is being timed. */
    public void appended(long index, long nowNanos) {
        if (timedIndex == NONE) {
            timedIndex = index;
            appendedNanos = nowNanos;
        }
    }

    /** Whether a commit index includes the timed entry. Call {@link #committed} then. */
    public boolean isTimedEntryCommitted(long commitIndex) {
        return timedIndex != NONE && commitIndex >= timedIndex;
    }

    /** Records the duration of the timed entry, which has just been committed. */
    public void committed(long nowNanos) {
        timedIndex = NONE;
        long nanos = nowNanos - appendedNanos;
        totalNanos.addAndGet(nanos);
        recentMeanNanos.addAndGet(
                (nanos - recentMeanNanos.get())
                        / Math.min(count.incrementAndGet(), MEAN_WINDOW_ENTRIES));
    }

    /** Forgets the timed entry, which another leader may replace. */
    public void leaderChanged() {
        timedIndex = NONE;
    }

    /** How many entries have been timed. */
    public long count() {
        return count.get();
    }

    /** The mean commit time of about the last thousand timed entries; 0 if there are none. */
    public long recentMeanNanos() {
        return recentMeanNanos.get();
    }

    /** The sum of the commit times of all timed entries. */
    public long totalNanos() {
        return totalNanos.get();
    }
}

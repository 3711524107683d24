package dev.plinth.server.replication.proposals;

import dev.plinth.server.replication.reads.ShortestRoundTrip;

/**
 * Decides how long a busy leader collects proposals before it appends them as one batch.
 *
 * <p>On each member, a batch costs messages, thread switches and a sync, which is many times the
 * cost of one entry. If cores or disks are scarce, small batches only wait for each other. If they
 * are not, collecting only adds latency.
 *
 * <p>To tell the two cases apart, we measure <em>rounds</em>: the time from the append of a batch
 * until it is applied. The shortest recent round shows how long network and disks need. Any extra
 * time in other rounds is queueing time. The <em>gap</em>, for which the leader waits between two
 * batches, grows with the queueing time. So a long distance between the members alone causes no
 * gap.
 *
 * <p>Only the raft loop uses this.
 */
public final class ProposalPacer {
    /** With fewer unapplied entries than this, the member is not busy, and no proposal waits. */
    public static final int BUSY_ENTRIES = 8;

    /** A larger batch would save little, and delay the next step of the pipeline. */
    public static final int FULL_BATCH_ENTRIES = 64;

    public static final long GAP_NANOS_MAX = 4_000_000;

    /**
     * How many rounds make one period of {@link ShortestRoundTrip}, which forgets older periods.
     */
    static final int ROUNDS_PER_PERIOD = 1024;

    /**
     * The gap is this multiple of the queueing time. The gap must be longer than that time, because
     * a gap itself reduces the queueing time that is measured.
     */
    private static final int GAP_PER_QUEUEING = 2;

    /** In the moving average of the gap, the newest round has a weight of one divided by this. */
    private static final int SMOOTHING = 8;

    private static final long NONE = 0;

    private long lastAppendNanos;
    private long gapNanos;

    /**
     * The last index of the batch that is being timed, or {@link #NONE}. Timing one batch at a time
     * is enough.
     */
    private long timedIndex = NONE;

    private long timedSinceNanos;
    private final ShortestRoundTrip shortestRound = new ShortestRoundTrip(ROUNDS_PER_PERIOD);

    /** Records that a batch which ends with this entry has entered the log. */
    public void appended(long lastIndex, long nowNanos) {
        lastAppendNanos = nowNanos;
        if (timedIndex == NONE) {
            timedIndex = lastIndex;
            timedSinceNanos = nowNanos;
        }
    }

    /** Records that the entries up to this one are applied. */
    public void applied(long index, long nowNanos) {
        if (timedIndex == NONE || index < timedIndex) {
            return;
        }
        timedIndex = NONE;
        long round = nowNanos - timedSinceNanos;
        shortestRound.add(round);
        long queueing = round - shortestRound.nanos();
        gapNanos += (Math.min(GAP_NANOS_MAX, GAP_PER_QUEUEING * queueing) - gapNanos) / SMOOTHING;
    }

    /**
     * How much longer the waiting proposals should be collected; 0 if they should be appended now.
     *
     * @param waiting number of proposals that are not in the log yet
     * @param unapplied number of entries that are in the log and not applied yet
     */
    public long delayNanos(int waiting, long unapplied, long nowNanos) {
        if (waiting == 0 || waiting >= FULL_BATCH_ENTRIES || unapplied < BUSY_ENTRIES) {
            return 0;
        }
        return Math.max(0, gapNanos - (nowNanos - lastAppendNanos));
    }
}

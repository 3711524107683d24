package dev.plinth.server.fair;

/**
 * Tells the {@link Scheduler} whether the log commits small writes quickly, which means that the
 * disk syncs fast and a quorum is near. If it does not, large writes need to overlap, or the member
 * would spend most of its time waiting.
 *
 * <p>Guarded by the scheduler's lock.
 */
final class QuickLogDetector {
    private static final long QUICK_NANOS = 1_250_000;

    /**
     * After this many slow small writes in a row, the log counts as slow. If the log were quick, at
     * least one of so many writes would be quick too, even during a flood.
     */
    private static final int SLOW_WRITES_MAX = 200;

    /**
     * How long a quick write counts as evidence. This time is limited because the leader may move
     * far away while hardly anyone makes small writes.
     */
    private static final long EVIDENCE_NANOS = 30_000_000_000L;

    private int slowWritesInARow = SLOW_WRITES_MAX;
    private long evidenceEndNanos;

    /** Records the duration of a write that has just ended. */
    void recordWrite(Job job, long now) {
        if (now - job.sinceNanos <= QUICK_NANOS) {
            slowWritesInARow = 0;
            evidenceEndNanos = now + EVIDENCE_NANOS;
        } else if (now - evidenceEndNanos >= 0) {
            slowWritesInARow = SLOW_WRITES_MAX;
        } else if (job.cost < Costs.LARGE && slowWritesInARow < SLOW_WRITES_MAX) {
            slowWritesInARow++;
        }
    }

    /** Whether a write was quick recently. */
    boolean isLogQuick() {
        return slowWritesInARow < SLOW_WRITES_MAX;
    }
}

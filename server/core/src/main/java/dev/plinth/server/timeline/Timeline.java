package dev.plinth.server.timeline;

/**
 * Records when a member's loops did what, so that a slow call can be explained afterwards. Each
 * component is a <em>track</em> of recent time spans, and has one writer. Below, "it" is the
 * member, and "with" names the value that each span carries.
 *
 * @param appended when it appended entries as the leader, with the last index
 * @param received when it got entries from a leader, with the last index
 * @param written its writes to the log with their syncs, with the last index
 * @param stored when raft learned of such a write, with the last index
 * @param committed when it learned of a commit index
 * @param applying when it began to apply a batch, with the first index
 * @param rounds the rounds that have confirmed reads, from request to response
 * @param lateTicks from when a tick of raft was due until it ran, with the time between ticks
 * @param flushes moves of changes into the pages of the database file
 * @param checkpoints writes and syncs of that file
 * @param compaction the steps of the compactor
 * @param filling work on the next segment of the log
 */
public record Timeline(
        SpanRing appended,
        SpanRing received,
        SpanRing written,
        SpanRing stored,
        SpanRing committed,
        SpanRing applying,
        SpanRing rounds,
        SpanRing lateTicks,
        SpanRing flushes,
        SpanRing checkpoints,
        SpanRing compaction,
        SpanRing filling) {
    /** From this delay on, a thread counts as late. An ordinary wait for a core is shorter. */
    public static final long LATE_NANOS = 10_000_000;

    private static final int BATCH_BITS = 10;
    private static final int BACKGROUND_BITS = 8;

    /** Creates an empty timeline. It grows to 200 KB under load. */
    public Timeline() {
        this(
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BATCH_BITS),
                new SpanRing(BACKGROUND_BITS),
                new SpanRing(BACKGROUND_BITS),
                new SpanRing(BACKGROUND_BITS),
                new SpanRing(BACKGROUND_BITS),
                new SpanRing(BACKGROUND_BITS));
    }

    /** Notes a tick if it is late. Only for a thread that never waits for a disk. */
    public void ticked(long dueNanos, long nowNanos, long tickNanos) {
        if (nowNanos - dueNanos >= LATE_NANOS) {
            lateTicks.add(tickNanos, dueNanos, nowNanos);
        }
    }
}

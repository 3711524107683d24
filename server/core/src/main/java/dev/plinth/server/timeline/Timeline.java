package dev.plinth.server.timeline;

/**
 * Records when a member's loops did what, so that a slow call can be explained afterwards. Each
 * component is a <em>track</em> of recent time spans, and has one writer. The parameters say what
 * the spans of each track are, and which value they carry, if any.
 *
 * @param appended when the member appended entries as the leader; the value is the last index
 * @param received when the member got entries from a leader; the value is the last index
 * @param written the writes to the log, including their syncs; the value is the last index
 * @param stored when raft learned of such a write; the value is the last index
 * @param committed when the member learned of a commit index
 * @param applying when the member began to apply a batch; the value is the first index
 * @param readIndexRounds the ReadIndex rounds that have confirmed linearizable reads, from request
 *     to response
 * @param lateTicks from when a tick of raft was due until it ran; the value is the time between
 *     ticks
 * @param flushes moves of changes into the pages of the database file
 * @param checkpoints writes and syncs of that file
 * @param compaction the steps of the compactor
 * @param filling the preparation of the log's next segment file
 */
public record Timeline(
        SpanRing appended,
        SpanRing received,
        SpanRing written,
        SpanRing stored,
        SpanRing committed,
        SpanRing applying,
        SpanRing readIndexRounds,
        SpanRing lateTicks,
        SpanRing flushes,
        SpanRing checkpoints,
        SpanRing compaction,
        SpanRing filling) {
    /** From this delay on, a thread counts as late. An ordinary wait for a core is shorter. */
    public static final long LATE_NANOS = 10_000_000;

    // The first capacity is for tracks that get a span per batch of entries, the second for all
    // other tracks.
    private static final int BATCH_CAPACITY_LOG2 = 10;
    private static final int BACKGROUND_CAPACITY_LOG2 = 8;

    /** Creates an empty timeline. It grows to 200 KB under load. */
    public Timeline() {
        this(
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BATCH_CAPACITY_LOG2),
                new SpanRing(BACKGROUND_CAPACITY_LOG2),
                new SpanRing(BACKGROUND_CAPACITY_LOG2),
                new SpanRing(BACKGROUND_CAPACITY_LOG2),
                new SpanRing(BACKGROUND_CAPACITY_LOG2),
                new SpanRing(BACKGROUND_CAPACITY_LOG2));
    }

    /**
     * Records a tick if it is late. Call this only from a thread that never waits for a disk, so
     * that a slow disk cannot be the cause of the delay.
     */
    public void recordTickIfLate(long dueNanos, long nowNanos, long tickIntervalNanos) {
        if (nowNanos - dueNanos >= LATE_NANOS) {
            lateTicks.add(tickIntervalNanos, dueNanos, nowNanos);
        }
    }
}

package dev.plinth.mvcc.lease;

import java.util.function.BooleanSupplier;

/**
 * Settings of a lessor, which manages leases. The lessor looks for due leases periodically, in
 * rounds, and reports them to the server, which proposes their revocation or a checkpoint. A
 * checkpoint records how long a lease still lives, so that the next leader does not start with the
 * full lifetime.
 *
 * @param minTtlSeconds minimum lifetime; shorter requests get this one
 * @param expiredRetryNanos how long the lessor waits for an expired lease to be revoked before it
 *     reports the lease again
 * @param revokesPerRound maximum number of leases that one round reports
 * @param checkpointIntervalNanos time between two checkpoints of a lease; 0 for no checkpoints
 * @param persistsCheckpoints whether to write the remaining lifetimes of a checkpoint to the
 *     database; asked each time checkpoints are applied
 */
public record LessorOptions(
        long minTtlSeconds,
        long expiredRetryNanos,
        int revokesPerRound,
        long checkpointIntervalNanos,
        BooleanSupplier persistsCheckpoints) {

    /** Maximum lifetime that a client may request, in seconds. */
    public static final long MAX_TTL_SECONDS = 9_000_000_000L;

    /** Maximum number of checkpoints that one round reports. */
    public static final int CHECKPOINTS_PER_ROUND = 500_000;

    /**
     * Maximum number of checkpoints in one raft entry, as in etcd. Members apply an entry as one
     * step, and other requests wait for that long.
     */
    public static final int CHECKPOINTS_PER_ENTRY = 1000;

    /**
     * etcd's defaults: minimum lifetime of 2 s, expired leases reported again after 7 s (the time
     * limit of a request), 500 leases per round, no checkpoints.
     */
    public static final LessorOptions DEFAULT =
            new LessorOptions(
                    /* minTtlSeconds= */ 2,
                    /* expiredRetryNanos= */ 7_000_000_000L,
                    /* revokesPerRound= */ 500,
                    /* checkpointIntervalNanos= */ 0,
                    /* persistsCheckpoints= */ () -> false);

    /**
     * @deprecated use the canonical constructor
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public LessorOptions(
            long minTtlSeconds,
            long expiredRetryNanos,
            int revokesPerRound,
            long checkpointIntervalNanos,
            boolean persistCheckpoints) {
        this(
                minTtlSeconds,
                expiredRetryNanos,
                revokesPerRound,
                checkpointIntervalNanos,
                () -> persistCheckpoints);
    }

    /**
     * @deprecated use {@link #persistsCheckpoints}
     */
    @Deprecated(since = "0.2.0")
    public boolean persistCheckpoints() {
        return persistsCheckpoints.getAsBoolean();
    }
}

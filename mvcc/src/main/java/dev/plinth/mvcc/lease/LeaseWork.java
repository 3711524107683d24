package dev.plinth.mvcc.lease;

import java.util.List;

/**
 * The revocations and checkpoints that the leader should propose for the leases that are due.
 *
 * @param term the raft term in which this work was found. It is only valid in that term, because
 *     the leader of a later one may have renewed the leases
 * @param expired leases to revoke, longest overdue first
 * @param checkpoints remaining lifetimes to record
 */
public record LeaseWork(long term, List<Long> expired, List<LeaseCheckpoint> checkpoints) {
    public static final LeaseWork NONE = new LeaseWork(/* term= */ 0, List.of(), List.of());

    /**
     * @deprecated use the canonical constructor
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public LeaseWork(List<Long> expired, List<LeaseCheckpoint> checkpoints) {
        this(/* term= */ 0, expired, checkpoints);
    }
}

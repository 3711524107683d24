package dev.plinth.mvcc.lease;

import java.util.List;

/**
 * What the leader should propose after it has looked for leases that are due.
 *
 * @param term the raft term in which this work is due; the leader of a later term may have renewed
 *     the leases since
 * @param expired leases to revoke, longest overdue first
 * @param checkpoints remaining lifetimes to record
 */
public record LeaseWork(long term, List<Long> expired, List<LeaseCheckpoint> checkpoints) {
    public static final LeaseWork NONE = new LeaseWork(0, List.of(), List.of());

    /**
     * @deprecated use the canonical constructor
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public LeaseWork(List<Long> expired, List<LeaseCheckpoint> checkpoints) {
        this(0, expired, checkpoints);
    }
}

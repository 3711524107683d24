package dev.plinth.server.replication.reconfiguration;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import java.util.function.BooleanSupplier;

/**
 * Transfers the leadership if a damaged page keeps this member from doing a leader's work: it
 * cannot write, or it cannot send its database to a follower. Other damage is no reason, since the
 * successor may have some too.
 *
 * <p>If several members are damaged, they would pass the leadership back and forth. So the pause
 * between attempts grows.
 */
public final class DamageHandover {
    /** The longest pause, in election timeouts. */
    private static final int PAUSE_ELECTION_TIMEOUTS_MAX = 32;

    private final ConsensusMember member;
    private final BooleanSupplier pollSnapshotFailure;
    private final SuccessorFinder successorFinder;
    private final Clock clock;
    private final long electionTimeoutNanos;
    private final Log log;

    /** Whether a damaged page has made a snapshot fail since this member became the leader. */
    private boolean hasFailedSnapshotAsLeader;

    // Written by handOver(), which runs on the raft loop. turn() sets nextAttemptNanos too.
    private volatile long nextAttemptNanos;
    private volatile long lastSuccessor;
    private long pauseNanos;

    /**
     * @param pollSnapshotFailure whether a damaged page has made the sending of a snapshot fail
     *     since the last call
     */
    public DamageHandover(
            SuccessorFinder successorFinder,
            BooleanSupplier pollSnapshotFailure,
            Clock clock,
            long electionTimeoutNanos,
            Log log) {
        this.member = successorFinder.member();
        this.pollSnapshotFailure = pollSnapshotFailure;
        this.successorFinder = successorFinder;
        this.clock = clock;
        this.electionTimeoutNanos = electionTimeoutNanos;
        this.log = log;
        this.nextAttemptNanos = clock.monotonicNanos();
    }

    /** Begins a transfer if one is due. One thread. */
    public void turn() {
        boolean isLeader = member.leaderId() == member.memberId();
        hasFailedSnapshotAsLeader =
                (pollSnapshotFailure.getAsBoolean() || hasFailedSnapshotAsLeader) && isLeader;
        long now = clock.monotonicNanos();
        if (isLeader
                && (hasFailedSnapshotAsLeader || member.damage() != null)
                && now - nextAttemptNanos >= 0) {
            // This pause holds if no successor is found. Otherwise, handOver() sets a longer one.
            nextAttemptNanos = now + electionTimeoutNanos;
            // choose() avoids the last successor if another voter is as good.
            var _ =
                    successorFinder
                            .choose(lastSuccessor)
                            .thenAccept(best -> best.ifPresent(this::handOver));
        }
    }

    private void handOver(long successor) {
        lastSuccessor = successor;
        pauseNanos =
                Math.clamp(
                        2 * pauseNanos,
                        2 * electionTimeoutNanos,
                        PAUSE_ELECTION_TIMEOUTS_MAX * electionTimeoutNanos);
        nextAttemptNanos = clock.monotonicNanos() + pauseNanos;
        log.warn(
                "a damaged page keeps this member from leading; transferring leadership",
                "transferee-member-id",
                MemberIds.text(lastSuccessor));
        // The member keeps a wait until its target leads, which may never happen. Cancelling ends
        // only the wait, not the transfer, and the next turn sees who leads.
        member.transferLeadership(lastSuccessor).toCompletableFuture().cancel(false);
    }
}

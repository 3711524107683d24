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
    private static final int PAUSE_MAX = 32;

    private final ConsensusMember member;
    private final BooleanSupplier hasFailedSnapshot;
    private final SuccessorFinder successorFinder;
    private final Clock clock;
    private final long electionNanos;
    private final Log log;

    /** Whether a damaged page has made a snapshot fail since this member became the leader. */
    private boolean isHandoverOwed;

    // Written by handOver(), which runs on the raft loop. turn() sets dueNanos too.
    private volatile long dueNanos;
    private volatile long lastSuccessor;
    private long pauseNanos;

    /**
     * @param hasFailedSnapshot whether a damaged page has made the sending of a snapshot fail since
     *     the last call
     */
    public DamageHandover(
            SuccessorFinder successorFinder,
            BooleanSupplier hasFailedSnapshot,
            Clock clock,
            long electionNanos,
            Log log) {
        this.member = successorFinder.member();
        this.hasFailedSnapshot = hasFailedSnapshot;
        this.successorFinder = successorFinder;
        this.clock = clock;
        this.electionNanos = electionNanos;
        this.log = log;
        this.dueNanos = clock.monotonicNanos();
    }

    /** Begins a transfer if one is due. One thread. */
    public void turn() {
        boolean isLeader = member.leaderId() == member.memberId();
        isHandoverOwed = (hasFailedSnapshot.getAsBoolean() || isHandoverOwed) && isLeader;
        long now = clock.monotonicNanos();
        if (isLeader && (isHandoverOwed || member.damage() != null) && now - dueNanos >= 0) {
            // This pause holds if no successor is found. Otherwise, handOver() sets a longer one.
            dueNanos = now + electionNanos;
            var _ =
                    successorFinder
                            .choose(lastSuccessor)
                            .thenAccept(best -> best.ifPresent(this::handOver));
        }
    }

    private void handOver(long successor) {
        lastSuccessor = successor;
        pauseNanos = Math.clamp(2 * pauseNanos, 2 * electionNanos, PAUSE_MAX * electionNanos);
        dueNanos = clock.monotonicNanos() + pauseNanos;
        log.warn(
                "a damaged page keeps this member from leading; transferring leadership",
                "transferee-member-id",
                MemberIds.text(lastSuccessor));
        var _ = member.transferLeadership(lastSuccessor);
    }
}

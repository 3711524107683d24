package dev.plinth.server.replication.reconfiguration;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * Moves the leadership away from a <em>suspect</em>: a member that may have wrong keys, according
 * to the alarm CORRUPT. A suspect should not lead, because the leader is the source of snapshots
 * and backups.
 *
 * <p>A suspect may still be elected, and it keeps leading as long as no other voter can take over:
 * without a leader, nobody could disarm the alarm or replace a member. A suspect leader normally
 * hands over by itself. One that runs etcd or Plinth 0.4.0 does not, so after a while a voter that
 * is not a suspect asks for the leadership.
 *
 * <p>If most voters are suspects, they do not give up the leadership, since the member that has
 * accused them may be the one with the wrong keys. They do not take the leadership from that member
 * either.
 *
 * <p>The pause between attempts grows, because a successor that is damaged hands the leadership
 * back.
 */
public final class CorruptionHandover {
    /** The longest pause, in election timeouts. */
    private static final int PAUSE_ELECTIONS_MAX = 32;

    /** For how many election timeouts a follower leaves the transfer to the leader. */
    private static final int FOLLOWER_DELAY_ELECTIONS = 5;

    private final ConsensusMember member;
    private final SuccessorFinder successorFinder;
    private final Clock clock;
    private final long electionTimeoutNanos;
    private final Log log;

    /** When the present leader was first seen to be a suspect. */
    private long suspectSinceNanos;

    /** The leader that has to give up the leadership; 0 if there is none. */
    private long suspectId;

    /** The earliest time for the next attempt. */
    private long nextAttemptNanos;

    private long pauseNanos;
    private volatile boolean hasLoggedNoSuccessor;
    private CompletableFuture<?> attempt = CompletableFuture.completedFuture(null);
    private volatile long lastSuccessor;

    public CorruptionHandover(
            SuccessorFinder successorFinder, Clock clock, long electionTimeoutNanos, Log log) {
        this.member = successorFinder.member();
        this.successorFinder = successorFinder;
        this.clock = clock;
        this.electionTimeoutNanos = electionTimeoutNanos;
        this.log = log;
        this.nextAttemptNanos = clock.monotonicNanos();
    }

    /** Begins a transfer if one is due. One thread. */
    public void turn() {
        long now = clock.monotonicNanos();
        long leaderId = member.leaderId();
        if (!mustStepDown(leaderId)) {
            suspectId = 0;
            hasLoggedNoSuccessor = false;
            // The pause only starts small again after a long time without attempts.
            pauseNanos =
                    now - nextAttemptNanos > PAUSE_ELECTIONS_MAX * electionTimeoutNanos
                            ? 0
                            : pauseNanos;
            return;
        }
        if (leaderId != suspectId) {
            suspectId = leaderId;
            suspectSinceNanos = now;
        }
        if (!attempt.isDone() || now - nextAttemptNanos < 0) {
            return;
        }
        boolean isLeader = leaderId == member.memberId();
        if (isLeader && successorFinder.hasTrustedVoter()) {
            attempt = successorFinder.chooseTrusted(lastSuccessor).thenAccept(this::handOver);
        } else if (isLeader) {
            // There is no successor, so this only logs that the member keeps leading.
            handOver(OptionalLong.empty());
            return;
        } else if (canLead()
                && now - suspectSinceNanos >= FOLLOWER_DELAY_ELECTIONS * electionTimeoutNanos) {
            // First propose a probe, an entry without effect. If this member applies it, its disk
            // works and it has caught up.
            attempt =
                    new InternalProposer(member)
                            .probe()
                            .thenRun(this::askForLeadership)
                            .toCompletableFuture();
        } else {
            return;
        }
        pauseNanos =
                Math.clamp(
                        2 * pauseNanos,
                        electionTimeoutNanos,
                        PAUSE_ELECTIONS_MAX * electionTimeoutNanos);
        nextAttemptNanos = now + pauseNanos;
    }

    /** Whether the leader is a suspect, and the suspects are not a majority of the voters. */
    private boolean mustStepDown(long leaderId) {
        // isDoubted() is false for a suspect if most voters are suspects.
        return leaderId != 0
                && successorFinder.isSuspect().test(leaderId)
                && successorFinder.isDoubted(leaderId);
    }

    private boolean canLead() {
        return !member.isLearner()
                && member.damage() == null
                && !successorFinder.isSuspect().test(member.memberId());
    }

    private void handOver(OptionalLong successor) {
        if (successor.isPresent()) {
            lastSuccessor = successor.getAsLong();
            log.warn(
                    "this member may have wrong keys; transferring leadership",
                    "transferee-member-id",
                    MemberIds.text(lastSuccessor));
            transferTo(lastSuccessor);
        } else if (!hasLoggedNoSuccessor) {
            hasLoggedNoSuccessor = true;
            log.warn(
                    "this member may have wrong keys, but keeps leading",
                    "reason",
                    "no voter that the alarm CORRUPT does not suspect has just stored an entry");
        }
    }

    private void askForLeadership() {
        long leaderId = member.leaderId();
        if (mustStepDown(leaderId) && canLead()) {
            log.warn(
                    "the leader may have wrong keys; asking it for the leadership",
                    "leader-member-id",
                    MemberIds.text(leaderId));
            transferTo(member.memberId());
        }
    }

    /**
     * Starts a transfer. Nobody waits for the result, since the next turn sees who leads.
     * Cancelling the future only ends the wait, not the transfer.
     */
    private void transferTo(long id) {
        member.transferLeadership(id).toCompletableFuture().cancel(false);
    }
}

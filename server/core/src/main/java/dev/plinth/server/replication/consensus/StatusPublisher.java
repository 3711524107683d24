package dev.plinth.server.replication.consensus;

import dev.plinth.raft.ConfState;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Role;
import dev.plinth.raft.SoftState;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.function.Consumer;

/**
 * Tells the rest of the member who leads in which term and, on a leader, how much of the log each
 * follower has. Only the raft loop uses this, except for {@link #status} and {@link #progress}.
 */
final class StatusPublisher {
    private final RawNode node;
    private final long localId;
    private final Clock clock;
    private final Log log;
    private final List<Consumer<RaftStatus>> listeners = new ArrayList<>();
    private ConfState members;
    private long leaderExpectedByNanos;
    private volatile RaftStatus status;
    private volatile SortedMap<Long, ProgressStatus> progress = Collections.emptySortedMap();

    /**
     * Starts with a status that has no leader.
     *
     * @param firstLeaderNanos how long after the start a leader is expected
     */
    StatusPublisher(
            RawNode node,
            long localId,
            ConfState members,
            long firstLeaderNanos,
            Clock clock,
            Log log) {
        this.leaderExpectedByNanos = clock.monotonicNanos() + firstLeaderNanos;
        this.status = RaftStatus.initial(leaderExpectedByNanos);
        this.node = node;
        this.localId = localId;
        this.members = members;
        this.clock = clock;
        this.log = log;
    }

    /**
     * Adds a listener that the raft loop calls with each new status. Call this before the start.
     */
    void addListener(Consumer<RaftStatus> listener) {
        listeners.add(listener);
    }

    /** Any thread. */
    RaftStatus status() {
        return status;
    }

    SortedMap<Long, ProgressStatus> progress() {
        return progress;
    }

    /** Copies what a leader knows about its followers to {@link #progress}, for other threads. */
    void publishProgress() {
        progress = status.isLeader() ? node.status().progress() : Collections.emptySortedMap();
    }

    ConfState members() {
        return members;
    }

    /**
     * Publishes a new role or leader, and logs a change of the leader.
     *
     * @param electionNanos how long the next election may take, if the leader was lost
     */
    void roleOrLeaderChanged(SoftState soft, long electionNanos) {
        long term = node.basicStatus().hardState().term();
        if (soft.lead() != status.leaderId()) {
            logLeader(status.leaderId(), soft.lead(), term);
            leaderExpectedByNanos = clock.monotonicNanos() + electionNanos;
        }
        publish(term, soft.lead(), soft.role() == Role.LEADER);
    }

    void publishTermIfChanged(long term) {
        if (term != status.term()) {
            publish(term, status.leaderId(), status.isLeader());
        }
    }

    /**
     * Publishes the effects of a membership change. raft may already be in a later term, which it
     * reports with its next output. Until then, we publish the old term and leader.
     */
    void membersChanged(ConfState newMembers) {
        members = newMembers;
        publish(status.term(), status.leaderId(), status.isLeader());
    }

    private void logLeader(long from, long to, long term) {
        String change;
        if (from == 0) {
            change = " elected leader " + MemberIds.text(to);
        } else if (to == 0) {
            change = " lost leader " + MemberIds.text(from);
        } else {
            change = " changed leader from " + MemberIds.text(from) + " to " + MemberIds.text(to);
        }
        String self = "raft.node: " + MemberIds.text(localId);
        log.info(self + change + " at term " + Long.toUnsignedString(term));
    }

    private void publish(long term, long leaderId, boolean isLeader) {
        RaftStatus old = status;
        long soleLeaderTerm = isLeader && isOnlyMember() ? term : 0;
        boolean wasAlreadySoleLeader =
                soleLeaderTerm != 0 && soleLeaderTerm == old.soleLeaderTerm();
        boolean isNewLeader = leaderId != 0 && leaderId != old.leaderId();
        boolean hasLostLeader = old.leaderId() != 0 && leaderId != old.leaderId();
        status =
                new RaftStatus(
                        term,
                        leaderId,
                        isLeader,
                        soleLeaderTerm,
                        wasAlreadySoleLeader
                                ? old.soleSinceIndex()
                                : node.basicStatus().hardState().commit(),
                        hasLostLeader ? clock.monotonicNanos() : old.lastLeaderLossNanos(),
                        leaderExpectedByNanos,
                        old.leaderChanges() + (isNewLeader ? 1 : 0));
        listeners.forEach(listener -> listener.accept(status));
    }

    /** Whether no one else gets the log, not even a learner. */
    private boolean isOnlyMember() {
        return members.voters().equals(List.of(localId))
                && members.votersOutgoing().isEmpty()
                && members.learners().isEmpty()
                && members.learnersNext().isEmpty();
    }
}

package dev.plinth.server.replication.consensus;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Takes a membership change from its proposal to its result. The raft loop proposes the change once
 * there is a leader. The apply loop later reports whether it has applied or rejected the change.
 * This class passes that on to raft, and completes the change's {@link Waiter}. Each method says
 * which thread calls it.
 */
public final class MemberChanges {
    /** Receives the result of a membership change. */
    public interface Waiter {
        /** The change took effect. These are the members now. */
        void applied(List<ClusterMember> members);

        /** The change was rejected, or there was no result in time. */
        void failed(RefusedException reason);
    }

    private record PendingChange(Waiter waiter, long deadlineNanos) {}

    private final RaftInbox inbox;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final Map<Long, PendingChange> pendingById = new ConcurrentHashMap<>();

    /** Changes that wait for a leader. Only for the raft loop. */
    private final Queue<ConfChange> unproposed = new ArrayDeque<>();

    /** The tasks that complete the changes in the current batch. Only for the apply loop. */
    private final List<Runnable> completions = new ArrayList<>();

    MemberChanges(RaftInbox inbox, StatusPublisher publisher, WalWriter wal) {
        this.inbox = inbox;
        this.publisher = publisher;
        this.wal = wal;
    }

    /**
     * Proposes a change as soon as there is a leader, unless its deadline has passed by then. Any
     * thread.
     */
    void propose(ConfChange change, Waiter waiter, long deadlineNanos) {
        pendingById.put(change.id(), new PendingChange(waiter, deadlineNanos));
        inbox.add(_ -> unproposed.add(change));
    }

    /** Passes the waiting changes to raft, if it accepts proposals. Only for the raft loop. */
    void proposeWaiting(RawNode node, long nowNanos) {
        if (unproposed.isEmpty()) {
            return;
        }
        unproposed.removeIf(change -> !isInTime(change, nowNanos));
        while (!unproposed.isEmpty() && node.takesProposals()) {
            ConfChange next = unproposed.remove();
            try {
                node.proposeConfChange(next);
            } catch (RaftException e) {
                fail(next.id(), RefusedException.withUnknownStatus(String.valueOf(e.getMessage())));
            }
        }
    }

    private boolean isInTime(ConfChange change, long nowNanos) {
        PendingChange found = pendingById.get(change.id());
        return found != null && found.deadlineNanos() - nowNanos > 0;
    }

    /**
     * Makes the change in the entry with this index effective in raft. Only for the apply loop.
     *
     * <p>A removal is only complete when this member's log durably contains the commit index.
     * Otherwise, with two members, a power loss could leave the remaining member in need of the
     * removed one's vote.
     *
     * @param removalDurable runs on the raft loop once a removal is complete
     */
    void onApplied(long index, ConfChange change, ClusterView view, Runnable removalDurable) {
        tellRaft(
                index,
                change,
                () -> {
                    if (change.type() == ConfChangeType.REMOVE_NODE) {
                        removalDurable.run();
                    }
                    PendingChange found = pendingById.remove(change.id());
                    if (found != null) {
                        found.waiter().applied(view.list());
                    }
                });
    }

    /** Tells raft that a committed change has no effect. Only for the apply loop. */
    void onRejected(long index, ConfChange change, RefusedException reason) {
        // raft ignores a change for node 0.
        tellRaft(
                index,
                ConfChange.of(change.type(), /* nodeId= */ 0),
                () -> fail(change.id(), reason));
    }

    private void tellRaft(long index, ConfChange change, Runnable done) {
        inbox.add(node -> publisher.membersChanged(node.applyConfChange(index, change)));
        // A removal completes through the inbox, so that the responses to earlier appends are sent
        // before the removed member is disconnected.
        Runnable syncThenComplete = () -> wal.sync(() -> inbox.add(_ -> done.run()));
        completions.add(change.type() == ConfChangeType.REMOVE_NODE ? syncThenComplete : done);
    }

    /**
     * Completes the changes of a batch. Call this after telling raft that the batch is applied:
     * until then, raft ignores further changes. Only for the apply loop.
     */
    void onBatchApplied() {
        while (!completions.isEmpty()) {
            Runnable completion = completions.removeFirst();
            inbox.add(_ -> completion.run());
        }
    }

    /** Takes over the members from a leader's snapshot. Only for the apply loop. */
    void onRestored(ConfState members) {
        inbox.add(_ -> publisher.membersChanged(members));
    }

    /** Any thread. */
    boolean hasWaiters() {
        return !pendingById.isEmpty();
    }

    /** Fails all waiters. Any thread. */
    void failAll(RefusedException reason) {
        pendingById.keySet().forEach(id -> fail(id, reason));
    }

    /** Fails the waiters whose deadline has passed. Any thread. */
    void expire(long nowNanos) {
        pendingById.forEach((id, found) -> {
            if (found.deadlineNanos() - nowNanos <= 0) {
                fail(id, RefusedException.of(EtcdError.TIMEOUT));
            }
        });
    }

    private void fail(long changeId, RefusedException reason) {
        PendingChange found = pendingById.remove(changeId);
        if (found != null) {
            found.waiter().failed(reason);
        }
    }
}

package dev.plinth.server.replication.proposals;

import dev.plinth.raft.Entry;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Proposals waiting to enter the log. While there is no leader, leadership is being transferred, or
 * the {@link ApplyBacklog} or the {@link ForwardingWindow} is full, they wait here until raft
 * accepts them or they time out.
 *
 * <p>A proposal whose caller has already received an error must never enter the log. The caller may
 * have written something else since, and the old value would overwrite it. So we check each
 * proposal's deadline immediately before appending it.
 *
 * <p>A <em>repeatable</em> proposal, such as a client's write, is <em>bound</em> to the current
 * term if raft supports that: it can enter the log in no other term. If it has no result when the
 * next term begins, it is known to be lost, and returns to this queue.
 *
 * <p>Only the raft loop uses this, except where a method says otherwise.
 */
public final class ProposalQueue {
    private static final int PROPOSALS_MAX = 1 << 14;
    private static final int APPEND_ENTRIES_MAX = 4096;
    private static final long APPEND_BYTES_MAX = 4L << 20;

    /**
     * A follower has at most its quota divided by this on the way to the leader. The leader has the
     * whole quota for forwarded proposals, which is enough for four followers, even if each exceeds
     * its window with its last entry.
     */
    private static final int WINDOW_PARTS = 8;

    private final WaitRegistry waiters;
    private final ForwardingWindow window;
    private final BooleanSupplier isRemoved;
    private final Clock clock;
    private final MpscQueue<Proposal> queue = new MpscQueue<>(PROPOSALS_MAX);
    private final long waitingBytesMax;

    /** Size of the queued entries. Briefly wrong while one is being added. */
    private final AtomicLong waitingBytes = new AtomicLong();

    private final List<Entry> entries = new ArrayList<>();
    private final List<Proposal> appending = new ArrayList<>();

    /**
     * Creates an empty queue.
     *
     * @param isRemoved whether this member was removed from the cluster
     * @param quota new proposals are refused while the waiting ones take the quota's total bytes.
     *     That limit is needed because proposals stay here after their callers have timed out, if
     *     the disk of a sole member hangs
     */
    public ProposalQueue(
            WaitRegistry waiters, BooleanSupplier isRemoved, Clock clock, MemoryQuota quota) {
        this.waiters = waiters;
        this.window =
                new ForwardingWindow(waiters::isWaiting, () -> quota.limitBytes() / WINDOW_PARTS);
        this.isRemoved = isRemoved;
        this.clock = clock;
        // The limit is the total of the process, not this store's share: the budget for requests
        // has already charged these proposals, and that budget is divided between the stores.
        this.waitingBytesMax = quota.totalBytes();
    }

    /**
     * Adds a proposal that is already in the {@link WaitRegistry}. Returns false if too many are
     * waiting, or too much data. Any thread.
     */
    public boolean offer(Proposal proposal) {
        if (waitingBytes.get() >= waitingBytesMax || !queue.offer(proposal)) {
            return false;
        }
        waitingBytes.addAndGet(proposal.entryLength());
        return true;
    }

    /**
     * Queues again the proposals of earlier terms that have no result. The apply loop calls this at
     * the first entry of a term, when it has completed the waiters of all earlier entries.
     *
     * @return whether there were any
     */
    public boolean repeatLostBefore(long term) {
        List<Proposal> lost = waiters.endAttemptsBefore(term);
        for (Proposal proposal : lost) {
            if (!offer(proposal)) {
                waiters.fail(
                        proposal.requestId(), RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            }
        }
        return !lost.isEmpty();
    }

    /**
     * Makes sure that nothing proposed so far is repeated. The apply loop calls this when a
     * snapshot has replaced entries, because any of these proposals may have been among them.
     */
    public void forgetAttempts() {
        var _ = waiters.endAttemptsBefore(Long.MAX_VALUE);
    }

    /** Size of the waiting proposals. Any thread. */
    public long bytes() {
        return waitingBytes.get();
    }

    public int size() {
        return queue.size();
    }

    /**
     * Removes the oldest proposals whose callers no longer wait. Call this after timing out
     * callers.
     */
    public void forgetLate() {
        Proposal oldest = queue.peek();
        while (oldest != null && !waiters.isWaiting(oldest.requestId())) {
            var _ = queue.poll();
            waitingBytes.addAndGet(-oldest.entryLength());
            oldest = queue.peek();
        }
    }

    /**
     * Passes the waiting proposals, up to a limit, to raft, normally as one append. Returns how
     * many have left the queue, including those that were too late.
     */
    public int append(RawNode node, long roomBytes) {
        if (queue.isEmpty() || !node.takesProposals()) {
            return 0;
        }
        long nowNanos = clock.monotonicNanos();
        long bytesMax =
                Math.min(Math.min(roomBytes, APPEND_BYTES_MAX), window.room(node, nowNanos));
        long bytes = 0;
        long takenBytes = 0;
        int taken = 0;
        long lastId = 0;
        while (entries.size() < APPEND_ENTRIES_MAX && bytes < bytesMax) {
            Proposal proposal = queue.poll();
            if (proposal == null) {
                break;
            }
            taken++;
            takenBytes += proposal.entryLength();
            if (mayEnter(proposal, node, nowNanos)) {
                // Bound and unbound proposals cannot share a call of raft, so a change ends the
                // batch.
                if (!appending.isEmpty()
                        && isBound(appending.getFirst(), node) != isBound(proposal, node)) {
                    propose(node);
                }
                lastId = proposal.requestId();
                entries.add(
                        node.proposal(
                                proposal.entry(),
                                /* offset= */ 0,
                                proposal.entryLength(),
                                /* position= */ entries.size()));
                appending.add(proposal);
                bytes += proposal.entryLength();
            }
        }
        waitingBytes.addAndGet(-takenBytes);
        if (!entries.isEmpty()) {
            window.proposed(lastId, bytes, nowNanos);
            propose(node);
        }
        return taken;
    }

    /** Whether a proposal is for the current term only. */
    private static boolean isBound(Proposal proposal, RawNode node) {
        return proposal.isRepeatable() && node.canProposeInTerm();
    }

    private void propose(RawNode node) {
        try {
            if (isBound(appending.getFirst(), node)) {
                node.proposeInTerm(entries);
            } else {
                node.propose(entries);
            }
        } catch (RaftException e) {
            RefusedException reason =
                    isRemoved.getAsBoolean()
                            ? RefusedException.of(EtcdError.STOPPED)
                            : RefusedException.unmapped(String.valueOf(e.getMessage()));
            appending.forEach(proposal -> waiters.fail(proposal.requestId(), reason));
        }
        entries.clear();
        appending.clear();
    }

    /**
     * Whether a proposal may enter the log. If not, this fails it, unless it is too late: then the
     * next tick tells its caller why.
     */
    private boolean mayEnter(Proposal proposal, RawNode node, long nowNanos) {
        long id = proposal.requestId();
        long boundTo = isBound(proposal, node) ? node.term() : WaitRegistry.ANY_TERM;
        if (!waiters.beginAttempt(id, boundTo, nowNanos)) {
            return false;
        }
        if (!proposal.isAwaited()) {
            waiters.fail(id, RefusedException.of(EtcdError.REQUEST_CANCELED));
            return false;
        }
        long term = proposal.leadersTerm();
        // Ask raft itself, because the published status lags behind the end of a leadership.
        if (term != 0 && !(node.isLeader() && node.term() == term)) {
            waiters.fail(id, RefusedException.of(EtcdError.NOT_LEADER));
            return false;
        }
        return true;
    }
}

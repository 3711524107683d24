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
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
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
     * A follower's <em>window</em>, the bytes that it may have on the way to the leader, is an
     * eighth of its quota. The leader accepts a whole quota of forwarded proposals. That is enough
     * for four followers, even if each exceeds its window with its last entry.
     */
    private static final int WINDOW_QUOTA_DIVISOR = 8;

    private final WaitRegistry waiters;
    private final ForwardingWindow window;
    private final BooleanSupplier isRemoved;
    private final Clock clock;
    private final MpscQueue<Proposal> queue = new MpscQueue<>(PROPOSALS_MAX);
    private final long waitingBytesMax;

    /**
     * The {@linkplain Proposal#isCleanup cleanups}, which do not wait for this member's disk. Only
     * the budget for requests limits them.
     */
    private final Queue<Proposal> cleanups = new ConcurrentLinkedQueue<>();

    /** Size of the queued entries. Briefly wrong while one is being added. */
    private final AtomicLong waitingBytes = new AtomicLong();

    private final List<Entry> batchEntries = new ArrayList<>();
    private final List<Proposal> batchProposals = new ArrayList<>();

    /**
     * Creates an empty queue.
     *
     * @param isRemoved whether this member was removed from the cluster
     * @param quota its total limits the size of the waiting proposals. The limit is needed if the
     *     disk of a sole member hangs, because proposals then stay here after their callers have
     *     timed out
     */
    public ProposalQueue(
            WaitRegistry waiters, BooleanSupplier isRemoved, Clock clock, MemoryQuota quota) {
        this.waiters = waiters;
        this.window =
                new ForwardingWindow(
                        waiters::isWaiting, () -> quota.limitBytes() / WINDOW_QUOTA_DIVISOR);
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
        if (proposal.isCleanup()) {
            cleanups.add(proposal);
        } else if (waitingBytes.get() >= waitingBytesMax || !queue.offer(proposal)) {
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

    public boolean isFull() {
        return waitingBytes.get() >= waitingBytesMax || queue.size() >= PROPOSALS_MAX;
    }

    public int size() {
        return queue.size();
    }

    /**
     * Removes the oldest proposals whose callers no longer wait. Call this after timing out
     * callers.
     */
    public void dropAbandoned() {
        Proposal oldest = queue.peek();
        while (oldest != null && !waiters.isWaiting(oldest.requestId())) {
            var _ = queue.poll();
            waitingBytes.addAndGet(-oldest.entryLength());
            oldest = queue.peek();
        }
        oldest = cleanups.peek();
        while (oldest != null && !waiters.isWaiting(oldest.requestId())) {
            waitingBytes.addAndGet(-cleanups.remove().entryLength());
            oldest = cleanups.peek();
        }
    }

    /**
     * Fails the waiting proposals, except for the cleanups. None of them is in the log, so their
     * callers may repeat them.
     */
    public void failAll(RefusedException reason) {
        for (int left = queue.size(); left > 0; left--) {
            Proposal proposal = queue.poll();
            if (proposal == null) {
                return;
            }
            waitingBytes.addAndGet(-proposal.entryLength());
            waiters.fail(proposal.requestId(), reason);
        }
    }

    /**
     * Passes the waiting proposals, up to a limit, to raft, normally as one append. Returns how
     * many have left the queue, including those that were too late. It leaves out the cleanups.
     */
    public int passToRaft(RawNode node, long roomBytes) {
        return queue.isEmpty() ? 0 : pass(node, roomBytes, /* takesCleanups= */ false);
    }

    /** Does the same for the {@linkplain Proposal#isCleanup cleanups}. */
    public int passCleanupsToRaft(RawNode node) {
        return cleanups.isEmpty() ? 0 : pass(node, Long.MAX_VALUE, /* takesCleanups= */ true);
    }

    private int pass(RawNode node, long roomBytes, boolean takesCleanups) {
        if (!node.takesProposals()) {
            return 0;
        }
        long nowNanos = clock.monotonicNanos();
        long bytesMax =
                Math.min(Math.min(roomBytes, APPEND_BYTES_MAX), window.roomBytes(node, nowNanos));
        long proposedBytes = 0;
        long takenBytes = 0;
        int taken = 0;
        long lastId = 0;
        while (batchEntries.size() < APPEND_ENTRIES_MAX && proposedBytes < bytesMax) {
            Proposal proposal = takesCleanups ? cleanups.poll() : queue.poll();
            if (proposal == null) {
                break;
            }
            taken++;
            takenBytes += proposal.entryLength();
            if (tryBeginAttempt(proposal, node, nowNanos)) {
                // Raft takes bound and unbound proposals in separate calls, so end the batch if
                // this one is of the other kind.
                if (!batchProposals.isEmpty()
                        && isBoundToTerm(batchProposals.getFirst(), node)
                                != isBoundToTerm(proposal, node)) {
                    proposeBatch(node);
                }
                lastId = proposal.requestId();
                batchEntries.add(
                        node.proposal(
                                proposal.entry(),
                                /* offset= */ 0,
                                proposal.entryLength(),
                                /* position= */ batchEntries.size()));
                batchProposals.add(proposal);
                proposedBytes += proposal.entryLength();
            }
        }
        waitingBytes.addAndGet(-takenBytes);
        if (!batchEntries.isEmpty()) {
            window.proposed(lastId, proposedBytes, nowNanos);
            proposeBatch(node);
        }
        return taken;
    }

    /** Whether a proposal is for the current term only. */
    private static boolean isBoundToTerm(Proposal proposal, RawNode node) {
        return proposal.isRepeatable() && node.canProposeInTerm();
    }

    private void proposeBatch(RawNode node) {
        try {
            if (isBoundToTerm(batchProposals.getFirst(), node)) {
                node.proposeInTerm(batchEntries);
            } else {
                node.propose(batchEntries);
            }
        } catch (RaftException e) {
            RefusedException reason =
                    isRemoved.getAsBoolean()
                            ? RefusedException.of(EtcdError.STOPPED)
                            : RefusedException.withUnknownStatus(String.valueOf(e.getMessage()));
            batchProposals.forEach(proposal -> waiters.fail(proposal.requestId(), reason));
        }
        batchEntries.clear();
        batchProposals.clear();
    }

    /**
     * Returns whether a proposal may enter the log now. If not, this fails the proposal. The
     * exception is one whose deadline has passed: the next tick fails it with the right timeout
     * error.
     */
    private boolean tryBeginAttempt(Proposal proposal, RawNode node, long nowNanos) {
        long id = proposal.requestId();
        long boundTo = isBoundToTerm(proposal, node) ? node.term() : WaitRegistry.ANY_TERM;
        if (!waiters.beginAttempt(id, boundTo, nowNanos)) {
            return false;
        }
        if (!proposal.isAwaited()) {
            waiters.fail(id, RefusedException.of(EtcdError.REQUEST_CANCELED));
            return false;
        }
        long term = proposal.requiredLeaderTerm();
        // Ask raft itself, because the published status lags behind the end of a leadership.
        if (term != 0 && !(node.isLeader() && node.term() == term)) {
            waiters.fail(id, RefusedException.of(EtcdError.NOT_LEADER));
            return false;
        }
        return true;
    }
}

package dev.plinth.server.replication.proposals;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RawNode;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.observability.Log;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The proposals of other members that wait to enter the log, in the order of their arrival. Like
 * this member's own, they wait while the log has no room or raft takes no proposals.
 *
 * <p>raft does not repeat a proposal, and has no message to refuse one. So the client of a dropped
 * proposal learns nothing until its timeout. Each drop is counted and logged. A follower that runs
 * Plinth limits what it forwards ({@link ForwardingWindow}), which keeps this queue from filling
 * up. One that runs etcd has no such limit.
 *
 * <p>Only the raft loop uses this, except for {@link #droppedEntries}.
 */
public final class ForwardedProposals {
    /** This many bytes of forwarded proposals make a full batch. */
    private static final long BATCH_BYTES = 1 << 20;

    /**
     * A member that is not the leader passes on only proposals that have waited for less than this.
     * They may wait again at the leader, and their clients may have timed out and written something
     * else by then.
     */
    private static final long PASS_ON_NANOS_MAX = 1_000_000_000L;

    private static final long WARNING_PAUSE_NANOS = 1_000_000_000L;

    private record Forwarded(Message message, long bytes, long receivedNanos) {}

    private final RawNode node;
    private final Predicate<Message> fitsIntoLog;
    private final long waitNanosMax;
    private final Consumer<Message> passToRaft;
    private final MemoryQuota quota;
    private final Log log;
    private final Deque<Forwarded> queue = new ArrayDeque<>();
    private final AtomicLong droppedEntries = new AtomicLong();
    private int queuedEntries;
    private long queuedBytes;

    /** A copy of {@link #queuedBytes} for other threads. */
    private volatile long publishedBytes;

    /** The term in which the queue was last cleared of proposals for other terms. */
    private long checkedTerm;

    // The drops since the last warning.
    private long unreportedDrops;
    private String lastReason = "";
    private long warnedNanos;
    private boolean hasWarned;

    /**
     * Creates an empty queue.
     *
     * @param fitsIntoLog whether the log has room for a proposal; if it returns true, the proposal
     *     is passed to raft next
     * @param passToRaft passes a message to the node
     * @param quota further proposals are dropped while the waiting ones fill this quota
     * @param waitNanosMax how long a proposal may wait at a leader before it is dropped
     */
    public ForwardedProposals(
            RawNode node,
            Predicate<Message> fitsIntoLog,
            Consumer<Message> passToRaft,
            MemoryQuota quota,
            long waitNanosMax,
            Log log) {
        this.node = node;
        this.fitsIntoLog = fitsIntoLog;
        this.waitNanosMax = waitNanosMax;
        this.passToRaft = passToRaft;
        this.quota = quota.setUsageSource(() -> publishedBytes);
        this.log = log;
    }

    /** Queues a proposal, unless it is for another term or the queue is full. */
    public void add(Message proposal, long dataBytes, long receivedNanos) {
        if (isOfOtherTerm(proposal)) {
            return;
        }
        if (isFull()) {
            drop(proposal, "too many of them wait; give all members the same memory");
            return;
        }
        queue.add(new Forwarded(proposal, dataBytes, receivedNanos));
        queuedEntries += proposal.entries().size();
        queuedBytes += dataBytes;
        publishSize();
    }

    /**
     * Whether a proposal is bound to another term than the current one. Its sender then proposes it
     * again, so it must not enter the log, and does not count as dropped.
     */
    private boolean isOfOtherTerm(Message proposal) {
        return proposal.term() != 0 && proposal.term() != node.term();
    }

    private void discardProposalsOfOtherTerms() {
        for (int left = queue.size(); left > 0; left--) {
            if (isOfOtherTerm(queue.element().message())) {
                var _ = take();
            } else {
                queue.add(queue.remove());
            }
        }
    }

    /** Reports the queue's size to the quota, which other threads read. */
    private void publishSize() {
        publishedBytes = queuedBytes;
        quota.refresh();
    }

    private boolean isFull() {
        return queuedBytes >= quota.limitBytes();
    }

    public int queuedEntries() {
        return queuedEntries;
    }

    /** Whether enough data is waiting to fill a batch. */
    public boolean hasFullBatch() {
        return queuedBytes >= BATCH_BYTES;
    }

    /** How many entries were dropped so far. Any thread. */
    public long droppedEntries() {
        return droppedEntries.get();
    }

    /**
     * Passes as many proposals to raft as it can take now. Returns how many have left the queue,
     * including dropped ones.
     */
    public int step(long nowNanos) {
        if (queue.isEmpty()) {
            return 0;
        }
        boolean isLeader = node.isLeader();
        int before = queue.size();
        if (checkedTerm != node.term()) {
            checkedTerm = node.term();
            discardProposalsOfOtherTerms();
        }
        dropExpired(nowNanos, isLeader);
        if (node.takesProposals() && isLeader) {
            appendInBatches();
        } else if (node.takesProposals()) {
            // On a follower, raft forwards them to the leader.
            while (!queue.isEmpty()) {
                passToRaft.accept(take());
            }
        }
        publishSize();
        return before - queue.size();
    }

    /** Joins the proposals into batches, so that each follower gets few append messages. */
    private void appendInBatches() {
        while (!queue.isEmpty()) {
            long from = queue.element().message().from();
            long bytesBefore = queuedBytes;
            List<Entry> batch = new ArrayList<>();
            while (!queue.isEmpty()
                    && bytesBefore - queuedBytes < BATCH_BYTES
                    && fitsIntoLog.test(queue.element().message())) {
                batch.addAll(take().entries());
            }
            if (batch.isEmpty()) {
                return;
            }
            passToRaft.accept(Message.of(MessageType.PROP).from(from).entries(batch).build());
        }
    }

    private void dropExpired(long nowNanos, boolean isLeader) {
        long nanosMax = isLeader ? waitNanosMax : PASS_ON_NANOS_MAX;
        while (!queue.isEmpty() && nowNanos - queue.element().receivedNanos() >= nanosMax) {
            Message late = take();
            if (!isLeader && late.term() != 0) {
                // The proposal is bound to a term, so its sender proposes it again under the next
                // leader. It does not count as dropped.
                continue;
            }
            drop(
                    late,
                    isLeader
                            ? "they waited too long for the log; look for a slow disk or follower"
                            : "this member is not the leader");
        }
    }

    private Message take() {
        Forwarded first = queue.remove();
        queuedEntries -= first.message().entries().size();
        queuedBytes -= first.bytes();
        return first.message();
    }

    private void drop(Message proposal, String reason) {
        droppedEntries.addAndGet(proposal.entries().size());
        unreportedDrops += proposal.entries().size();
        lastReason = reason;
    }

    /** Logs the latest drops, at most once a second. */
    public void tick(long nowNanos) {
        if (unreportedDrops > 0 && (!hasWarned || nowNanos - warnedNanos >= WARNING_PAUSE_NANOS)) {
            log.warn(
                    "dropped writes that other members forwarded; their clients will time out",
                    "count",
                    unreportedDrops,
                    "reason",
                    lastReason);
            unreportedDrops = 0;
            warnedNanos = nowNanos;
            hasWarned = true;
        }
    }
}

package dev.plinth.server.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Role;
import dev.plinth.server.observe.Log;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The proposals of other members that wait to enter the log, in the order of their arrival. Like
 * this member's own, they wait while the {@link Backlog} is full or raft takes none.
 *
 * <p>raft does not repeat a proposal, and has no message to refuse one. So the client of a dropped
 * one learns nothing until its timeout. Each of them is counted and logged. Followers keep this
 * queue from filling up by their {@link ForwardingWindow}, but an etcd has none.
 *
 * <p>Only the raft loop uses this, except for {@link #dropped}.
 */
final class ForwardedProposals {
    /** So much of forwarded proposals is a full batch. */
    private static final long BATCH_BYTES = 1 << 20;

    /**
     * A member that does not lead passes on only recent proposals. They may wait again at the
     * leader, and their clients may have timed out and written something else by then.
     */
    private static final long PASS_ON_NANOS_MAX = 1_000_000_000L;

    private static final long WARNING_PAUSE_NANOS = 1_000_000_000L;

    private record Forwarded(Message message, long receivedNanos) {}

    private final RawNode node;
    private final Backlog backlog;
    private final BooleanSupplier isLogBehind;
    private final Consumer<Message> raft;
    private final long bytesMax;
    private final Log log;
    private final Deque<Forwarded> queue = new ArrayDeque<>();
    private final AtomicLong dropped = new AtomicLong();
    private int entries;
    private long bytes;

    // The drops since the last warning.
    private long unreported;
    private String lastReason = "";
    private long warnedNanos;
    private boolean hasWarned;

    /**
     * @param raft passes a message to the node
     * @param bytesMax further proposals are dropped while the waiting ones take this much
     */
    ForwardedProposals(
            RawNode node,
            Backlog backlog,
            BooleanSupplier isLogBehind,
            Consumer<Message> raft,
            long bytesMax,
            Log log) {
        this.node = node;
        this.backlog = backlog;
        this.isLogBehind = isLogBehind;
        this.raft = raft;
        this.bytesMax = bytesMax;
        this.log = log;
    }

    void add(Message proposal, long receivedNanos) {
        if (isFull()) {
            drop(proposal, "too many of them wait; give all members the same memory");
            return;
        }
        queue.add(new Forwarded(proposal, receivedNanos));
        entries += proposal.entries().size();
        bytes += Backlog.bytesOf(proposal.entries());
    }

    private boolean isFull() {
        return bytes >= bytesMax;
    }

    /** How many entries wait. Much data counts as a full batch. */
    int waiting() {
        return bytes < BATCH_BYTES ? entries : ProposalPacer.FULL_BATCH_ENTRIES;
    }

    /** How many entries were dropped so far. Any thread. */
    long dropped() {
        return dropped.get();
    }

    /** Passes as many proposals to raft as it can take now. Returns their number. */
    int step(long nowNanos) {
        if (queue.isEmpty()) {
            return 0;
        }
        boolean isLeader = node.basicStatus().softState().role() == Role.LEADER;
        int before = queue.size();
        dropLate(nowNanos, isLeader);
        if (node.takesProposals() && isLeader) {
            append();
        } else if (node.takesProposals()) {
            while (!queue.isEmpty()) {
                raft.accept(take());
            }
        }
        return before - queue.size();
    }

    /** Joins the proposals, so that each follower gets few appends. */
    private void append() {
        while (!queue.isEmpty() && !isLogBehind.getAsBoolean()) {
            long from = queue.element().message().from();
            long bytesBefore = bytes;
            List<Entry> batch = new ArrayList<>();
            while (!queue.isEmpty()
                    && bytesBefore - bytes < BATCH_BYTES
                    && backlog.admitsProposal(queue.element().message())) {
                batch.addAll(take().entries());
            }
            if (batch.isEmpty()) {
                return;
            }
            raft.accept(Message.of(MessageType.PROP).from(from).entries(batch).build());
        }
    }

    private void dropLate(long nowNanos, boolean isLeader) {
        long nanosMax = isLeader ? MessageReceiver.PROPOSAL_WAIT_NANOS_MAX : PASS_ON_NANOS_MAX;
        while (!queue.isEmpty() && nowNanos - queue.element().receivedNanos() >= nanosMax) {
            drop(
                    take(),
                    isLeader
                            ? "they waited too long for the log; look for a slow disk or follower"
                            : "this member is not the leader");
        }
    }

    private Message take() {
        Message first = queue.remove().message();
        entries -= first.entries().size();
        bytes -= Backlog.bytesOf(first.entries());
        return first;
    }

    private void drop(Message proposal, String reason) {
        dropped.addAndGet(proposal.entries().size());
        unreported += proposal.entries().size();
        lastReason = reason;
    }

    /** Logs the latest drops, at most once a second. */
    void tick(long nowNanos) {
        if (unreported > 0 && (!hasWarned || nowNanos - warnedNanos >= WARNING_PAUSE_NANOS)) {
            log.warn(
                    "dropped writes that other members forwarded; their clients will time out",
                    "count",
                    unreported,
                    "reason",
                    lastReason);
            unreported = 0;
            warnedNanos = nowNanos;
            hasWarned = true;
        }
    }
}

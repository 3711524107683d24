package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.NodeOutput;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.leadership.LateHeartbeats;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.timeline.SpanRing;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Distributes raft's messages. The {@link WalWriter} gets what must be stored, and the {@link
 * ApplyLoop} what must be applied. Messages to peers are sent immediately; raft itself holds back
 * those that must wait until something is stored. Only for the raft loop.
 */
final class RaftOutput {
    private final NodeOutput node;
    private final RaftInbox inbox;
    private final WalWriter wal;
    private final ApplyBacklog backlog;
    private final ApplyLoop apply;
    private final StatusPublisher publisher;
    private final LateHeartbeats heartbeats;
    private final Quiescence quiescence;

    /** Records when raft learned of stored entries, so that slow calls can be explained. */
    private final SpanRing stored;

    private final Clock clock;
    private final DeferrableAppends deferrable = new DeferrableAppends();
    private final List<Message> outgoing = new ArrayList<>();
    private PeerTransport transport = PeerTransport.NONE;

    /** Whether the log writer has got work for which no turn has been arranged yet. */
    private boolean hasAppended;

    /** Whether the log writer was given work that can wait until the next tick. */
    private boolean hasDeferred;

    /** How many entries the apply loop has got for which no turn has been arranged yet. */
    private int applying;

    RaftOutput(
            NodeOutput node,
            RaftInbox inbox,
            WalWriter wal,
            ApplyBacklog backlog,
            ApplyLoop apply,
            StatusPublisher publisher,
            LateHeartbeats heartbeats,
            Quiescence quiescence,
            SpanRing stored,
            Clock clock) {
        this.node = node;
        this.inbox = inbox;
        this.wal = wal;
        this.backlog = backlog;
        this.apply = apply;
        this.publisher = publisher;
        this.heartbeats = heartbeats;
        this.quiescence = quiescence;
        this.stored = stored;
        this.clock = clock;
    }

    void connect(PeerTransport peers) {
        transport = peers;
        quiescence.connect(peers);
    }

    /**
     * Passes on the append that was just taken from raft, and then raft's new commit index,
     * committed entries and messages to peers.
     */
    void distribute(@Nullable Message append) {
        if (append != null) {
            wal.append(append);
            backlog.appended(append);
            handedToLog(deferrable.isUrgent(append));
        }
        HardState commit = node.takeCommit();
        if (commit != null) {
            wal.commit(commit);
            deferrable.committed(commit.commit());
            handedToLog(/* isUrgent= */ false);
        }
        List<Entry> committed = node.takeCommitted();
        if (!committed.isEmpty()) {
            apply.apply(committed);
            applying += committed.size();
        }
        node.takeMessages(outgoing);
        send();
    }

    /**
     * Notes that the log writer has new work, and whether its turn can wait until the next tick.
     */
    private void handedToLog(boolean isUrgent) {
        hasAppended |= isUrgent || !inbox.policy().collectsWork;
        hasDeferred = !hasAppended;
    }

    /** Tells raft that an append is durable, and sends the responses that have waited for it. */
    void stored(Message append) {
        if (!append.entries().isEmpty()) {
            stored.mark(append.entries().getLast().index(), clock.monotonicNanos());
        }
        node.stored(append, outgoing);
        send();
    }

    private void send() {
        for (int i = 0; i < outgoing.size(); i++) {
            Message message = outgoing.get(i);
            switch (message.type()) {
                case HEARTBEAT -> heartbeats.sent(message.to(), clock.monotonicNanos());
                // Do this now, so that the log keeps the entries that follow the snapshot.
                case SNAP -> publisher.publishProgress();
                // Members that have given up their leader early consider only marked requests.
                case PRE_VOTE, VOTE -> outgoing.set(i, FastFailover.marked(message));
                default -> {}
            }
        }
        if (!outgoing.isEmpty()) {
            quiescence.sending(outgoing);
            transport.send(outgoing);
            outgoing.clear();
        }
    }

    /** Arranges turns of the log writer and the apply loop, if they were given work. */
    void startWorkers(TurnPolicy policy) {
        if (hasAppended) {
            hasAppended = false;
            policy.appended(wal.waker());
        }
        if (applying > 0) {
            policy.committed(apply.waker(), applying);
            applying = 0;
        }
    }

    /** Wakes the log writer for the work that could wait until now. */
    void tick() {
        if (hasDeferred) {
            hasDeferred = false;
            wal.waker().wake();
        }
    }

    /**
     * Keeps the next heartbeats from being reported as late, when they are delayed on purpose by
     * {@code nanos}.
     */
    void heartbeatsDelayed(long nanos) {
        heartbeats.allow(nanos);
    }

    /**
     * Keeps the next heartbeats from being reported as late. Call this if the gap before them is
     * not due to a slow machine, as after a change of leader.
     */
    void forgetHeartbeats() {
        heartbeats.reset();
    }
}

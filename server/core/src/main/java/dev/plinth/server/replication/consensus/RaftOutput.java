package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.NodeOutput;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.leadership.LateHeartbeats;
import dev.plinth.server.replication.member.PeerPrograms;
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
 *
 * <p>The log writer and the apply loop work in <em>turns</em>. This class first queues their work,
 * and {@link #scheduleWorkerTurns} then has them run.
 */
final class RaftOutput {
    private final NodeOutput node;
    private final RaftInbox inbox;
    private final WalWriter wal;
    private final ApplyBacklog backlog;
    private final ApplyLoop applyLoop;
    private final StatusPublisher publisher;
    private final LateHeartbeats lateHeartbeats;
    private final Quiescence quiescence;

    /** Records when raft learned of stored entries, so that slow calls can be explained. */
    private final SpanRing storedTimes;

    private final Clock clock;
    private final DeferrableAppends deferrable = new DeferrableAppends();
    private final List<Message> outgoing = new ArrayList<>();
    private PeerTransport transport = PeerTransport.NONE;
    private PeerPrograms programs = transport.programs();

    /** Whether the log writer has new work, but its turn is not scheduled yet. */
    private boolean walNeedsTurn;

    /** Whether the log writer was given work that can wait until the next tick. */
    private boolean walHasDeferredWork;

    /** How many entries were queued for the apply loop since its last turn was scheduled. */
    private int entriesToApply;

    RaftOutput(
            NodeOutput node,
            RaftInbox inbox,
            WalWriter wal,
            ApplyBacklog backlog,
            ApplyLoop applyLoop,
            StatusPublisher publisher,
            LateHeartbeats lateHeartbeats,
            Quiescence quiescence,
            SpanRing storedTimes,
            Clock clock) {
        this.node = node;
        this.inbox = inbox;
        this.wal = wal;
        this.backlog = backlog;
        this.applyLoop = applyLoop;
        this.publisher = publisher;
        this.lateHeartbeats = lateHeartbeats;
        this.quiescence = quiescence;
        this.storedTimes = storedTimes;
        this.clock = clock;
    }

    void connect(PeerTransport peers) {
        transport = peers;
        programs = peers.programs();
        quiescence.setTransport(peers);
    }

    /**
     * Passes on the append that was just taken from raft, and then raft's new commit index,
     * committed entries and messages to peers.
     */
    void distribute(@Nullable Message append) {
        if (append != null) {
            wal.append(append);
            backlog.onStorageAppend(append);
            noteWalWork(deferrable.recordAndCheckUrgent(append));
        }
        HardState commit = node.takeCommit();
        if (commit != null) {
            wal.enqueueCommit(commit);
            deferrable.recordCommit(commit.commit());
            noteWalWork(/* isUrgent= */ false);
        }
        List<Entry> committed = node.takeCommitted();
        if (!committed.isEmpty()) {
            applyLoop.enqueue(committed);
            entriesToApply += committed.size();
        }
        node.takeMessages(outgoing);
        send();
    }

    /**
     * Notes that the log writer has new work, and whether its turn can wait until the next tick.
     */
    private void noteWalWork(boolean isUrgent) {
        walNeedsTurn |= isUrgent || !inbox.policy().delaysForBatching;
        walHasDeferredWork = !walNeedsTurn;
    }

    /** Tells raft that an append is durable, and sends the responses that have waited for it. */
    void onStored(Message append) {
        if (!append.entries().isEmpty()) {
            storedTimes.mark(append.entries().getLast().index(), clock.monotonicNanos());
        }
        node.stored(append, outgoing);
        send();
    }

    private void send() {
        for (int i = outgoing.size() - 1; i >= 0; i--) {
            Message message = outgoing.get(i);
            switch (message.type()) {
                case APP, PRE_VOTE_RESP, VOTE_RESP -> {
                    // Raft repeats what is lost. A member that may get no entries must not lead
                    // either, because it would then never get a snapshot.
                    if (programs.withholdsEntriesFrom(message.to())) {
                        outgoing.remove(i);
                    }
                }
                case HEARTBEAT -> lateHeartbeats.recordSent(message.to(), clock.monotonicNanos());
                // Do this now, so that the log keeps the entries that follow the snapshot.
                case SNAP -> publisher.publishProgress();
                // A member that has given up its leader before the election timeout considers only
                // vote requests with this mark.
                case PRE_VOTE, VOTE -> outgoing.set(i, FastFailover.withPlinthMark(message));
                default -> {}
            }
        }
        if (!outgoing.isEmpty()) {
            quiescence.stampOutgoing(outgoing);
            transport.send(outgoing);
            outgoing.clear();
        }
    }

    /** Schedules turns of the log writer and the apply loop, if they were given work. */
    void scheduleWorkerTurns(TurnPolicy policy) {
        if (walNeedsTurn) {
            walNeedsTurn = false;
            policy.appended(wal.waker());
        }
        if (entriesToApply > 0) {
            policy.committed(applyLoop.waker(), entriesToApply);
            entriesToApply = 0;
        }
    }

    /** Wakes the log writer for the work that could wait until now. */
    void tick() {
        if (walHasDeferredWork) {
            walHasDeferredWork = false;
            wal.waker().wake();
        }
    }

    /**
     * Keeps the next heartbeats from being reported as late, when they are delayed on purpose by
     * {@code nanos}.
     */
    void heartbeatsDelayed(long nanos) {
        lateHeartbeats.allowDelay(nanos);
    }

    /**
     * Keeps the next heartbeats from being reported as late. Call this if the gap before them is
     * not due to a slow machine, as after a change of leader.
     */
    void resetHeartbeatTiming() {
        lateHeartbeats.reset();
    }
}

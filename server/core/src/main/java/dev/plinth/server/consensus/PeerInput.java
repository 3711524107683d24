package dev.plinth.server.consensus;

import dev.plinth.raft.Message;
import dev.plinth.raft.RawNode;
import dev.plinth.walio.io.Clock;
import java.util.List;

/** Passes the other members' messages, and the transport's reports about them, to raft. */
final class PeerInput implements MessageReceiver {
    private final RaftInbox inbox;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final Backlog backlog;
    private final EndedLeader endedLeader;
    private final Departure departure;
    private final Clock clock;
    private final SnapshotDeliveries deliveries = new SnapshotDeliveries();

    PeerInput(
            RaftInbox inbox,
            StatusPublisher publisher,
            WalWriter wal,
            Backlog backlog,
            EndedLeader endedLeader,
            Departure departure,
            Clock clock) {
        this.inbox = inbox;
        this.publisher = publisher;
        this.wal = wal;
        this.backlog = backlog;
        this.endedLeader = endedLeader;
        this.departure = departure;
        this.clock = clock;
    }

    @Override
    public boolean receive(List<Message> messages, Runnable taken) {
        long receivedNanos = clock.monotonicNanos();
        return inbox.offerFromPeer(_ -> {
            for (int i = 0; i < messages.size(); i++) {
                if (isAccepted(messages.get(i), receivedNanos)) {
                    inbox.step(messages.get(i));
                }
            }
            taken.run();
        });
    }

    /** A message that is not accepted is lost, as on a broken connection. */
    private boolean isAccepted(Message message, long receivedNanos) {
        return switch (message.type()) {
            case PROP ->
                    clock.monotonicNanos() - receivedNanos < PROPOSAL_WAIT_NANOS_MAX
                            && !wal.isBehind()
                            && backlog.admitsProposal(message);
            // Even an empty append needs a response from the log writer. raft repeats appends.
            case APP -> !wal.isBehind() && backlog.admitsAppend(message);
            case PRE_VOTE, VOTE -> endedLeader.mayConsider(message);
            default -> true;
        };
    }

    @Override
    public void unreachable(long memberId) {
        inbox.hint(node -> node.reportUnreachable(memberId));
    }

    @Override
    public void ended(long memberId) {
        inbox.hint(node -> endedLeader.ended(node, memberId, publisher.members()));
    }

    @Override
    public void removed(long peerId) {
        inbox.hint(_ -> departure.told(!publisher.members().learners().contains(peerId)));
    }

    @Override
    public void connected(long memberId) {
        inbox.hint(node -> deliveries.reconnected(node, memberId));
    }

    @Override
    public void snapshotSent(long memberId, boolean isDelivered) {
        inbox.add(node -> {
            if (isDelivered) {
                deliveries.delivered(memberId, clock.monotonicNanos());
            } else {
                deliveries.failed(node, memberId);
            }
        });
    }

    /** Whether the leader was given up before the election timeout. Only for the raft loop. */
    boolean isLeaderLostEarly() {
        return endedLeader.isEarly();
    }

    /** Returns whether this member should campaign now. Only for the raft loop. */
    boolean tick(RawNode node, long nowNanos) {
        deliveries.tick(node, publisher.progress(), nowNanos);
        departure.tick(nowNanos);
        return endedLeader.tick(node);
    }
}

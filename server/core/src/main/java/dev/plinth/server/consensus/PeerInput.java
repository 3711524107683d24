package dev.plinth.server.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RawNode;
import dev.plinth.walio.io.Clock;

import java.util.ArrayList;
import java.util.List;

/**
 * Passes the other members' messages, and the transport's reports about them, to raft. On a leader,
 * forwarded proposals wait for the next batch like its own. Clients that use all members would
 * otherwise bypass the {@link ProposalPacer} with most of their writes.
 */
final class PeerInput implements MessageReceiver {
    /** So much of forwarded proposals is a full batch. */
    private static final long BATCH_BYTES = 1 << 20;

    private record Forwarded(Message message, long receivedNanos) {}

    private final RaftInbox inbox;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final Backlog backlog;
    private final EndedLeader endedLeader;
    private final Departure departure;
    private final Clock clock;
    private final SnapshotDeliveries deliveries = new SnapshotDeliveries();

    // Only for the raft loop.
    private final List<Forwarded> forwarded = new ArrayList<>();
    private int forwardedEntries;
    private long forwardedBytes;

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
                Message message = messages.get(i);
                endedLeader.heard(message);
                if (message.type() == MessageType.PROP && publisher.status().isLeader()) {
                    forwarded.add(new Forwarded(message, receivedNanos));
                    forwardedEntries += message.entries().size();
                    forwardedBytes += Backlog.bytesOf(message.entries());
                } else if (isAccepted(message, receivedNanos)) {
                    inbox.step(message);
                }
            }
            taken.run();
        });
    }

    /**
     * How many forwarded entries wait. Much data counts as a full batch. Only for the raft loop.
     */
    int waitingProposals() {
        return forwardedBytes < BATCH_BYTES ? forwardedEntries : ProposalPacer.FULL_BATCH_ENTRIES;
    }

    /**
     * Passes the forwarded proposals to raft, joined so that each follower gets few appends.
     * Returns their number. Only for the raft loop.
     */
    int stepProposals() {
        int taken = forwarded.size();
        for (int next = 0; next < taken; ) {
            long from = forwarded.get(next).message().from();
            List<Entry> entries = new ArrayList<>();
            for (long bytes = 0; next < taken && bytes < BATCH_BYTES; next++) {
                Forwarded one = forwarded.get(next);
                if (isAccepted(one.message(), one.receivedNanos())) {
                    entries.addAll(one.message().entries());
                    bytes += Backlog.bytesOf(one.message().entries());
                }
            }
            if (!entries.isEmpty()) {
                inbox.step(Message.of(MessageType.PROP).from(from).entries(entries).build());
            }
        }
        forwarded.clear();
        forwardedEntries = 0;
        forwardedBytes = 0;
        return taken;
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
        endedLeader.forgetIfSilent(node, publisher.members());
        return endedLeader.tick(node);
    }
}

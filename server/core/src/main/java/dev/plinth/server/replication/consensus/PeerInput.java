package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RawNode;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.replication.proposals.ForwardedProposals;
import dev.plinth.server.replication.proposals.ProposalPacer;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Passes the other members' messages, and the transport's reports about them, to raft. On a leader,
 * forwarded proposals wait for the next batch like the leader's own proposals. Clients that use all
 * members would otherwise bypass the {@link ProposalPacer} with most of their writes.
 */
final class PeerInput implements MessageReceiver {
    private final RaftInbox inbox;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final ApplyBacklog backlog;
    private final FastFailover failover;
    private final RemovalShutdown removalShutdown;
    private final Quiescence quiescence;
    private final LongPredicate isInContact;
    private final Clock clock;
    private final SnapshotDeliveries deliveries = new SnapshotDeliveries();
    private final ForwardedProposals forwarded;

    /** A finished arrival, which the next {@link #receive} reuses to save an allocation. */
    private final AtomicReference<@Nullable Arrival> spare = new AtomicReference<>();

    PeerInput(
            RaftInbox inbox,
            StatusPublisher publisher,
            WalWriter wal,
            ApplyBacklog backlog,
            ForwardedProposals forwarded,
            FastFailover failover,
            RemovalShutdown removalShutdown,
            Quiescence quiescence,
            Clock clock) {
        this.inbox = inbox;
        this.publisher = publisher;
        this.wal = wal;
        this.backlog = backlog;
        this.forwarded = forwarded;
        this.failover = failover;
        this.removalShutdown = removalShutdown;
        this.quiescence = quiescence;
        this.isInContact = quiescence::isInContact;
        this.clock = clock;
    }

    @Override
    public boolean receive(List<Message> messages, Runnable taken) {
        Arrival unused = spare.getAndSet(null);
        Arrival arrival = unused == null ? new Arrival() : unused;
        arrival.messages = messages;
        arrival.taken = taken;
        arrival.contactEpoch = quiescence.contactEpoch();
        arrival.receivedNanos = clock.monotonicNanos();
        return inbox.offerFromPeer(arrival);
    }

    /** The messages of one read from a socket. */
    private final class Arrival implements RaftInbox.Command {
        List<Message> messages = List.of();
        Runnable taken = () -> {};
        long receivedNanos;
        long contactEpoch;

        @Override
        public void run(RawNode node) {
            for (int i = 0; i < messages.size(); i++) {
                Message message = messages.get(i);
                failover.heard(message);
                if (message.type() == MessageType.PROP) {
                    forwarded.add(message, ApplyBacklog.bytesOf(message.entries()), receivedNanos);
                } else if (isAccepted(node, message)) {
                    inbox.step(message);
                }
                quiescence.received(message, contactEpoch);
            }
            taken.run();
            messages = List.of();
            spare.set(this);
        }
    }

    /**
     * How many forwarded entries wait, or the number of entries in a full batch if their bytes fill
     * one. Only for the raft loop.
     */
    int waitingProposals() {
        return forwarded.hasFullBatch() ? ProposalPacer.FULL_BATCH_ENTRIES : forwarded.entries();
    }

    /** Passes forwarded proposals to raft. Returns their number. Only for the raft loop. */
    int stepProposals() {
        return forwarded.step(clock.monotonicNanos());
    }

    /**
     * Whether raft may see a message. A message that is not accepted is lost, as on a broken
     * connection.
     */
    private boolean isAccepted(RawNode node, Message message) {
        return switch (message.type()) {
            // Even an empty append is work for the log writer. Dropping one is safe, because raft
            // repeats appends.
            case APP -> !wal.isBehind() && backlog.admitsAppend(message);
            // Both tests return true if raft may see the request. They filter votes during an
            // election that has begun before the timeout.
            case PRE_VOTE, VOTE ->
                    failover.mayConsider(message) && failover.givesWay(node, message);
            // A "call" is a response that only wakes this member of an idle group.
            case HEARTBEAT_RESP -> !quiescence.isCall(message);
            default -> true;
        };
    }

    @Override
    public void unreachable(long memberId) {
        inbox.hint(node -> node.reportUnreachable(memberId));
    }

    @Override
    public void ended(long memberId) {
        inbox.hint(node ->
                failover.ended(
                        node, memberId, publisher.members(), isInContact, quiescence::isCold));
    }

    @Override
    public void removed(long peerId) {
        inbox.hint(_ ->
                removalShutdown.told(
                        /* isByVoter= */ !publisher.members().learners().contains(peerId)));
    }

    @Override
    public void connected(long memberId) {
        inbox.hint(node -> deliveries.reconnected(node, memberId));
    }

    @Override
    public void contactChanged() {
        quiescence.contactChanged();
        inbox.wake();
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

    /**
     * Says that this raft group is one of many in the process. Each group then campaigns in its own
     * order of members, which spreads the new leaders.
     */
    void amongMany(long groupId) {
        failover.amongMany(groupId);
    }

    /** Lets this member campaign without waiting for the first election timeout. */
    void campaignAtStart() {
        inbox.add(_ -> failover.campaignAtStart());
    }

    /** Whether a campaign is planned before the election timeout. Only for the raft loop. */
    boolean plansCampaign() {
        return failover.plansCampaign();
    }

    /** Whether the leader was given up before the election timeout. Only for the raft loop. */
    boolean isLeaderLostEarly() {
        return failover.isEarly();
    }

    /**
     * Does the periodic work, and returns whether this member should campaign now. Only for the
     * raft loop.
     */
    boolean tick(RawNode node, long nowNanos) {
        deliveries.tick(node, publisher.progress(), nowNanos);
        removalShutdown.tick(nowNanos);
        failover.forgetIfSilent(node, publisher.members());
        forwarded.tick(nowNanos);
        failover.planFirstCampaign(node, publisher.members(), isInContact);
        return failover.tick(node);
    }
}

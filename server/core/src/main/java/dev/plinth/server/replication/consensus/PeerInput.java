package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RawNode;
import dev.plinth.server.replication.leadership.FastFailover;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import dev.plinth.server.replication.proposals.ForwardedProposals;
import dev.plinth.server.replication.proposals.ProposalPacer;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Passes the other members' messages, and the transport's reports about them, to raft. On a leader,
 * forwarded proposals wait for the next batch like the leader's own proposals. Clients that use all
 * members would otherwise bypass the {@link ProposalPacer} with most of their writes.
 *
 * <p>This class also tells the raft loop when to campaign before the election timeout, which {@link
 * FastFailover} decides.
 */
final class PeerInput implements MessageReceiver {
    private final RaftInbox inbox;
    private final StatusPublisher publisher;
    private final WalWriter wal;
    private final ApplyBacklog backlog;
    private final DiskMonitor disk;
    private final FastFailover failover;
    private final RemovalShutdown removalShutdown;
    private final Quiescence quiescence;
    private final LongPredicate isInContact;
    private final Clock clock;
    private final SnapshotDeliveries deliveries = new SnapshotDeliveries();
    private final ForwardedProposals forwarded;

    /** A processed batch, which the next {@link #receive} reuses to save an allocation. */
    private final AtomicReference<@Nullable MessageBatch> reusableBatch = new AtomicReference<>();

    PeerInput(
            RaftInbox inbox,
            StatusPublisher publisher,
            WalWriter wal,
            ApplyBacklog backlog,
            DiskMonitor disk,
            ForwardedProposals forwarded,
            FastFailover failover,
            RemovalShutdown removalShutdown,
            Quiescence quiescence,
            Clock clock) {
        this.inbox = inbox;
        this.publisher = publisher;
        this.wal = wal;
        this.backlog = backlog;
        this.disk = disk;
        this.forwarded = forwarded;
        this.failover = failover;
        this.removalShutdown = removalShutdown;
        this.quiescence = quiescence;
        this.isInContact = quiescence::isInContact;
        this.clock = clock;
    }

    @Override
    public boolean receive(List<Message> messages, Runnable onDequeued) {
        MessageBatch unused = reusableBatch.getAndSet(null);
        MessageBatch batch = unused == null ? new MessageBatch() : unused;
        batch.messages = messages;
        batch.onDequeued = onDequeued;
        batch.contactEpoch = quiescence.contactEpoch();
        batch.receivedNanos = clock.monotonicNanos();
        return inbox.offerFromPeer(batch);
    }

    /** The messages of one read from a socket. */
    private final class MessageBatch implements RaftInbox.Command {
        List<Message> messages = List.of();
        Runnable onDequeued = () -> {};
        long receivedNanos;

        /** How often the connections to peers had changed when the messages arrived. */
        long contactEpoch;

        @Override
        public void run(RawNode node) {
            for (int i = 0; i < messages.size(); i++) {
                Message message = messages.get(i);
                failover.onMessage(message);
                if (message.type() == MessageType.APP) {
                    disk.appendArrived(message.commit());
                } else if (message.type() == MessageType.HEARTBEAT) {
                    disk.heartbeatArrived();
                }
                if (message.type() == MessageType.PROP) {
                    queueProposal(message, receivedNanos);
                } else if (isAccepted(node, message)) {
                    inbox.step(message);
                }
                quiescence.received(message, contactEpoch);
            }
            onDequeued.run();
            messages = List.of();
            reusableBatch.set(this);
        }
    }

    /**
     * Queues a forwarded proposal, but not a learner's own alarm NOSPACE, which would stop the
     * voters. etcd and Plinth up to 0.5.0 propose it. It must stay out of the log, because all
     * members obey it from there.
     */
    private void queueProposal(Message proposal, long receivedNanos) {
        List<Entry> entries = proposal.entries();
        Message accepted = proposal;
        List<Long> learners = publisher.members().learners();
        if (!learners.isEmpty() && learners.contains(proposal.from())) {
            entries = new ArrayList<>(entries);
            if (entries.removeIf(entry -> AlarmStore.raisesNoSpace(entry, proposal.from()))) {
                if (entries.isEmpty()) {
                    return;
                }
                accepted = proposal.toBuilder().entries(entries).build();
            }
        }
        forwarded.add(accepted, ApplyBacklog.bytesOf(entries), receivedNanos);
    }

    /**
     * How many forwarded entries wait. If their bytes already fill a batch, this returns the entry
     * count of a full batch instead. Only for the raft loop.
     */
    int waitingProposals() {
        return forwarded.hasFullBatch()
                ? ProposalPacer.FULL_BATCH_ENTRIES
                : forwarded.queuedEntries();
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
            case APP -> !wal.isBehind() && backlog.tryAdmitAppend(message);
            // The fast failover begins an election before the timeout, and filters the requests for
            // votes in it.
            case PRE_VOTE, VOTE ->
                    failover.mayConsider(message) && failover.admitRivalRequest(node, message);
            // A peer wakes a quiescent (idle) group with a special heartbeat response, which is not
            // meant for raft.
            case HEARTBEAT_RESP -> !quiescence.isWakeUp(message);
            default -> true;
        };
    }

    @Override
    public void unreachable(long memberId) {
        inbox.addIfRoom(node -> node.reportUnreachable(memberId));
    }

    @Override
    public void processEnded(long memberId) {
        inbox.addIfRoom(node ->
                failover.onProcessEnded(
                        node, memberId, publisher.members(), isInContact, quiescence::isCold));
    }

    @Override
    public void removalReportedBy(long peerId) {
        inbox.addIfRoom(_ ->
                removalShutdown.onRemovalReported(
                        /* isByVoter= */ !publisher.members().learners().contains(peerId)));
    }

    @Override
    public void connected(long memberId) {
        inbox.addIfRoom(node -> deliveries.reconnected(node, memberId));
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
     * Varies the order in which members campaign by the ID of the raft group. With many groups in
     * the process, that spreads their new leaders over the members.
     */
    void varyCampaignOrderBy(long groupId) {
        failover.varyCampaignOrderBy(groupId);
    }

    /** Lets this member campaign without waiting for the first election timeout. */
    void campaignAtStart() {
        inbox.add(_ -> failover.campaignAtStart());
    }

    /** Whether a campaign is planned before the election timeout. Only for the raft loop. */
    boolean plansCampaign() {
        return failover.plansCampaign();
    }

    /**
     * Whether this member has declared its leader lost before the election timeout. Only for the
     * raft loop.
     */
    boolean isLeaderLostEarly() {
        return failover.hasLostLeaderEarly();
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

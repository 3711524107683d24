package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.MessageFilter;
import dev.plinth.server.replication.peer.MessageQueue;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.origin.Origin;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The raft transport of one replica of a keyspace. It sends messages to the keyspace's other
 * replicas over the {@link Links}, the connections between members that all keyspaces share. It has
 * a {@link Contact} for each replica that it can reach. Any thread may use it.
 */
public final class LinkedReplica implements PeerTransport, AutoCloseable {
    /** Sends snapshots, which do not travel on links. */
    public interface Snapshots {
        /**
         * Starts a transfer to the replica on a member, and reports its end to {@link
         * MessageReceiver#snapshotSent}. Returns false if it cannot start.
         */
        boolean offer(Message message, long memberId);

        /** Reports that a replica is in contact again, possibly after a restart. */
        default void reconnected(long replicaId) {}
    }

    private final Links links;
    private final long clusterId;
    private final long id;
    private final int runNumber;
    private final MessageReceiver receiver;
    private final MessageFilter filter;
    private final Snapshots snapshots;
    private final LinkBufferLimit.Share receiveBufferShare;

    /** An array, because there are few contacts, and a map would box the ID for each message. */
    private volatile Contact[] contacts = {};

    private volatile Supplier<Origin> origin = () -> Origin.NONE;

    // Guarded by this. Raft does not repeat proposals, so they wait here while a link is reopened.
    private @Nullable MessageQueue heldProposals;
    private long heldForReplicaId;
    private boolean isAwaited;
    private boolean isStarted;
    private boolean isClosed;

    LinkedReplica(
            Links links,
            long clusterId,
            long id,
            MessageReceiver receiver,
            Snapshots snapshots,
            Log log) {
        this.links = links;
        this.clusterId = clusterId;
        this.id = id;
        this.runNumber = links.newRunNumber();
        this.receiver = receiver;
        this.filter = new MessageFilter(id, log);
        this.snapshots = snapshots;
        this.receiveBufferShare = links.receiveBufferLimit().new Share();
    }

    long clusterId() {
        return clusterId;
    }

    long id() {
        return id;
    }

    /** The number that identifies this start of the replica. */
    int runNumber() {
        return runNumber;
    }

    MessageReceiver receiver() {
        return receiver;
    }

    /** Counts the received bytes that this replica's raft loop has not taken yet. */
    LinkBufferLimit.Share receiveBufferShare() {
        return receiveBufferShare;
    }

    /** The filter for incoming messages, which knows the replicas that the group has removed. */
    public MessageFilter filter() {
        return filter;
    }

    /** Makes this replica name its origin to the others, and ignore those with another one. */
    public void compareOriginsWith(Supplier<Origin> local) {
        origin = local;
        filter.compareOriginsWith(local);
    }

    Origin origin() {
        return origin.get();
    }

    /** The origin that another replica has named; unknown without a contact. */
    public Origin originOf(long replicaId) {
        Contact contact = contact(replicaId);
        return contact == null ? Origin.NONE : contact.remoteOrigin();
    }

    /** Whether another replica is known to have another log than this one. */
    public boolean hasOtherOrigin(long replicaId) {
        return origin().conflictsWith(originOf(replicaId));
    }

    private @Nullable Contact contact(long replicaId) {
        for (Contact contact : contacts) {
            if (contact.remoteId() == replicaId) {
                return contact;
            }
        }
        return null;
    }

    @Override
    public void send(List<Message> messages) {
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            long to = message.to();
            Contact contact = contact(to);
            if (message.type() == MessageType.SNAP) {
                if (contact == null || !snapshots.offer(message, contact.memberId())) {
                    receiver.unreachable(to);
                    receiver.snapshotSent(to, false);
                }
            } else if (contact == null || !contact.offer(message)) {
                handleUnsent(message);
            }
        }
    }

    private void handleUnsent(Message message) {
        switch (message.type()) {
            case APP -> receiver.unreachable(message.to());
            case PROP -> holdProposal(message);
            default -> {}
        }
    }

    private synchronized void holdProposal(Message proposal) {
        Contact gainedMeanwhile = contact(proposal.to());
        if (gainedMeanwhile != null && gainedMeanwhile.offer(proposal)) {
            return;
        }
        MessageQueue queue = heldProposals;
        if (queue == null || heldForReplicaId != proposal.to()) {
            queue = new MessageQueue(links.clock());
            heldProposals = queue;
            heldForReplicaId = proposal.to();
        }
        var _ = queue.offer(proposal);
    }

    private synchronized @Nullable MessageQueue takeHeld(long replicaId) {
        MessageQueue queue = heldForReplicaId == replicaId ? heldProposals : null;
        if (queue != null) {
            heldProposals = null;
        }
        return queue;
    }

    /**
     * Notes the group's removed replicas. The first call also announces this replica to the other
     * members, because its loops run by then.
     */
    @Override
    public synchronized void setMembers(ClusterView view) {
        filter.setRemoved(Set.copyOf(view.removedIds()));
        for (Contact contact : contacts) {
            tellIfRemoved(contact);
        }
        if (!isStarted && !isClosed) {
            isStarted = true;
            links.execute(() -> links.replicaStarted(this));
        }
    }

    /**
     * Sets whether a client waits for this keyspace. While one does, members that have not started
     * their replica are asked to do so.
     */
    public synchronized void setAwaited(boolean isAwaitedNow) {
        if (isAwaitedNow && !isAwaited) {
            links.execute(() -> links.requestRemoteStarts(this));
        }
        isAwaited = isAwaitedNow;
    }

    synchronized boolean isAwaited() {
        return isAwaited;
    }

    private void tellIfRemoved(Contact contact) {
        if (filter.isRemoved(contact.remoteId())) {
            contact.tellRemoved();
        }
    }

    @Override
    public OptionalLong connectedSinceNanos(long replicaId) {
        Contact contact = contact(replicaId);
        return contact == null || filter.isRemoved(replicaId) || hasOtherOrigin(replicaId)
                ? OptionalLong.empty()
                : OptionalLong.of(contact.sinceNanos());
    }

    /** Whether the process of a replica's member is still warming up. */
    @Override
    public boolean isCold(long replicaId) {
        Contact contact = contact(replicaId);
        return replicaId == id
                ? links.isSelfCold()
                : contact != null && links.isCold(contact.memberId());
    }

    @Override
    public Set<Long> removedIds() {
        return filter.removed();
    }

    /** Adds a contact that has become ready, and sends it the proposals that have waited for it. */
    void addContact(Contact contact) {
        synchronized (this) {
            MessageQueue queue = takeHeld(contact.remoteId());
            if (queue != null) {
                for (Message next = queue.poll(); next != null; next = queue.poll()) {
                    var _ = contact.offer(next);
                }
            }
            Contact[] more = Arrays.copyOf(contacts, contacts.length + 1);
            more[more.length - 1] = contact;
            contacts = more;
            tellIfRemoved(contact);
        }
        snapshots.reconnected(contact.remoteId());
        receiver.connected(contact.remoteId());
        receiver.contactChanged();
    }

    void removeContact(Contact contact) {
        synchronized (this) {
            contacts =
                    Arrays.stream(contacts)
                            .filter(each -> !each.equals(contact))
                            .toArray(Contact[]::new);
        }
        receiver.unreachable(contact.remoteId());
        receiver.contactChanged();
    }

    /**
     * Reports that another replica has stopped, and drops the proposals that have waited for it.
     */
    void remoteReplicaStopped(long replicaId) {
        var _ = takeHeld(replicaId);
        receiver.processEnded(replicaId);
    }

    /** Tells the others that this replica has stopped. */
    @Override
    public synchronized void close() {
        if (isStarted && !isClosed) {
            links.execute(() -> links.replicaStopped(this));
        }
        isClosed = true;
        // Stop counting the messages in the inbox, because the replica's raft loop will never take
        // them.
        receiveBufferShare.close();
    }
}

package dev.plinth.keyspaces.links;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.raft.Message;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.util.collection.LongObjectHashMap;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One lifetime of a link: two connections between two members, which begin and end together.
 * Nothing is lost on the way while a session lasts. Each session begins with both sides' lists of
 * replicas, so no news about a replica can be missed.
 *
 * <p>The connections are called <em>lanes</em>: {@code bulk} carries large messages, and {@code
 * small} the rest. Each keyspace that runs on both members has a {@link Contact}, which waits in a
 * lane's queue for its turn to write.
 *
 * <p>Only for the thread of {@link Links}, except where a method says so.
 */
final class LinkSession {
    private final Links links;
    private final MemberLink link;
    private final long id;
    private final LinkConnection bulk;
    private final LinkConnection small;
    private final LongObjectHashMap<Contact> contacts = new LongObjectHashMap<>();
    private final Queue<Contact> smallLaneQueue = new ConcurrentLinkedQueue<>();
    private final Queue<Contact> bulkLaneQueue = new ArrayDeque<>();
    private final List<Contact> contactsWithArrivals = new ArrayList<>();
    private final AtomicBoolean areWritesScheduled = new AtomicBoolean();
    private final Runnable writeTask = this::writeQueuedFrames;
    private int ticks;
    private long lastBulkBeatNanos;
    private boolean isBegun;
    private boolean isClosed;

    LinkSession(Links links, MemberLink link, long id) {
        this.links = links;
        this.link = link;
        this.id = id;
        this.bulk = new LinkConnection(this, LinkLane.BULK, links.clock());
        this.small = new LinkConnection(this, LinkLane.SMALL, links.clock());
        this.lastBulkBeatNanos = links.clock().monotonicNanos();
    }

    MemberLink link() {
        return link;
    }

    long id() {
        return id;
    }

    boolean isClosed() {
        return isClosed;
    }

    boolean hasLastedATick() {
        // The first tick may come right after the start, so only the second proves a whole
        // interval.
        return ticks > 1;
    }

    LinkConnection connection(LinkLane lane) {
        return lane == LinkLane.BULK ? bulk : small;
    }

    /**
     * Reports that a lane is open. The bulk lane opens first, so the small one completes the
     * session.
     */
    void opened(LinkLane lane) {
        if (lane == LinkLane.BULK) {
            link.firstLaneOpened(this);
        } else if (bulk.isOpen()) {
            link.opened(this);
        } else {
            close("the first connection is missing");
        }
    }

    /** Starts to use the open session, and tells the other member which replicas run here. */
    void begin() {
        isBegun = true;
        ticks = 0;
        bulk.noteSignOfLife();
        links.replicas().forEach(replica -> announce(LinkFrame.Kind.PRESENT, replica));
        sendEmptyFrame(small, LinkFrame.Kind.LISTED);
        links.replicas().forEach(this::requestStartIfAwaited);
    }

    private void announce(LinkFrame.Kind kind, LinkedReplica replica) {
        small.writer()
                .write(
                        kind,
                        replica.clusterId(),
                        replica.runNumber(),
                        /* receiverRun= */ 0,
                        replica.id());
        scheduleWrites();
    }

    private void sendEmptyFrame(LinkConnection connection, LinkFrame.Kind kind) {
        connection
                .writer()
                .write(
                        kind,
                        /* clusterId= */ 0,
                        /* senderRun= */ 0,
                        /* receiverRun= */ 0,
                        /* value= */ 0);
        scheduleWrites();
    }

    void replicaStarted(LinkedReplica replica) {
        announce(LinkFrame.Kind.PRESENT, replica);
        openContact(replica.clusterId());
    }

    /**
     * Asks the other member to start its replica of a keyspace, if a client waits for it here. The
     * request is a heartbeat frame (BEAT) with the keyspace's cluster ID.
     */
    void requestStartIfAwaited(LinkedReplica replica) {
        if (replica.isAwaited()) {
            announce(LinkFrame.Kind.BEAT, replica);
        }
    }

    void replicaStopped(LinkedReplica replica) {
        closeContact(replica.clusterId());
        announce(LinkFrame.Kind.ABSENT, replica);
    }

    /** Creates a keyspace's contact, if its replicas run on both members. */
    private void openContact(long clusterId) {
        LinkedReplica replica = links.replica(clusterId);
        MemberLink.RemoteReplica remote = link.confirmedRemote(clusterId);
        if (replica != null && remote != null) {
            Contact contact = new Contact(this, replica, remote, links);
            contacts.put(clusterId, contact);
            contact.begin(small.writer());
            scheduleWrites();
        }
    }

    private void closeContact(long clusterId) {
        Contact contact = contacts.remove(clusterId);
        if (contact != null) {
            contact.close();
        }
    }

    void handle(LinkFrame frame, @Nullable Message message) throws StreamFormatException {
        if (!isBegun || isClosed) {
            return;
        }
        switch (frame.kind) {
            case BEAT -> {
                if (frame.clusterId != 0) {
                    links.handleStartRequest(frame.clusterId);
                }
            }
            case PRESENT -> {
                if (!ReplicaIds.isOnMember(frame.value, link.memberId())) {
                    throw new StreamFormatException(
                            "replica "
                                    + MemberIds.text(frame.value)
                                    + " belongs to another member");
                }
                closeContact(frame.clusterId);
                link.markPresent(
                        frame.clusterId,
                        new MemberLink.RemoteReplica(frame.value, frame.senderRun));
                openContact(frame.clusterId);
            }
            case ABSENT -> {
                closeContact(frame.clusterId);
                link.markAbsent(frame.clusterId);
            }
            // The list is complete, so the replicas that it has not named have stopped.
            case LISTED -> link.reportUnconfirmedAsEnded();
            case TAKEN, REMOVED, MESSAGE, DATA -> {
                Contact contact = contacts.get(frame.clusterId);
                if (contact != null) {
                    contact.handle(frame, message);
                }
            }
        }
    }

    /**
     * Notes that a contact has received messages, which {@link #deliverArrivals} will pass to its
     * replica.
     */
    void queueDelivery(Contact contact) {
        contactsWithArrivals.add(contact);
    }

    void deliverArrivals() {
        for (int i = 0; i < contactsWithArrivals.size(); i++) {
            contactsWithArrivals.get(i).deliver();
        }
        contactsWithArrivals.clear();
    }

    /** Any thread may call this. */
    void queueForSmallLane(Contact contact) {
        smallLaneQueue.add(contact);
        scheduleWrites();
    }

    void queueForBulkLane(Contact contact) {
        bulkLaneQueue.add(contact);
    }

    /** Any thread may call this. */
    void scheduleWrites() {
        if (!areWritesScheduled.get() && areWritesScheduled.compareAndSet(false, true)) {
            links.execute(writeTask);
        }
    }

    private void writeQueuedFrames() {
        areWritesScheduled.set(false);
        if (!isBegun || isClosed) {
            return;
        }
        try {
            writeLanes(small.writer(), bulk.writer());
        } catch (RuntimeException | Error fault) {
            // A frame may have been lost, and only the end of the session tells both sides so.
            close(String.valueOf(fault));
        }
    }

    private void writeLanes(FrameWriter smallOut, FrameWriter bulkOut) {
        while (smallOut.isWritable() && !smallLaneQueue.isEmpty()) {
            smallLaneQueue.remove().writeToSmallLane(smallOut);
        }
        smallOut.flush();
        while (bulkOut.isWritable() && !bulkLaneQueue.isEmpty()) {
            bulkLaneQueue.remove().writeToBulkLane(bulkOut);
        }
        bulkOut.flush();
    }

    void tick() {
        ticks++;
        Links.Ticks limits = links.ticks();
        if (!isBegun) {
            if (ticks > limits.longTimeout()) {
                close("no response");
            }
        } else if (small.countSilentTick() > limits.electionTimeout()) {
            close("the member is silent");
            link.reportUnconfirmedAsEnded();
        } else if (bulk.countSilentTick() > limits.longTimeout()) {
            close("the connection for large messages is silent");
        } else {
            sendBeat(small);
            // This beat goes by the clock and not by ticks, because the ticks of a busy process
            // come late. After seconds of silence, the other member would conclude that its own
            // process had been frozen, and would close the session.
            long now = links.clock().monotonicNanos();
            if (now - lastBulkBeatNanos >= limits.perSecond() * links.tickNanos()) {
                lastBulkBeatNanos = now;
                sendBeat(bulk);
            }
        }
    }

    /**
     * Sends a sign of life, unless the send buffer is full. The waiting data then serves the same
     * purpose.
     */
    private void sendBeat(LinkConnection connection) {
        if (connection.writer().isWritable()) {
            sendEmptyFrame(connection, LinkFrame.Kind.BEAT);
        }
    }

    void close(String reason) {
        if (isClosed) {
            return;
        }
        isClosed = true;
        small.close();
        bulk.close();
        contacts.values().forEach(Contact::close);
        contacts.clear();
        link.closed(this, reason);
    }
}

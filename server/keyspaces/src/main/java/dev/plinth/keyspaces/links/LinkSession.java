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
 * lane's queue (<em>line</em>) for its turn to write.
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
    private final Queue<Contact> smallLine = new ConcurrentLinkedQueue<>();
    private final Queue<Contact> bulkLine = new ArrayDeque<>();
    private final List<Contact> arrivals = new ArrayList<>();
    private final AtomicBoolean areWritesScheduled = new AtomicBoolean();
    private final Runnable writes = this::writeWaiting;
    private int ticks;
    private long bulkBeatNanos;
    private boolean isBegun;
    private boolean isClosed;

    LinkSession(Links links, MemberLink link, long id) {
        this.links = links;
        this.link = link;
        this.id = id;
        this.bulk = new LinkConnection(this, LinkLane.BULK, links.clock());
        this.small = new LinkConnection(this, LinkLane.SMALL, links.clock());
        this.bulkBeatNanos = links.clock().monotonicNanos();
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
            link.halfOpened(this);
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
        bulk.hear();
        links.replicas().forEach(replica -> announce(LinkFrame.Kind.PRESENT, replica));
        signal(small, LinkFrame.Kind.LISTED);
        links.replicas().forEach(this::requestIfAwaited);
    }

    private void announce(LinkFrame.Kind kind, LinkedReplica replica) {
        small.writer()
                .write(
                        kind,
                        replica.clusterId(),
                        replica.run(),
                        /* receiverRun= */ 0,
                        replica.id());
        scheduleWrites();
    }

    private void signal(LinkConnection connection, LinkFrame.Kind kind) {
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

    void started(LinkedReplica replica) {
        announce(LinkFrame.Kind.PRESENT, replica);
        openContact(replica.clusterId());
    }

    /**
     * Asks the other member to start its replica of a keyspace, if a client waits for it here. The
     * request is a BEAT with the keyspace's cluster ID.
     */
    void requestIfAwaited(LinkedReplica replica) {
        if (replica.isAwaited()) {
            announce(LinkFrame.Kind.BEAT, replica);
        }
    }

    void stopped(LinkedReplica replica) {
        closeContact(replica.clusterId());
        announce(LinkFrame.Kind.ABSENT, replica);
    }

    /** Creates a keyspace's contact, if its replicas run on both members. */
    private void openContact(long clusterId) {
        LinkedReplica replica = links.replica(clusterId);
        MemberLink.Remote remote = link.confirmedRemote(clusterId);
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
                    links.requested(frame.clusterId);
                }
            }
            case PRESENT -> {
                if (!ReplicaIds.isOn(frame.value, link.memberId())) {
                    throw new StreamFormatException(
                            "replica "
                                    + MemberIds.text(frame.value)
                                    + " belongs to another member");
                }
                closeContact(frame.clusterId);
                link.present(frame.clusterId, new MemberLink.Remote(frame.value, frame.senderRun));
                openContact(frame.clusterId);
            }
            case ABSENT -> {
                closeContact(frame.clusterId);
                link.absent(frame.clusterId);
            }
            // The list is complete, so the replicas that it has not named have stopped.
            case LISTED -> link.endUnconfirmed();
            case TAKEN, REMOVED, MESSAGE, DATA -> {
                Contact contact = contacts.get(frame.clusterId);
                if (contact != null) {
                    contact.handle(frame, message);
                }
            }
        }
    }

    void queueDelivery(Contact contact) {
        arrivals.add(contact);
    }

    void deliver() {
        for (int i = 0; i < arrivals.size(); i++) {
            arrivals.get(i).deliver();
        }
        arrivals.clear();
    }

    /** Any thread may call this. */
    void enterSmallLine(Contact contact) {
        smallLine.add(contact);
        scheduleWrites();
    }

    void enterBulkLine(Contact contact) {
        bulkLine.add(contact);
    }

    /** Any thread may call this. */
    void scheduleWrites() {
        if (!areWritesScheduled.get() && areWritesScheduled.compareAndSet(false, true)) {
            links.execute(writes);
        }
    }

    private void writeWaiting() {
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
        while (smallOut.isWritable() && !smallLine.isEmpty()) {
            smallLine.remove().takeSmallTurn(smallOut);
        }
        smallOut.flush();
        while (bulkOut.isWritable() && !bulkLine.isEmpty()) {
            bulkLine.remove().takeBulkTurn(bulkOut);
        }
        bulkOut.flush();
    }

    void tick() {
        ticks++;
        Links.Ticks limits = links.ticks();
        if (!isBegun) {
            if (ticks > limits.patience()) {
                close("no response");
            }
        } else if (small.tick() > limits.election()) {
            close("the member is silent");
            link.endUnconfirmed();
        } else if (bulk.tick() > limits.patience()) {
            close("the connection for large messages is silent");
        } else {
            beat(small);
            // This beat goes by the clock and not by ticks: the ticks of a busy process come late,
            // and after seconds of silence the other member would conclude that it was frozen
            // itself, and close the session.
            long now = links.clock().monotonicNanos();
            if (now - bulkBeatNanos >= limits.second() * links.tickNanos()) {
                bulkBeatNanos = now;
                beat(bulk);
            }
        }
    }

    /**
     * Sends a sign of life, unless the send buffer is full. The waiting data then serves the same
     * purpose.
     */
    private void beat(LinkConnection connection) {
        if (connection.writer().isWritable()) {
            signal(connection, LinkFrame.Kind.BEAT);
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

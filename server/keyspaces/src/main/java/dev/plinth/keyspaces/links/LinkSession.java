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
 * replicas, so no news about a replica can be missed. Only for the thread of {@link Links}, except
 * where a method says so.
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

    void opened(LinkLane lane) {
        if (lane == LinkLane.BULK) {
            link.halfOpened(this);
        } else if (bulk.isOpen()) {
            link.opened(this);
        } else {
            close("the first connection is missing");
        }
    }

    void begin() {
        isBegun = true;
        ticks = 0;
        bulk.hear();
        links.replicas().forEach(replica -> announce(LinkFrame.Kind.PRESENT, replica));
        signal(small, LinkFrame.Kind.LISTED);
        links.replicas().forEach(this::requestIfAwaited);
    }

    private void announce(LinkFrame.Kind kind, LinkedReplica replica) {
        small.writer().write(kind, replica.clusterId(), replica.run(), 0, replica.id());
        scheduleWrites();
    }

    private void signal(LinkConnection connection, LinkFrame.Kind kind) {
        connection.writer().write(kind, 0, 0, 0, 0);
        scheduleWrites();
    }

    void started(LinkedReplica replica) {
        announce(LinkFrame.Kind.PRESENT, replica);
        pair(replica.clusterId());
    }

    void requestIfAwaited(LinkedReplica replica) {
        if (replica.isAwaited()) {
            announce(LinkFrame.Kind.BEAT, replica);
        }
    }

    void stopped(LinkedReplica replica) {
        unpair(replica.clusterId());
        announce(LinkFrame.Kind.ABSENT, replica);
    }

    private void pair(long clusterId) {
        LinkedReplica replica = links.replica(clusterId);
        MemberLink.Remote remote = link.confirmedRemote(clusterId);
        if (replica != null && remote != null) {
            Contact contact = new Contact(this, replica, remote, links);
            contacts.put(clusterId, contact);
            contact.begin(small.writer());
            scheduleWrites();
        }
    }

    private void unpair(long clusterId) {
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
                unpair(frame.clusterId);
                link.present(frame.clusterId, new MemberLink.Remote(frame.value, frame.senderRun));
                pair(frame.clusterId);
            }
            case ABSENT -> {
                unpair(frame.clusterId);
                link.absent(frame.clusterId);
            }
            case LISTED -> link.endUnconfirmed();
            case TAKEN, REMOVED, MESSAGE, DATA -> {
                Contact contact = contacts.get(frame.clusterId);
                if (contact != null) {
                    contact.handle(frame, message);
                }
            }
        }
    }

    void hasArrivals(Contact contact) {
        arrivals.add(contact);
    }

    void deliver() {
        for (int i = 0; i < arrivals.size(); i++) {
            arrivals.get(i).deliver();
        }
        arrivals.clear();
    }

    /** Any thread. */
    void enterSmallLine(Contact contact) {
        smallLine.add(contact);
        scheduleWrites();
    }

    void enterBulkLine(Contact contact) {
        bulkLine.add(contact);
    }

    /** Any thread. */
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
            // Something may be lost, which only the end of the session makes known.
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
            // This beat goes by the clock and not by ticks: the other member takes seconds of
            // silence for a frozen process, and the ticks of a busy process come late.
            long now = links.clock().monotonicNanos();
            if (now - bulkBeatNanos >= limits.second() * links.tickNanos()) {
                bulkBeatNanos = now;
                beat(bulk);
            }
        }
    }

    /** Sends a sign of life, unless the wire is full. Its data then serves the same purpose. */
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

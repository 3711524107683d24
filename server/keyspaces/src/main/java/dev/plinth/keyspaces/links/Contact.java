package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The channel between a local replica and the same keyspace's replica on one other member, within a
 * {@link LinkSession}. It has an {@link Outflow} and an {@link Inflow}, and ends when either
 * replica stops or the session ends. To write, it enters the session's queue (<em>line</em>) for a
 * lane, and waits for its turn. Only for the thread of {@link Links}, except where a method says
 * so.
 */
final class Contact {
    private final LinkSession session;
    private final LinkedReplica replica;
    private final MemberLink.Remote remote;
    private final long sinceNanos;
    private final Outflow outflow;
    private final Inflow inflow;
    private final AtomicBoolean isInSmallLine = new AtomicBoolean();
    private volatile boolean owesRemoval;
    private boolean isInBulkLine;
    private boolean hasArrivals;
    private boolean isConfirmed;
    private boolean isClosed;

    Contact(LinkSession session, LinkedReplica replica, MemberLink.Remote remote, Links links) {
        this.session = session;
        this.replica = replica;
        this.remote = remote;
        this.sinceNanos = links.clock().monotonicNanos();
        this.outflow =
                new Outflow(
                        replica.clusterId(),
                        replica.run(),
                        remote.run(),
                        links.queued().new Share(),
                        links.clock());
        this.inflow =
                new Inflow(
                        replica.receiver(), this::admits, replica.untaken(), this::enterSmallLine);
    }

    /** Any thread. */
    long remoteId() {
        return remote.replicaId();
    }

    /** Any thread. */
    long memberId() {
        return session.link().memberId();
    }

    /** Any thread. */
    long sinceNanos() {
        return sinceNanos;
    }

    /** Queues a message for the other replica, and returns false if it was dropped. Any thread. */
    boolean offer(Message message) {
        boolean isTaken = outflow.offer(message);
        if (isTaken) {
            enterSmallLine();
        }
        return isTaken;
    }

    /** Tells the other replica that its group has removed it. Any thread. */
    void tellRemoved() {
        owesRemoval = true;
        enterSmallLine();
    }

    private void enterSmallLine() {
        if (!isInSmallLine.get() && isInSmallLine.compareAndSet(false, true)) {
            session.enterSmallLine(this);
        }
    }

    private boolean admits(Message message) {
        if (replica.gate().isRemoved(remoteId())) {
            // Tell it again, because a full inbox may have dropped the first report.
            tellRemoved();
            return false;
        }
        // A snapshot's message must come with its database, which never travels on a link.
        return message.type() != MessageType.SNAP && replica.gate().admits(message);
    }

    /**
     * Tells the other side that this side is ready. The other side sends no messages before that.
     */
    void begin(FrameWriter small) {
        write(small, LinkFrame.Kind.TAKEN, 0);
    }

    private void write(FrameWriter small, LinkFrame.Kind kind, long value) {
        small.write(kind, replica.clusterId(), replica.run(), remote.run(), value);
    }

    void handle(LinkFrame frame, @Nullable Message message) throws StreamFormatException {
        if (frame.senderRun != remote.run() || frame.receiverRun != replica.run()) {
            return;
        }
        if (message != null) {
            if (!hasArrivals) {
                hasArrivals = true;
                session.hasArrivals(this);
            }
            if (frame.kind == LinkFrame.Kind.DATA) {
                inflow.addData(frame.sequence, message, LinkFrame.HEADER_BYTES + frame.value);
            } else {
                inflow.add(message);
            }
        } else if (frame.kind == LinkFrame.Kind.REMOVED) {
            replica.receiver().removed(remoteId());
        } else if (isConfirmed) {
            outflow.taken(frame.value);
            enterSmallLine();
        } else {
            isConfirmed = true;
            replica.gained(this);
        }
    }

    void deliver() {
        if (hasArrivals) {
            hasArrivals = false;
            inflow.deliver();
        }
    }

    /**
     * Writes this contact's reports and next messages to the small lane, and queues it again if it
     * has more.
     */
    void takeSmallTurn(FrameWriter small) {
        isInSmallLine.set(false);
        if (isClosed) {
            return;
        }
        long taken = inflow.takeReport();
        if (taken > 0) {
            write(small, LinkFrame.Kind.TAKEN, taken);
        }
        boolean hasMore = outflow.writeSmall(small);
        if (owesRemoval) {
            owesRemoval = false;
            write(small, LinkFrame.Kind.REMOVED, 0);
        }
        if (hasMore) {
            enterSmallLine();
        }
        lineUp();
    }

    void takeBulkTurn(FrameWriter bulk) {
        isInBulkLine = false;
        if (!isClosed) {
            outflow.writeBulk(bulk);
            lineUp();
        }
    }

    /** Enters the queue of the lane that the next append or proposal needs. */
    private void lineUp() {
        LinkLane next = outflow.nextLane();
        if (next == LinkLane.SMALL) {
            enterSmallLine();
        } else if (next == LinkLane.BULK && !isInBulkLine) {
            isInBulkLine = true;
            session.enterBulkLine(this);
        }
    }

    void close() {
        // No message may follow the report that its sender is gone.
        deliver();
        isClosed = true;
        outflow.close();
        if (isConfirmed) {
            replica.lost(this);
        }
    }
}

package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The channel between a local replica and the same keyspace's replica on one other member, within a
 * {@link LinkSession}. It sends through an {@link Outflow}, receives through an {@link Inflow}, and
 * ends when either replica stops or the session ends.
 *
 * <p>A session has two connections, called <em>lanes</em>: one for small messages and one for bulk
 * data. To write, a contact enters the session's queue (<em>line</em>) for a lane, and waits for
 * its turn. A <em>run</em> is a number that identifies one start of a replica.
 *
 * <p>Only for the thread of {@link Links}, except where a method says so.
 */
final class Contact {
    private final LinkSession session;
    private final LinkedReplica replica;
    private final MemberLink.Remote remote;
    private final long sinceNanos;
    private final Outflow outflow;
    private final Inflow inflow;
    private final AtomicBoolean isInSmallLine = new AtomicBoolean();
    private volatile boolean mustReportRemoval;
    private boolean isInBulkLine;
    private boolean hasArrivals;

    /** Whether the other side has reported that it is ready; see {@link #begin}. */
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

    /** The ID of the other replica. Any thread may call this. */
    long remoteId() {
        return remote.replicaId();
    }

    /** The ID of the other replica's member. Any thread may call this. */
    long memberId() {
        return session.link().memberId();
    }

    /** When this contact began, by the monotonic clock. Any thread may call this. */
    long sinceNanos() {
        return sinceNanos;
    }

    /**
     * Queues a message for the other replica, and returns false if it was dropped. Any thread may
     * call this.
     */
    boolean offer(Message message) {
        boolean isTaken = outflow.offer(message);
        if (isTaken) {
            enterSmallLine();
        }
        return isTaken;
    }

    /** Tells the other replica that its group has removed it. Any thread may call this. */
    void tellRemoved() {
        mustReportRemoval = true;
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
        write(small, LinkFrame.Kind.TAKEN, /* value= */ 0);
    }

    private void write(FrameWriter small, LinkFrame.Kind kind, long value) {
        small.write(kind, replica.clusterId(), replica.run(), remote.run(), value);
    }

    void handle(LinkFrame frame, @Nullable Message message) throws StreamFormatException {
        // Ignore a frame that was meant for another start of either replica.
        if (frame.senderRun != remote.run() || frame.receiverRun != replica.run()) {
            return;
        }
        if (message != null) {
            if (!hasArrivals) {
                hasArrivals = true;
                session.queueDelivery(this);
            }
            if (frame.kind == LinkFrame.Kind.DATA) {
                inflow.addData(frame.sequence, message, LinkFrame.HEADER_BYTES + frame.value);
            } else {
                inflow.add(message);
            }
        } else if (frame.kind == LinkFrame.Kind.REMOVED) {
            replica.receiver().removed(remoteId());
        } else if (isConfirmed) {
            // A TAKEN frame says how many bytes the other replica's raft loop has taken.
            outflow.taken(frame.value);
            enterSmallLine();
        } else {
            // The first TAKEN frame comes from the other side's begin().
            isConfirmed = true;
            replica.gained(this);
        }
    }

    /** Passes the messages that have arrived to the local replica. */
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
        if (mustReportRemoval) {
            mustReportRemoval = false;
            write(small, LinkFrame.Kind.REMOVED, /* value= */ 0);
        }
        if (hasMore) {
            enterSmallLine();
        }
        enterLineForNextData();
    }

    void takeBulkTurn(FrameWriter bulk) {
        isInBulkLine = false;
        if (!isClosed) {
            outflow.writeBulk(bulk);
            enterLineForNextData();
        }
    }

    /** Enters the queue of the lane that the next append or proposal needs. */
    private void enterLineForNextData() {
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

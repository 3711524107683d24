package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.peer.codec.OriginNotice;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.server.state.origin.Origin;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The channel between a local replica and the same keyspace's replica on one other member, within a
 * {@link LinkSession}. It sends through an {@link Outflow}, receives through an {@link Inflow}, and
 * ends when either replica stops or the session ends.
 *
 * <p>A session has two connections, called <em>lanes</em>: one for small messages and one for bulk
 * data. To write, a contact enters the session's queue for a lane, and waits for its turn. A
 * <em>run</em> is a number that identifies one start of a replica.
 *
 * <p>Only for the thread of {@link Links}, except where a method says so.
 */
final class Contact {
    private final LinkSession session;
    private final LinkedReplica replica;
    private final MemberLink.RemoteReplica remote;
    private final long sinceNanos;
    private final Outflow outflow;
    private final Inflow inflow;
    private final AtomicBoolean isQueuedForSmallLane = new AtomicBoolean();
    private volatile boolean mustReportRemoval;
    private boolean isQueuedForBulkLane;
    private boolean hasArrivals;

    /** Whether the other side has reported that it is ready; see {@link #begin}. */
    private boolean isRemoteReady;

    private boolean remoteReadsNotices;
    private Origin announcedOrigin = Origin.NONE;
    private volatile Origin remoteOrigin = Origin.NONE;
    private boolean isClosed;

    Contact(
            LinkSession session,
            LinkedReplica replica,
            MemberLink.RemoteReplica remote,
            Links links) {
        this.session = session;
        this.replica = replica;
        this.remote = remote;
        this.sinceNanos = links.clock().monotonicNanos();
        this.outflow =
                new Outflow(
                        replica.clusterId(),
                        replica.runNumber(),
                        remote.run(),
                        links.sendBufferLimit().new Share(),
                        links.clock());
        this.inflow =
                new Inflow(
                        replica.receiver(),
                        this::admits,
                        replica.receiveBufferShare(),
                        this::queueForSmallLane);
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

    /** The origin that the other replica has last named. Any thread may call this. */
    Origin remoteOrigin() {
        return remoteOrigin;
    }

    /**
     * Queues a message for the other replica, and returns false if it was dropped. Any thread may
     * call this.
     */
    boolean offer(Message message) {
        boolean isQueued = outflow.offer(message);
        if (isQueued) {
            queueForSmallLane();
        }
        return isQueued;
    }

    /** Tells the other replica that its group has removed it. Any thread may call this. */
    void tellRemoved() {
        mustReportRemoval = true;
        queueForSmallLane();
    }

    private void queueForSmallLane() {
        if (!isQueuedForSmallLane.get() && isQueuedForSmallLane.compareAndSet(false, true)) {
            session.queueForSmallLane(this);
        }
    }

    private boolean admits(Message message) {
        if (replica.filter().isRemoved(remoteId())) {
            // Tell it again, because a full inbox may have dropped the first report.
            tellRemoved();
            return false;
        }
        if (replica.filter().refusesOrigin(remoteId(), remoteOrigin)) {
            // The other replica may not know this one's origin yet, and gets no response.
            queueForSmallLane();
            return false;
        }
        // A snapshot's message must come with its database, which never travels on a link.
        return message.type() != MessageType.SNAP && replica.filter().admits(message);
    }

    /**
     * Tells the other side that this side is ready, by sending a first flow-control report (TAKEN).
     * The other side sends no messages before that.
     */
    void begin(FrameWriter smallLane) {
        smallLane.writeReady(replica.clusterId(), replica.runNumber(), remote.run());
    }

    /** Tells the other replica this one's origin, if that has changed. */
    private void writeOrigin(FrameWriter smallLane) {
        Origin origin = replica.origin();
        if (remoteReadsNotices && !origin.equals(announcedOrigin)) {
            announcedOrigin = origin;
            Message notice = OriginNotice.of(origin);
            smallLane.write(
                    LinkFrame.Kind.MESSAGE,
                    /* sequence= */ 0,
                    replica.clusterId(),
                    replica.runNumber(),
                    remote.run(),
                    notice,
                    FrameWriter.size(notice));
        }
    }

    private void writeControlFrame(FrameWriter smallLane, LinkFrame.Kind kind, long value) {
        smallLane.write(kind, replica.clusterId(), replica.runNumber(), remote.run(), value);
    }

    void handle(LinkFrame frame, @Nullable Message message) throws StreamFormatException {
        // Ignore a frame that was meant for another start of either replica.
        if (frame.senderRun != remote.run() || frame.receiverRun != replica.runNumber()) {
            return;
        }
        if (frame.kind == LinkFrame.Kind.MESSAGE
                && message != null
                && OriginNotice.isNotice(message)) {
            remoteOrigin = OriginNotice.origin(message);
        } else if (message != null) {
            if (!hasArrivals) {
                hasArrivals = true;
                session.queueDelivery(this);
            }
            if (frame.kind == LinkFrame.Kind.DATA) {
                inflow.addSequenced(frame.sequence, message, LinkFrame.HEADER_BYTES + frame.value);
            } else {
                inflow.add(message);
            }
        } else if (frame.kind == LinkFrame.Kind.REMOVED) {
            replica.receiver().removalReportedBy(remoteId());
        } else if (isRemoteReady) {
            // A TAKEN frame says how many bytes the other replica's raft loop has taken.
            outflow.setTakenBytes(frame.value);
            queueForSmallLane();
        } else {
            // The first TAKEN frame comes from the other side's begin().
            isRemoteReady = true;
            remoteReadsNotices = (frame.sequence & LinkFrame.READS_NOTICES) != 0;
            if (!replica.origin().equals(Origin.NONE)) {
                queueForSmallLane();
            }
            replica.addContact(this);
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
    void writeToSmallLane(FrameWriter smallLane) {
        isQueuedForSmallLane.set(false);
        if (isClosed) {
            return;
        }
        writeOrigin(smallLane);
        long taken = inflow.pollBytesToReport();
        if (taken > 0) {
            writeControlFrame(smallLane, LinkFrame.Kind.TAKEN, taken);
        }
        boolean hasMore = outflow.writeSmall(smallLane);
        if (mustReportRemoval) {
            mustReportRemoval = false;
            writeControlFrame(smallLane, LinkFrame.Kind.REMOVED, /* value= */ 0);
        }
        if (hasMore) {
            queueForSmallLane();
        }
        queueForNextData();
    }

    void writeToBulkLane(FrameWriter bulkLane) {
        isQueuedForBulkLane = false;
        if (!isClosed) {
            outflow.writeBulk(bulkLane);
            queueForNextData();
        }
    }

    /** Enters the queue of the lane that the next append or proposal needs. */
    private void queueForNextData() {
        LinkLane next = outflow.prepareNextData();
        if (next == LinkLane.SMALL) {
            queueForSmallLane();
        } else if (next == LinkLane.BULK && !isQueuedForBulkLane) {
            isQueuedForBulkLane = true;
            session.queueForBulkLane(this);
        }
    }

    void close() {
        // Deliver the remaining messages now. None may reach the local replica after it has been
        // told that the remote one is gone.
        deliver();
        isClosed = true;
        outflow.close();
        if (isRemoteReady) {
            replica.removeContact(this);
        }
    }
}

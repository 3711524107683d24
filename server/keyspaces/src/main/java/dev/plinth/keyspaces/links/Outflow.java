package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.MessageQueue;
import dev.plinth.walio.io.Clock;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Queues and writes the messages from one replica to the same keyspace's replica on another member.
 * Appends and proposals are called <em>data</em>, and have flow control: once {@link #WINDOW_BYTES}
 * are in flight, further data waits until the receiver reports that its raft loop has taken some.
 * So a receiver never has to stop reading, which would hold up other keyspaces.
 *
 * <p>A link has two connections, called <em>lanes</em>: one for small messages and one for bulk
 * data. The keyspaces take turns at each.
 *
 * <p>Only for the thread of {@link Links}, except for {@link #offer}.
 */
final class Outflow {
    static final long WINDOW_BYTES = 2 * PeerTransport.IN_FLIGHT_BYTES_MAX;

    /**
     * The size limit of an append or proposal on the small lane. It is also about how much a
     * keyspace writes there in one turn.
     */
    static final int SMALL_BYTES = 32 << 10;

    /** A keyspace with more data than this on its way uses the bulk lane, even for small data. */
    private static final long SMALL_LANE_IN_FLIGHT_MAX = 128 << 10;

    /**
     * The bytes that each turn at the bulk lane allows a keyspace to write, as in deficit round
     * robin.
     */
    private static final int BULK_TURN_BYTES = 128 << 10;

    private final long clusterId;
    // A run identifies one start of a replica. Each frame names the runs of its sender and
    // receiver.
    private final int localRun;
    private final int remoteRun;
    private final LinkBufferLimit.Share bufferShare;

    // Guarded by this.
    private final MessageQueue controlMessages;
    private final MessageQueue data;
    private boolean isClosed;

    /** The next data to write, which has already left its queue. */
    private @Nullable Message head;

    private int headBytes;
    private long sequence;
    private long sentBytes;
    private long takenBytes;
    private long bulkCreditBytes;

    Outflow(
            long clusterId,
            int localRun,
            int remoteRun,
            LinkBufferLimit.Share bufferShare,
            Clock clock) {
        this.clusterId = clusterId;
        this.localRun = localRun;
        this.remoteRun = remoteRun;
        this.bufferShare = bufferShare;
        this.controlMessages = new MessageQueue(clock);
        this.data = new MessageQueue(clock);
    }

    /** Queues a message, and returns false if it was dropped. Any thread may call this. */
    synchronized boolean offer(Message message) {
        if (isClosed) {
            return false;
        }
        if (message.type() == MessageType.PROP) {
            return data.offer(message);
        }
        if (message.type() != MessageType.APP) {
            return controlMessages.offer(message);
        }
        long before = data.bytes();
        boolean isQueued = !bufferShare.isFull() && data.offer(message);
        bufferShare.add(data.bytes() - before);
        return isQueued;
    }

    private synchronized @Nullable Message pollControlMessage() {
        return controlMessages.poll();
    }

    private synchronized @Nullable Message pollData() {
        long before = data.bytes();
        Message next = data.poll();
        bufferShare.add(data.bytes() - before);
        return next;
    }

    /** Notes the total bytes of data that the receiver has taken, which opens the window. */
    void setTakenBytes(long bytes) {
        takenBytes = bytes;
    }

    /**
     * Takes the next data from the queue if the window has room, and returns the lane for it.
     * Returns null if there is no data, or if it must wait.
     */
    @Nullable LinkLane prepareNextData() {
        long inFlightBytes = sentBytes - takenBytes;
        if (head == null && inFlightBytes < WINDOW_BYTES) {
            Message next = pollData();
            head = next;
            headBytes = next == null ? 0 : FrameWriter.size(next);
        }
        if (head == null) {
            return null;
        }
        return headBytes <= SMALL_BYTES && inFlightBytes <= SMALL_LANE_IN_FLIGHT_MAX
                ? LinkLane.SMALL
                : LinkLane.BULK;
    }

    /** Takes a turn at the small lane. Returns whether more may be waiting for that lane. */
    boolean writeSmall(FrameWriter out) {
        long left = SMALL_BYTES;
        while (left > 0) {
            Message message = pollControlMessage();
            if (message != null) {
                int size = FrameWriter.size(message);
                out.write(
                        LinkFrame.Kind.MESSAGE,
                        /* sequence= */ 0,
                        clusterId,
                        localRun,
                        remoteRun,
                        message,
                        size);
                left -= size;
            } else if (prepareNextData() == LinkLane.SMALL) {
                left -= writeHead(out);
            } else {
                return false;
            }
        }
        return true;
    }

    /**
     * Takes a turn at the bulk lane. A large message waits until several turns together have
     * allowed its size.
     */
    void writeBulk(FrameWriter out) {
        bulkCreditBytes += BULK_TURN_BYTES;
        while (prepareNextData() == LinkLane.BULK) {
            if (headBytes > bulkCreditBytes) {
                return;
            }
            bulkCreditBytes -= writeHead(out);
        }
        bulkCreditBytes = 0;
    }

    private int writeHead(FrameWriter out) {
        Message message = Objects.requireNonNull(head);
        head = null;
        out.write(
                LinkFrame.Kind.DATA,
                sequence++,
                clusterId,
                localRun,
                remoteRun,
                message,
                headBytes);
        sentBytes += headBytes;
        return headBytes;
    }

    synchronized void close() {
        isClosed = true;
        head = null;
        bufferShare.close();
    }
}

package dev.plinth.server.replication.peer;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.walio.io.Clock;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Messages waiting to be written to a stream. Limits their number and the size of their entries.
 * Appends come after all other messages, so heartbeats never wait for data. The queue refers to the
 * log's entries and does not copy them. Not thread-safe.
 *
 * <p>The limits do not apply to proposals, because raft does not repeat them. The callers keep
 * their proposals in memory anyway until they time out. A proposal that has waited too long is
 * dropped, because its caller may already have got an error and sent something else.
 */
public final class MessageQueue {
    public static final int MESSAGES_MAX = 4096;

    /**
     * The limit for the size of the queued messages. It is far above {@link
     * PeerTransport#IN_FLIGHT_BYTES_MAX}, because that limit counts only payloads, and the last
     * entry may exceed it by its whole size.
     */
    public static final long BYTES_MAX = 64L << 20;

    /** The size that is counted for each message in addition to its entries. */
    private static final int OVERHEAD_BYTES = 128;

    private record QueuedProposal(Message message, long addedNanos) {}

    /**
     * The messages that are neither proposals nor appends. They are sent first, then the proposals.
     */
    private final ArrayDeque<Message> urgent = new ArrayDeque<>();

    private final ArrayDeque<QueuedProposal> proposals = new ArrayDeque<>();
    private final ArrayDeque<Message> appends = new ArrayDeque<>();
    private final Clock clock;

    /** Size of all messages except proposals. */
    private long bytes;

    public MessageQueue(Clock clock) {
        this.clock = clock;
    }

    /**
     * Adds a message. Returns false if the queue is full. An empty queue accepts a message of any
     * size.
     */
    public boolean offer(Message message) {
        if (message.type() == MessageType.PROP) {
            long nowNanos = clock.monotonicNanos();
            dropExpiredProposals(nowNanos);
            proposals.add(new QueuedProposal(message, nowNanos));
            return true;
        }
        long size = bytesOf(message);
        if (urgent.size() + appends.size() >= MESSAGES_MAX
                || (bytes + size > BYTES_MAX && bytes > 0)) {
            return false;
        }
        (message.type() == MessageType.APP ? appends : urgent).add(message);
        bytes += size;
        return true;
    }

    /** Removes and returns the next message; null if there is none. */
    public @Nullable Message poll() {
        if (urgent.isEmpty() && !proposals.isEmpty()) {
            dropExpiredProposals(clock.monotonicNanos());
            QueuedProposal proposed = proposals.poll();
            if (proposed != null) {
                return proposed.message();
            }
        }
        Message message = urgent.isEmpty() ? appends.poll() : urgent.poll();
        if (message != null) {
            bytes -= bytesOf(message);
        }
        return message;
    }

    private void dropExpiredProposals(long nowNanos) {
        QueuedProposal oldest = proposals.peek();
        while (oldest != null
                && nowNanos - oldest.addedNanos() >= MessageReceiver.PROPOSAL_WAIT_NANOS_MAX) {
            proposals.remove();
            oldest = proposals.peek();
        }
    }

    int size() {
        return urgent.size() + proposals.size() + appends.size();
    }

    public long bytes() {
        return bytes;
    }

    void clear() {
        urgent.clear();
        proposals.clear();
        appends.clear();
        bytes = 0;
    }

    static long bytesOf(Message message) {
        long size = OVERHEAD_BYTES;
        List<Entry> entries = message.entries();
        for (int i = 0; i < entries.size(); i++) {
            size += entries.get(i).encodedSize();
        }
        return size;
    }
}

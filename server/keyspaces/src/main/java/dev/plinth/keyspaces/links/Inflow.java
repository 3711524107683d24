package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * Receives the messages that one replica gets from the same keyspace's replica on another member.
 * They come over a link's two connections, its <em>lanes</em>, so this class restores the order of
 * appends and proposals. It also counts the bytes that raft has taken, which the sender needs for
 * its flow control. Only for the thread of {@link Links}.
 */
final class Inflow {
    /** The sender gets a report once raft has taken this many further bytes. */
    private static final long REPORT_BYTES = 32 << 10;

    private record OutOfOrderMessage(long sequence, Message message, long bytes) {}

    private final MessageReceiver receiver;
    private final Predicate<Message> filter;
    private final LinkBufferLimit.Share bufferShare;
    private final Runnable onReportDue;

    /**
     * The messages that arrived before their predecessor. They need no sorting, because they all
     * came over one lane, while the missing message is the next one on the other lane.
     */
    private final Deque<OutOfOrderMessage> outOfOrder = new ArrayDeque<>(0);

    private final List<Message> arrived = new ArrayList<>();
    private final AtomicLong takenBytes = new AtomicLong();
    private long outOfOrderBytes;
    private long arrivedBytes;
    private long nextSequence;
    private volatile long reportedBytes;

    /**
     * @param bufferShare counts this replica's buffered bytes toward the limit for the links'
     *     buffers
     * @param onReportDue runs on any thread when {@link #pollBytesToReport} has something to report
     */
    Inflow(
            MessageReceiver receiver,
            Predicate<Message> filter,
            LinkBufferLimit.Share bufferShare,
            Runnable onReportDue) {
        this.receiver = receiver;
        this.filter = filter;
        this.bufferShare = bufferShare;
        this.onReportDue = onReportDue;
    }

    /** Queues a message for {@link #deliver}, unless the filter refuses it. */
    void add(Message message) {
        if (filter.test(message)) {
            arrived.add(message);
        }
    }

    /**
     * Adds an append or a proposal with the sequence number {@code number}. If it is early, it
     * waits for its predecessors.
     */
    void addSequenced(long number, Message message, long bytes) throws StreamFormatException {
        if (number != nextSequence) {
            if (number < nextSequence || outOfOrderBytes >= Outflow.WINDOW_BYTES) {
                throw new StreamFormatException(
                        "got data " + number + " instead of " + nextSequence);
            }
            outOfOrder.add(new OutOfOrderMessage(number, message, bytes));
            outOfOrderBytes += bytes;
            return;
        }
        addNext(message, bytes);
        while (!outOfOrder.isEmpty() && outOfOrder.getFirst().sequence() == nextSequence) {
            OutOfOrderMessage next = outOfOrder.removeFirst();
            outOfOrderBytes -= next.bytes();
            addNext(next.message(), next.bytes());
        }
    }

    private void addNext(Message message, long bytes) {
        nextSequence++;
        // When the buffers are full, drop appends, because raft sends them again. Keep proposals,
        // because raft does not resend those. A dropped append counts as taken, so that the sender
        // can go on.
        if (message.type() != MessageType.PROP && bufferShare.isFull()) {
            countTaken(bytes);
            return;
        }
        bufferShare.add(bytes);
        arrivedBytes += bytes;
        add(message);
    }

    /** Passes the queued messages to the replica. */
    void deliver() {
        long bytes = arrivedBytes;
        arrivedBytes = 0;
        Runnable onTaken =
                bytes == 0
                        ? () -> {}
                        : () -> {
                            bufferShare.add(-bytes);
                            countTaken(bytes);
                        };
        List<Message> messages =
                arrived.size() == 1 ? List.of(arrived.getFirst()) : List.copyOf(arrived);
        arrived.clear();
        if (messages.isEmpty() || !receiver.receive(messages, onTaken)) {
            onTaken.run();
        }
    }

    /** Counts bytes that raft has taken, or that were dropped. Any thread may call this. */
    private void countTaken(long bytes) {
        if (takenBytes.addAndGet(bytes) - reportedBytes >= REPORT_BYTES) {
            onReportDue.run();
        }
    }

    /**
     * Returns the total bytes that raft has taken, for a report to the sender; 0 if too few are new
     * since the last report.
     */
    long pollBytesToReport() {
        long taken = takenBytes.get();
        if (taken - reportedBytes < REPORT_BYTES) {
            return 0;
        }
        reportedBytes = taken;
        return taken;
    }
}

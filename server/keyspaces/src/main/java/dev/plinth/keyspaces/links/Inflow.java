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
 * Receives the messages for one replica from its counterpart on one link. It restores the order of
 * appends and proposals that came over different lanes, which are the link's two connections. It
 * also counts the bytes that raft has taken, which the sender needs for its flow control. Only for
 * the thread of {@link Links}.
 */
final class Inflow {
    /** The sender gets a report once raft has taken this many further bytes. */
    private static final long REPORT_BYTES = 32 << 10;

    private record Early(long sequence, Message message, long bytes) {}

    private final MessageReceiver receiver;
    private final Predicate<Message> gate;
    private final LinkBufferLimit.Share share;
    private final Runnable reportDue;

    /**
     * The messages that arrived before their predecessor. They are in order, because they all came
     * over one lane, and the missing message is the next on the other.
     */
    private final Deque<Early> early = new ArrayDeque<>(0);

    private final List<Message> arrived = new ArrayList<>();
    private final AtomicLong takenBytes = new AtomicLong();
    private long earlyBytes;
    private long arrivedBytes;
    private long nextSequence;
    private volatile long reportedBytes;

    /**
     * @param reportDue runs on any thread when {@link #takeReport} has something to report
     */
    Inflow(
            MessageReceiver receiver,
            Predicate<Message> gate,
            LinkBufferLimit.Share share,
            Runnable reportDue) {
        this.receiver = receiver;
        this.gate = gate;
        this.share = share;
        this.reportDue = reportDue;
    }

    /** Queues a message for {@link #deliver}, unless the gate refuses it. */
    void add(Message message) {
        if (gate.test(message)) {
            arrived.add(message);
        }
    }

    /**
     * Adds an append or a proposal with the sequence number {@code number}. If it is early, it
     * waits for its predecessors.
     */
    void addData(long number, Message message, long bytes) throws StreamFormatException {
        if (number != nextSequence) {
            if (number < nextSequence || earlyBytes >= Outflow.WINDOW_BYTES) {
                throw new StreamFormatException(
                        "got data " + number + " instead of " + nextSequence);
            }
            early.add(new Early(number, message, bytes));
            earlyBytes += bytes;
            return;
        }
        addNext(message, bytes);
        while (!early.isEmpty() && early.getFirst().sequence() == nextSequence) {
            Early next = early.removeFirst();
            earlyBytes -= next.bytes();
            addNext(next.message(), next.bytes());
        }
    }

    private void addNext(Message message, long bytes) {
        nextSequence++;
        // When the buffers are full, drop appends, which raft sends again, but not proposals, which
        // it does not. A dropped append counts as taken, so that the sender can go on.
        if (message.type() != MessageType.PROP && share.isFull()) {
            countTaken(bytes);
            return;
        }
        share.add(bytes);
        arrivedBytes += bytes;
        add(message);
    }

    /** Passes the queued messages to the replica. */
    void deliver() {
        long bytes = arrivedBytes;
        arrivedBytes = 0;
        Runnable taken =
                bytes == 0
                        ? () -> {}
                        : () -> {
                            share.add(-bytes);
                            countTaken(bytes);
                        };
        List<Message> messages =
                arrived.size() == 1 ? List.of(arrived.getFirst()) : List.copyOf(arrived);
        arrived.clear();
        if (messages.isEmpty() || !receiver.receive(messages, taken)) {
            taken.run();
        }
    }

    /** Counts bytes that raft has taken, or that were dropped. Any thread may call this. */
    private void countTaken(long bytes) {
        if (takenBytes.addAndGet(bytes) - reportedBytes >= REPORT_BYTES) {
            reportDue.run();
        }
    }

    /**
     * Returns the total bytes that raft has taken, for a report to the sender; 0 if too few are new
     * since the last report.
     */
    long takeReport() {
        long taken = takenBytes.get();
        if (taken - reportedBytes < REPORT_BYTES) {
            return 0;
        }
        reportedBytes = taken;
        return taken;
    }
}

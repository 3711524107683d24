package dev.plinth.client;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.client.engine.WatchListener;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Queues the signals of one watch for its reader, up to a limit in bytes. A signal reports the
 * watch's creation, a batch of events, or progress. {@link WatchMultiplexer} fills the queue and
 * holds its own lock meanwhile, so code that holds the queue's lock must not call the multiplexer.
 */
final class WatchQueue implements WatchListener {
    /** The approximate memory for an event's objects, besides its keys and values. */
    private static final long EVENT_BYTES = 400;

    /** The approximate memory for a batch's objects, besides its events. */
    private static final long BATCH_BYTES = 200;

    /** A signal and its size in bytes. */
    private record QueuedSignal(WatchSignal signal, long bytes) {}

    private final Namespace namespace;
    private final long bytesMax;

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition arrival = lock.newCondition();
    private final Deque<QueuedSignal> queue = new ArrayDeque<>();
    private long queuedBytes;

    /**
     * The size of the last signal, if there was no room for it; otherwise 0. The watch delivers
     * rejected changes again when there is room.
     */
    private long rejectedBytes;

    private @Nullable EtcdException endReason;

    WatchQueue(Namespace namespace, long bytesMax) {
        this.namespace = namespace;
        this.bytesMax = bytesMax;
    }

    @Override
    public void created(WatchResponse response) {
        enqueue(new WatchSignal.Created(Header.of(response.getHeader())), /* bytes= */ 0);
    }

    @Override
    public boolean changed(WatchResponse response, List<Event> events) {
        List<WatchItem> items = new ArrayList<>(events.size());
        long bytes = BATCH_BYTES;
        for (Event event : events) {
            items.add(WatchItem.of(event, namespace));
            bytes += EVENT_BYTES + event.getSerializedSize();
        }
        return enqueue(
                new WatchSignal.Batch(
                        Header.of(response.getHeader()), Collections.unmodifiableList(items)),
                bytes);
    }

    @Override
    public void progressed(WatchResponse response) {
        enqueue(new WatchSignal.Progress(Header.of(response.getHeader())), /* bytes= */ 0);
    }

    @Override
    public void refused(WatchResponse response) {
        if (response.getCompactRevision() != 0) {
            end(EtcdException.compacted(response.getCompactRevision()));
        } else if (response.getCancelReason().isEmpty() && !response.getCreated()) {
            // The server gave no reason. etcd's Go client reports that as a future revision too.
            end(EtcdException.of(Reason.FUTURE_REVISION));
        } else {
            end(EtcdException.ofCancelReason(response.getCancelReason()));
        }
    }

    @Override
    public void failed(Throwable failure) {
        // Only the application's supplier of auth tokens throws anything but an EtcdException.
        end(
                failure instanceof EtcdException why
                        ? why
                        : EtcdException.invalid("no token: " + failure));
    }

    /** Ends the queue. The reader gets the reason after all earlier signals. */
    void end(EtcdException why) {
        lock.lock();
        try {
            if (endReason == null) {
                endReason = why;
            }
            arrival.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Adds a signal.
     *
     * @return false if there was no room. An empty queue has room for a signal of any size.
     */
    private boolean enqueue(WatchSignal signal, long bytes) {
        lock.lock();
        try {
            if (queuedBytes > 0 && queuedBytes + bytes > bytesMax) {
                rejectedBytes = bytes;
                return false;
            }
            rejectedBytes = 0;
            // Of several progress signals in a row, only the last one matters.
            if (signal instanceof WatchSignal.Progress
                    && !queue.isEmpty()
                    && queue.getLast().signal() instanceof WatchSignal.Progress) {
                queue.removeLast();
            }
            queue.add(new QueuedSignal(signal, bytes));
            queuedBytes += bytes;
            arrival.signalAll();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns the next signal for the reader.
     *
     * @param nanosMax how long to wait; negative for no limit
     * @return null if no signal arrived in time
     * @throws EtcdException if the watch has ended and all earlier signals were read
     */
    @Nullable WatchSignal take(long nanosMax) throws InterruptedException {
        long left = nanosMax;
        lock.lockInterruptibly();
        try {
            while (queue.isEmpty()) {
                EtcdException why = endReason;
                if (why != null) {
                    why.fillInStackTrace();
                    throw why;
                }
                if (nanosMax < 0) {
                    arrival.await();
                } else if (left <= 0) {
                    return null;
                } else {
                    left = arrival.awaitNanos(left);
                }
            }
            QueuedSignal first = queue.remove();
            queuedBytes -= first.bytes();
            return first.signal();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Whether the rejected signal now fits, and half the limit is free. The second condition keeps
     * a watch from stopping and resuming all the time.
     */
    @Override
    public boolean hasRoom() {
        lock.lock();
        try {
            return queuedBytes == 0
                    || (queuedBytes <= bytesMax / 2 && queuedBytes + rejectedBytes <= bytesMax);
        } finally {
            lock.unlock();
        }
    }
}

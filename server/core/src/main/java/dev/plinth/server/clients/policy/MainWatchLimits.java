package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Limits the events that the main store has sent on all watch streams, and that their clients have
 * not read.
 *
 * <p>A stream is <em>stalled</em> while its send queue is full. Its last message then stays charged
 * to the backlog. Long messages wait while the backlog exceeds half of the budget, and short ones
 * while it exceeds all of it. If that lasts for seconds, stalled streams are ended, and their
 * clients can resume them. So a client that has paused is left alone as long as it harms nobody.
 *
 * <p>Any thread. A message that leaves room in its send queue takes no lock here.
 */
public final class MainWatchLimits {
    /** Such a message never waits. The charge for its open call covers it. */
    private static final int TINY_BYTES_MAX = 1 << 10;

    private static final int SHORT_BYTES_MAX = 16 << 10;

    /** What a usual send queue holds before it is full. That is not charged. */
    private static final int QUEUE_BYTES = 32 << 10;

    /** The usual send queues together get this fraction of the budget. Others are kept short. */
    private static final int QUEUE_BUDGET_DIVISOR = 8;

    /** A message for the JSON gateway is held as it is, as text, and in a buffer of the socket. */
    private static final int JSON_WEIGHT = 4;

    private static final Status ENDED =
            Status.UNAVAILABLE.withDescription(
                    "etcdserver: the client has stopped reading events, and other watches wait for"
                            + " their memory");

    private final MemoryBudget memory;
    private final AtomicInteger usualQueues = new AtomicInteger();

    /** The stream that has been stalled for longest is the first. Guarded by its own lock. */
    private final Set<Stream> stalled = new LinkedHashSet<>();

    MainWatchLimits(MemoryBudget memory) {
        this.memory = memory;
    }

    /**
     * @param retry runs when {@link WatchLimiter#tryReserve} may succeed again
     */
    WatchLimiter newLimiter(Call call, boolean isJson, Runnable retry) {
        return new Stream(call, isJson ? JSON_WEIGHT : 1, retry);
    }

    /**
     * Ends all streams with a long unread message, because those were sent before the wait began.
     * Of the others, it ends the oldest until there is room.
     */
    private void endStalledIfStuck() {
        if (!memory.isReserveStuck()) {
            return;
        }
        List<Stream> streams;
        synchronized (stalled) {
            streams = List.copyOf(stalled);
        }
        for (Stream stream : streams) {
            if (stream.hasLongUnread || memory.isReserveStuck()) {
                stream.call.runLater(stream::endIfStalled);
                stream.onClientRead();
            }
        }
    }

    private final class Stream implements WatchLimiter {
        private final Call call;
        private final int weight;
        private final Runnable retry;
        private final boolean hasShortQueue;
        private final AtomicLong unreadBytes = new AtomicLong();
        private final AtomicBoolean isClosed = new AtomicBoolean();
        private volatile boolean hasLongUnread;

        Stream(Call call, int weight, Runnable retry) {
            this.call = call;
            this.weight = weight;
            this.retry = retry;
            long usualQueuesMax = memory.callBytesMax() / QUEUE_BUDGET_DIVISOR / QUEUE_BYTES;
            this.hasShortQueue = usualQueues.get() >= usualQueuesMax && call.keepQueueShort();
            if (!hasShortQueue) {
                usualQueues.incrementAndGet();
            }
        }

        @Override
        public long chargeOf(WatchEvents events, boolean withPrevKv) {
            long bytes = events.encodedBytes();
            boolean mayGrowLong = withPrevKv && bytes > SHORT_BYTES_MAX;
            return bytes * weight * (mayGrowLong ? 1 + PREV_KV_RATIO_MAX : 1);
        }

        @Override
        public @Nullable Grant tryReserve(long bytes, boolean withPrevKv) {
            if (bytes <= TINY_BYTES_MAX
                    || (bytes <= SHORT_BYTES_MAX && memory.fitsBacklog(bytes))
                    || memory.hasBacklogReserve(retry)) {
                return Grant.FREE;
            }
            if (memory.isReserveStuck()) {
                // The caller holds locks, and the release of memory wakes other streams.
                call.runLater(MainWatchLimits.this::endStalledIfStuck);
            }
            return null;
        }

        /** Previous pairs are charged only once they are sent, so keep them short in a shortage. */
        @Override
        public int prevKvBytesMax(WatchEvents events, int defaultBytesMax) {
            return memory.fitsBacklog(defaultBytesMax) || events.encodedBytes() > SHORT_BYTES_MAX
                    ? defaultBytesMax
                    : SHORT_BYTES_MAX;
        }

        @Override
        public void sent(Call unused, long bytes) {
            if (call.isReady()) {
                return;
            }
            memory.chargeBacklog(Use.WATCHES, weight * bytes);
            synchronized (stalled) {
                unreadBytes.addAndGet(weight * bytes);
                hasLongUnread = weight * bytes > SHORT_BYTES_MAX;
                stalled.add(this);
            }
            if (isClosed.get()) {
                onClientRead();
            }
        }

        @Override
        public boolean isStalled() {
            return unreadBytes.get() > 0;
        }

        /** Lets several messages share one write to the socket, as a usual queue does. */
        @Override
        public boolean maySendAhead() {
            long bytes = unreadBytes.get();
            return hasShortQueue
                    && bytes > 0
                    && bytes < QUEUE_BYTES
                    && memory.fitsBacklog(memory.callBytesMax() / 2);
        }

        @Override
        public void onClientRead() {
            long bytes;
            synchronized (stalled) {
                bytes = unreadBytes.getAndSet(0);
                stalled.remove(this);
            }
            memory.releaseBacklog(Use.WATCHES, bytes);
        }

        private void endIfStalled() {
            if (!call.isReady()) {
                call.evict(ENDED);
            }
        }

        @Override
        public void close() {
            if (!isClosed.getAndSet(true) && !hasShortQueue) {
                usualQueues.decrementAndGet();
            }
            memory.forgetBacklogWaiter(retry);
            onClientRead();
        }
    }
}

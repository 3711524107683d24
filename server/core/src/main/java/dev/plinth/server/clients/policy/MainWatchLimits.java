package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Limits the events that the main store has sent on all watch streams, and that their clients have
 * not read.
 *
 * <p>{@link ChargingWatchLimiter} charges them to the backlog. Long messages wait while the backlog
 * exceeds half of the budget, and short ones while it exceeds all of it. If that lasts for seconds,
 * stalled streams are ended, and their clients can resume them. So a client that has paused is left
 * alone as long as it harms nobody.
 *
 * <p>Any thread. A message that leaves room in its send queue takes no lock here.
 */
public final class MainWatchLimits {
    /**
     * The usual send queues, which are not charged, together get this fraction of the budget.
     * Others are kept short.
     */
    private static final int QUEUE_BUDGET_DIVISOR = 8;

    /** A message for the JSON gateway is held as it is, as text, and in a buffer of the socket. */
    private static final int JSON_WEIGHT = 4;

    private static final Status ENDED =
            Status.UNAVAILABLE.withDescription(
                    "etcdserver: the client has stopped reading events, and other watches wait for"
                            + " their memory");

    private final MemoryBudget budget;
    private final Runnable endStalledTask = this::endStalledIfStuck;
    private final AtomicInteger usualQueues = new AtomicInteger();

    /** The stream that has been stalled for longest is the first. Guarded by its own lock. */
    private final Set<Stream> stalled = new LinkedHashSet<>();

    MainWatchLimits(MemoryBudget budget) {
        this.budget = budget;
    }

    /**
     * @param retry runs when {@link WatchLimiter#tryReserve} may succeed again
     */
    WatchLimiter newLimiter(Call call, boolean isJson, Runnable retry) {
        long usualQueuesMax =
                budget.callBytesMax() / QUEUE_BUDGET_DIVISOR / ChargingWatchLimiter.QUEUE_BYTES;
        boolean hasShortQueue = usualQueues.get() >= usualQueuesMax && call.keepQueueShort();
        return new Stream(call, retry, isJson ? JSON_WEIGHT : 1, hasShortQueue);
    }

    /**
     * Ends all streams with a long unread message, because those were sent before the wait began.
     * Of the others, it ends the oldest until there is room.
     */
    private void endStalledIfStuck() {
        if (!budget.backlog().isReserveStuck()) {
            return;
        }
        List<Stream> streams;
        synchronized (stalled) {
            streams = List.copyOf(stalled);
        }
        for (Stream stream : streams) {
            if (stream.hasLongUnread || budget.backlog().isReserveStuck()) {
                stream.call.runLater(stream::endIfStalled);
                stream.onClientRead();
            }
        }
    }

    private final class Stream extends ChargingWatchLimiter {
        private final Call call;
        private final AtomicBoolean countsAsUsualQueue;
        private volatile boolean hasLongUnread;

        Stream(Call call, Runnable retry, int weight, boolean hasShortQueue) {
            super(budget, retry, weight, hasShortQueue);
            this.call = call;
            this.countsAsUsualQueue = new AtomicBoolean(!hasShortQueue);
            if (!hasShortQueue) {
                usualQueues.incrementAndGet();
            }
        }

        @Override
        public long chargeOf(WatchEvents events, boolean withPrevKv) {
            long bytes = events.encodedBytes();
            boolean mayGrowLong = withPrevKv && isLong(bytes);
            return bytes * weight * (mayGrowLong ? 1 + PREV_KV_RATIO_MAX : 1);
        }

        @Override
        public @Nullable Grant tryReserve(long bytes, boolean withPrevKv) {
            if (bytes <= TINY_BYTES_MAX
                    || (!isLong(bytes) && memory.backlog().fits(bytes))
                    || memory.backlog().hasReserve(retry)) {
                return Grant.FREE;
            }
            if (memory.backlog().isReserveStuck()) {
                // The caller holds locks, and the release of memory wakes other streams.
                call.runLater(endStalledTask);
            }
            return null;
        }

        /** Previous pairs are charged only once they are sent, so keep them short in a shortage. */
        @Override
        public int prevKvBytesMax(WatchEvents events, int defaultBytesMax) {
            return isLong(events.encodedBytes()) || memory.backlog().fits(defaultBytesMax)
                    ? defaultBytesMax
                    : SHORT_BYTES_MAX;
        }

        @Override
        protected void onUnread(long bytes) {
            synchronized (stalled) {
                hasLongUnread = isLong(bytes);
                stalled.add(this);
            }
        }

        @Override
        protected long roomToSendAhead() {
            return memory.callBytesMax() / 2;
        }

        @Override
        public void onClientRead() {
            // A message is charged before its stream enters the set. So with the reverse order
            // here, no race leaves a charged stream outside of the set.
            synchronized (stalled) {
                stalled.remove(this);
            }
            super.onClientRead();
        }

        private void endIfStalled() {
            if (!call.isReady()) {
                call.evict(ENDED);
            }
        }

        @Override
        public void close() {
            if (countsAsUsualQueue.getAndSet(false)) {
                usualQueues.decrementAndGet();
            }
            super.close();
        }
    }
}

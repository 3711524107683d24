package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.ClientBacklog;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.PauseDetector;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.Collections;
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
 * exceeds half of the budget, or a quarter if their connection has its share already. Short ones
 * wait while it exceeds all of the budget. That is a <i>shortage</i>. If it lasts for seconds, the
 * streams of paused clients are ended, and these can resume them. So a client that has paused is
 * left alone as long as it harms nobody.
 *
 * <p>Any thread. A short message that leaves room in its send queue takes no lock here.
 */
public final class MainWatchLimits {
    /**
     * The usual send queues, which are not charged, together get this fraction of the budget.
     * Others are kept short.
     */
    private static final int QUEUE_BUDGET_DIVISOR = 8;

    /** Streams are ended only after a shortage has lasted this long. */
    private static final int SHORTAGE_SECONDS_MIN = 5;

    /**
     * A shortage is over if no stream was refused for this long. A stream that is woken needs some
     * time to read its events again.
     */
    private static final int CALM_SECONDS = 3;

    private static final Status ENDED =
            Status.UNAVAILABLE.withDescription(
                    "etcdserver: the client has stopped reading events, and other watches wait for"
                            + " their memory");

    private final MemoryBudget budget;
    private final Runnable checkTask = this::checkShortage;
    private final AtomicInteger usualQueues = new AtomicInteger();

    /** The stream that has been stalled for longest is the first. Guarded by its own lock. */
    private final Set<Stream> stalled = new LinkedHashSet<>();

    /** The streams that were refused since the last check. They try again in this order. */
    private final Set<Stream> refused = Collections.synchronizedSet(new LinkedHashSet<>());

    // Only the budget's check writes these.
    private volatile int shortageSeconds;
    private int calmSeconds;

    MainWatchLimits(MemoryBudget budget) {
        this.budget = budget;
    }

    /**
     * @param retry runs when {@link WatchLimiter#tryReserve} may succeed again
     */
    WatchLimiter newLimiter(
            Call call, ConnectionBacklog connection, boolean isJson, Runnable retry) {
        long usualQueuesMax =
                budget.callBytesMax() / QUEUE_BUDGET_DIVISOR / ChargingWatchLimiter.QUEUE_BYTES;
        boolean hasShortQueue = usualQueues.get() >= usualQueuesMax && call.keepQueueShort();
        return new Stream(
                call, connection, retry, ChargingWatchLimiter.weightOf(isJson), hasShortQueue);
    }

    /** Runs once a second during a shortage. */
    private void checkShortage() {
        List<Stream> waiting = List.copyOf(refused);
        waiting.forEach(refused::remove);
        calmSeconds = waiting.isEmpty() ? calmSeconds + 1 : 0;
        if (calmSeconds >= CALM_SECONDS) {
            shortageSeconds = 0;
            return;
        }
        int seconds = shortageSeconds + 1;
        shortageSeconds = seconds;
        budget.backlog().runAtNextCheck(checkTask);
        List<Stream> holders;
        synchronized (stalled) {
            holders = List.copyOf(stalled);
        }
        holders.forEach(Stream::queueCheck);
        waiting.forEach(stream -> stream.retry.run());
    }

    private final class Stream extends ChargingWatchLimiter {
        private final Call call;
        private final AtomicBoolean countsAsUsualQueue;
        private volatile boolean isCheckQueued;

        /** Created at the first check after the client has last read everything. */
        private volatile @Nullable PauseDetector pause;

        Stream(
                Call call,
                ConnectionBacklog connection,
                Runnable retry,
                int weight,
                boolean hasShortQueue) {
            super(budget, connection, retry, weight, hasShortQueue);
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
            if (bytes <= TINY_BYTES_MAX || hasRoomFor(bytes, withPrevKv)) {
                return Grant.FREE;
            }
            refused.add(this);
            memory.backlog().runAtNextCheck(checkTask);
            return null;
        }

        private boolean hasRoomFor(long bytes, boolean withPrevKv) {
            ClientBacklog backlog = memory.backlog();
            if (isLong(bytes)) {
                return backlog.fitsQuarter(bytes)
                        || (hasConnectionRoom() && backlog.hasReserve(retry));
            }
            return backlog.fits(withPrevKv ? bytes + prevKvBytesMaxWhenFull(bytes) : bytes)
                    || backlog.hasReserve(retry);
        }

        @Override
        protected void onUnread() {
            synchronized (stalled) {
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
            pause = null;
            super.onClientRead();
        }

        /** Checks that pile up on a busy loop would see no progress, so only one is queued. */
        private void queueCheck() {
            if (!isCheckQueued) {
                isCheckQueued = true;
                call.runLater(this::endIfPaused);
            }
        }

        /**
         * All paused streams with a long message are ended, because it was sent before the wait
         * began. Of the others, only so many are ended that there is room.
         */
        private void endIfPaused() {
            isCheckQueued = false;
            PauseDetector detector = pause;
            if (detector == null) {
                detector = new PauseDetector(call);
                pause = detector;
            }
            detector.secondPassed();
            if (detector.hasPaused()
                    && shortageSeconds >= SHORTAGE_SECONDS_MIN
                    && (hasLongUnread() || !memory.backlog().isBelowHalf())) {
                call.evict(ENDED);
                onClientRead();
            }
        }

        @Override
        public void close() {
            if (countsAsUsualQueue.getAndSet(false)) {
                usualQueues.decrementAndGet();
            }
            refused.remove(this);
            super.close();
        }
    }
}

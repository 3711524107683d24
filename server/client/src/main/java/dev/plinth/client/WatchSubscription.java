package dev.plinth.client;

import java.util.concurrent.Flow;

/**
 * Delivers a watch to one subscriber of {@link Watches#publish}, as fast as the subscriber requests
 * signals. A {@link WatchSignal} is the watch's creation, a batch of changes, or a progress report.
 * Only the thread in {@link #run} calls the subscriber.
 */
final class WatchSubscription implements Flow.Subscription {
    private final WatchCursor cursor;
    private final Flow.Subscriber<? super WatchSignal> subscriber;

    /** How many more signals the subscriber wants; {@link Long#MAX_VALUE} for all. */
    private long demand;

    private boolean isCancelled;

    /** Whether the subscriber has requested zero or fewer signals, which is an error. */
    private boolean hasInvalidDemand;

    WatchSubscription(WatchCursor cursor, Flow.Subscriber<? super WatchSignal> subscriber) {
        this.cursor = cursor;
        this.subscriber = subscriber;
    }

    /** Delivers signals as the subscriber requests them, until the watch ends. */
    void run() {
        try (cursor) {
            subscriber.onSubscribe(this);
            while (awaitDemand()) {
                WatchSignal signal = cursor.next();
                if (isCancelled()) {
                    return;
                }
                subscriber.onNext(signal);
            }
            // Without a cancellation, only an invalid demand ends the loop.
            if (!isCancelled()) {
                subscriber.onError(new IllegalArgumentException("the demand must be positive"));
            }
        } catch (EtcdException e) {
            if (!isCancelled()) {
                subscriber.onError(e);
            }
        }
    }

    private synchronized boolean isCancelled() {
        return isCancelled;
    }

    /**
     * Waits until the subscriber wants a signal, and subtracts that signal from the demand.
     *
     * @return false if it has cancelled or made an invalid request instead
     */
    private synchronized boolean awaitDemand() {
        try {
            while (demand == 0 && !isCancelled && !hasInvalidDemand) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw EtcdException.interrupted(e);
        }
        if (demand > 0 && demand != Long.MAX_VALUE) {
            demand--;
        }
        return !isCancelled && !hasInvalidDemand;
    }

    @Override
    public synchronized void request(long more) {
        if (more <= 0) {
            hasInvalidDemand = true;
        } else {
            // A negative sum is an overflow.
            demand = demand + more < 0 ? Long.MAX_VALUE : demand + more;
        }
        notifyAll();
    }

    @Override
    public void cancel() {
        synchronized (this) {
            isCancelled = true;
            notifyAll();
        }
        cursor.close();
    }
}

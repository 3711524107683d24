package dev.plinth.server.clients.encoding;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Lets the thread that writes a long response or a stream wait for a slow receiver. So a receiver
 * that does not read only blocks its own call, and does not fill the heap. One thread may wait at a
 * time.
 */
public final class Backpressure implements ResponsePacer {
    private final BooleanSupplier isReady;
    private final BooleanSupplier isOver;
    private final Semaphore signals = new Semaphore(0);

    /**
     * @param isReady whether the receiver accepts more data
     * @param isOver whether the receiver has disconnected, or the call has ended
     */
    public Backpressure(BooleanSupplier isReady, BooleanSupplier isOver) {
        this.isReady = isReady;
        this.isOver = isOver;
    }

    /** Call this after the receiver has become ready or has disconnected. Any thread. */
    public void signal() {
        signals.release();
    }

    @Override
    public boolean awaitRoom() throws InterruptedException {
        while (!isReady.getAsBoolean() && !isOver.getAsBoolean()) {
            // A signal ends this wait at once. The timeout is only a precaution, because a missing
            // signal would block this thread for ever.
            var _ = signals.tryAcquire(1, TimeUnit.SECONDS);
            signals.drainPermits();
        }
        return !isOver.getAsBoolean();
    }
}

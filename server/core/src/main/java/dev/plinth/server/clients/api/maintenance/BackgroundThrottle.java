package dev.plinth.server.clients.api.maintenance;

import dev.plinth.walio.io.Clock;
import java.util.function.LongSupplier;

/**
 * Slows down a snapshot transfer or a defragmentation while clients write. At full speed, a
 * snapshot and its receiver keep two cores busy, and every put waits for one of them. A
 * defragmentation keeps the disk busy. On a quiet member, nothing is delayed. Only the thread that
 * does the transfer or the defragmentation may use this.
 */
final class BackgroundThrottle {
    /** While clients write, the transfer pauses after this many bytes. */
    static final int BURST_BYTES = 256 << 10;

    static final long BURST_PAUSE_NANOS = 1_000_000;

    /** The pause after a step of a defragmentation. It is a few times as long as such a step. */
    static final long STEP_PAUSE_NANOS = 3_000_000;

    /** The member counts as busy for this long after it has applied a new entry. */
    static final long BUSY_NANOS = 100_000_000;

    /** Lets the thread wait. */
    interface Pause {
        void forNanos(long nanos) throws InterruptedException;
    }

    private final LongSupplier appliedIndex;
    private final Clock clock;
    private final Pause pause;
    private long seenIndex;
    private long busyUntilNanos;
    private long burstBytes;

    BackgroundThrottle(LongSupplier appliedIndex, Clock clock, Pause pause) {
        this.appliedIndex = appliedIndex;
        this.clock = clock;
        this.pause = pause;
        this.seenIndex = appliedIndex.getAsLong();
        this.busyUntilNanos = clock.monotonicNanos();
    }

    /** Call this after each piece of the transfer. */
    void afterSending(int bytes) throws InterruptedException {
        burstBytes += bytes;
        if (burstBytes < BURST_BYTES) {
            return;
        }
        burstBytes = 0;
        pauseIfBusy(BURST_PAUSE_NANOS);
    }

    /**
     * Returns what to call after each step of work on the disk. It pauses only in the first quarter
     * of {@code nanosLeft}, the time until the call's deadline, so that the pauses hardly ever make
     * the call time out.
     */
    Runnable betweenSteps(long nanosLeft) {
        long startNanos = clock.monotonicNanos();
        return () -> {
            if (clock.monotonicNanos() - startNanos < nanosLeft / 4) {
                afterStep();
            }
        };
    }

    private void afterStep() {
        try {
            pauseIfBusy(STEP_PAUSE_NANOS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void pauseIfBusy(long nanos) throws InterruptedException {
        long index = appliedIndex.getAsLong();
        long now = clock.monotonicNanos();
        if (index != seenIndex) {
            seenIndex = index;
            busyUntilNanos = now + BUSY_NANOS;
        }
        if (busyUntilNanos - now > 0) {
            pause.forNanos(nanos);
        }
    }
}

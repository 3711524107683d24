package dev.plinth.keyspaces.threads;

import dev.plinth.mvcc.backend.Paced;
import dev.plinth.walio.io.Clock;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;

/**
 * A thread for long computations: hashes, defragmentations and {@code plinth ctl du}. Many
 * keyspaces may compute at once, each on its own thread. The more of these threads are working, the
 * longer each one pauses, so that together they use only a few cores.
 */
final class ComputingThread extends Thread implements Paced {
    /** The thread works for at least this long between two pauses. */
    private static final long BURST_NANOS_MIN = 2_000_000;

    /**
     * At most this much of the time since the last pause counts as work. A longer time was mostly
     * spent waiting, or idle.
     */
    private static final long BURST_NANOS_MAX = 10_000_000;

    private final DoubleSupplier threadsPerCore;
    private final Clock clock;
    private final LongConsumer pause;
    private long burstStartNanos;

    /**
     * @param threadsPerCore returns the number of such threads that are working, divided by the
     *     number of cores that they may use
     * @param pause waits for the given nanoseconds, or until an interrupt
     */
    ComputingThread(Runnable work, DoubleSupplier threadsPerCore, Clock clock, LongConsumer pause) {
        super(work, "shared-compute");
        setDaemon(true);
        this.threadsPerCore = threadsPerCore;
        this.clock = clock;
        this.pause = pause;
        this.burstStartNanos = clock.monotonicNanos();
    }

    @Override
    public void giveWay() {
        long workedNanos = Math.min(clock.monotonicNanos() - burstStartNanos, BURST_NANOS_MAX);
        if (workedNanos >= BURST_NANOS_MIN) {
            // With n threads per core, each may work 1/n of the time, so it pauses n - 1 times as
            // long as it has worked.
            pause.accept((long) (workedNanos * Math.max(0, threadsPerCore.getAsDouble() - 1)));
            burstStartNanos = clock.monotonicNanos();
        }
    }
}

package dev.plinth.keyspaces.threads;

import dev.plinth.mvcc.backend.Paced;
import dev.plinth.walio.io.Clock;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;

/**
 * A thread for hashes, defragmentations and {@code du}. Any number of keyspaces may run such a
 * thread. So each thread pauses in proportion to their number, and together they take no more cores
 * than a few threads would.
 */
final class ComputingThread extends Thread implements Paced {
    /** The thread works for at least this long between two pauses. */
    private static final long BURST_NANOS_MIN = 2_000_000;

    /**
     * At most this much of the time since the last pause counts as work. A longer time was mostly
     * spent waiting, or idle.
     */
    private static final long BURST_NANOS_MAX = 10_000_000;

    private final DoubleSupplier load;
    private final Clock clock;
    private final LongConsumer pause;
    private long beginNanos;

    /**
     * @param load returns the number of such threads that are working, divided by the number of
     *     cores that they may use
     * @param pause waits for the given nanoseconds, or until an interrupt
     */
    ComputingThread(Runnable work, DoubleSupplier load, Clock clock, LongConsumer pause) {
        super(work, "shared-compute");
        setDaemon(true);
        this.load = load;
        this.clock = clock;
        this.pause = pause;
        this.beginNanos = clock.monotonicNanos();
    }

    @Override
    public void giveWay() {
        long workedNanos = Math.min(clock.monotonicNanos() - beginNanos, BURST_NANOS_MAX);
        if (workedNanos >= BURST_NANOS_MIN) {
            pause.accept((long) (workedNanos * Math.max(0, load.getAsDouble() - 1)));
            beginNanos = clock.monotonicNanos();
        }
    }
}

package dev.plinth.keyspaces.threads;

import dev.plinth.mvcc.backend.Paced;
import dev.plinth.walio.io.Clock;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;

/**
 * A thread for hashes, defragmentations and {@code du}. Any number of keyspaces may run one, so
 * each pauses in proportion to their number, and together they take no more cores than a few would.
 */
final class ComputingThread extends Thread implements Paced {
    private static final long BURST_NANOS_MIN = 2_000_000;

    /** A longer time since the last pause was mostly spent waiting, or idle. */
    private static final long BURST_NANOS_MAX = 10_000_000;

    private final DoubleSupplier load;
    private final Clock clock;
    private final LongConsumer pause;
    private long beginNanos;

    /**
     * @param load how many such threads work for each core that they may use
     * @param pause waits for so many nanoseconds, or until an interrupt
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

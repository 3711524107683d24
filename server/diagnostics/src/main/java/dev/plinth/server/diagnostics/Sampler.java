package dev.plinth.server.diagnostics;

import java.util.function.IntSupplier;

/**
 * Picks the calls that {@code plinth ctl top} counts, so that counting costs the same at any load.
 * Up to about 4,000 calls a second, it picks all. Above that, it picks one in 2, 4, 8 and so on at
 * random, and each counts that many times. Large calls are picked more often, because a single one
 * can matter.
 */
final class Sampler {
    /**
     * The rate is adjusted after this many picks, which should take between {@link #STEP_NANOS_MIN}
     * and {@link #STEP_NANOS_MAX}.
     */
    static final int PICKS_PER_STEP = 1024;

    private static final long STEP_NANOS_MIN = 250_000_000L;
    private static final long STEP_NANOS_MAX = 1_000_000_000L;

    private static final int SHIFT_MAX = 12;

    /**
     * The size of a picked call times its weight stays below {@code 2^BYTES_SHIFT} bytes. A call
     * that is larger than that is always picked, with the weight 1.
     */
    private static final int BYTES_SHIFT = 18;

    private final IntSupplier random;

    /** One call in {@code 2^shift} is picked. */
    private volatile int shift;

    // Guarded by the lock of the TrafficRecorder that owns this sampler.
    private int picks;
    private long stepStartNanos;
    private boolean isEstimate;

    /**
     * @param random returns random numbers; must be thread-safe
     */
    Sampler(IntSupplier random, long nowNanos) {
        this.random = random;
        this.stepStartNanos = nowNanos;
    }

    /**
     * Decides whether to pick a call of this size. Returns its weight, which is the number of calls
     * that it stands for, or 0 to skip it. Any thread may call this without a lock.
     */
    int drawWeight(long bytes) {
        int bits = Long.SIZE - Long.numberOfLeadingZeros(bytes);
        int weight = 1 << Math.min(shift, Math.max(0, BYTES_SHIFT - bits));
        return weight == 1 || (random.getAsInt() & (weight - 1)) == 0 ? weight : 0;
    }

    /** Adjusts the sampling rate. Call this for each call that was picked and counted. */
    void recordPick(int weight, long nowNanos) {
        isEstimate |= weight > 1;
        if (++picks < PICKS_PER_STEP) {
            return;
        }
        long nanos = nowNanos - stepStartNanos;
        int change = nanos < STEP_NANOS_MIN ? 1 : nanos > STEP_NANOS_MAX ? -1 : 0;
        shift = Math.clamp((long) shift + change, 0, SHIFT_MAX);
        picks = 0;
        stepStartNanos = nowNanos;
    }

    /** Whether any pick has stood for more than one call, so that the counts are estimates. */
    boolean isEstimate() {
        return isEstimate;
    }
}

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

    /** A pick stands for at most 2 to the power of this many bytes, unless it is larger itself. */
    private static final int BYTES_SHIFT = 18;

    private final IntSupplier random;

    /** One call in 2 to the power of this is picked. */
    private volatile int shift;

    // Guarded by the recorder's lock.
    private int picks;
    private long stepStartNanos;
    private boolean hasSampled;

    /**
     * @param random for any thread
     */
    Sampler(IntSupplier random, long nowNanos) {
        this.random = random;
        this.stepStartNanos = nowNanos;
    }

    /**
     * Decides whether to pick a call of this size. Returns how many calls it then stands for, or 0
     * to skip it. Any thread, without a lock.
     */
    int weigh(long bytes) {
        int bits = Long.SIZE - Long.numberOfLeadingZeros(bytes);
        int weight = 1 << Math.min(shift, Math.max(0, BYTES_SHIFT - bits));
        return weight == 1 || (random.getAsInt() & (weight - 1)) == 0 ? weight : 0;
    }

    /** Call this for each call that was counted. */
    void picked(int weight, long nowNanos) {
        hasSampled |= weight > 1;
        if (++picks < PICKS_PER_STEP) {
            return;
        }
        long nanos = nowNanos - stepStartNanos;
        int change = nanos < STEP_NANOS_MIN ? 1 : nanos > STEP_NANOS_MAX ? -1 : 0;
        shift = Math.clamp((long) shift + change, 0, SHIFT_MAX);
        picks = 0;
        stepStartNanos = nowNanos;
    }

    boolean hasSampled() {
        return hasSampled;
    }
}

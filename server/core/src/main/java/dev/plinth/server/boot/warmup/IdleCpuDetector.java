package dev.plinth.server.boot.warmup;

import dev.plinth.walio.io.Clock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Tells the warm-up whether there is spare CPU time. The machine must have an idle core, and this
 * process must use at most half of the CPU time that it is allowed. That includes its work for
 * clients and its JIT compilers. To measure this, the detector keeps a credit, which grows by half
 * of the allowed CPU time, and shrinks by the CPU time used.
 *
 * <p>A low priority for the warm-up would not be enough, because the process could still use up its
 * CPU quota. Also, each garbage collection would wait for the starved warm-up thread, which delays
 * all requests. Not thread-safe.
 */
final class IdleCpuDetector {
    /**
     * The highest credit. More would allow a burst that exceeds a container's CPU quota. This is
     * two of the 10 ms steps in which the kernel counts CPU time.
     */
    static final long CREDIT_NANOS_MAX = 20_000_000;

    /**
     * The highest debt. It is limited, because a CPU quota also forgets what was used in earlier
     * periods.
     */
    static final long DEBT_NANOS_MAX = 50_000_000;

    private final int millicores;
    private final Clock clock;
    private final LongSupplier usedNanos;
    private final BooleanSupplier hasIdleCore;
    private long lastNanos;
    private long lastUsedNanos;
    private long creditNanos;

    /**
     * @param millicores the CPU time that the process may use, in thousandths of a core
     * @param usedNanos the CPU time that the process has used so far
     */
    IdleCpuDetector(
            int millicores, Clock clock, LongSupplier usedNanos, BooleanSupplier hasIdleCore) {
        this.millicores = millicores;
        this.clock = clock;
        this.usedNanos = usedNanos;
        this.hasIdleCore = hasIdleCore;
        this.lastNanos = clock.monotonicNanos();
        this.lastUsedNanos = usedNanos.getAsLong();
    }

    /** Updates the credit, and returns whether there is spare CPU time now. */
    boolean hasSpareCpu() {
        long now = clock.monotonicNanos();
        long used = usedNanos.getAsLong();
        // Half of the CPU time that the process was allowed since the last call.
        long earned = (now - lastNanos) / 1000 * millicores / 2;
        creditNanos =
                Math.clamp(
                        creditNanos + earned - (used - lastUsedNanos),
                        -DEBT_NANOS_MAX,
                        CREDIT_NANOS_MAX);
        lastNanos = now;
        lastUsedNanos = used;
        return creditNanos > 0 && hasIdleCore.getAsBoolean();
    }
}

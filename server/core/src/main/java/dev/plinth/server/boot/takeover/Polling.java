package dev.plinth.server.boot.takeover;

import dev.plinth.walio.io.Clock;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Waits for a condition by checking it every few milliseconds, where no event reports it. */
final class Polling {
    static final Duration FOR_EVER = Duration.ofNanos(Long.MAX_VALUE);

    private static final long PAUSE_NANOS = 5_000_000;

    private Polling() {}

    /** Waits until the condition is true. Returns false if the time is over first. */
    static boolean until(BooleanSupplier condition, Duration limit, Clock clock) {
        long begin = clock.monotonicNanos();
        while (!condition.getAsBoolean()) {
            if (clock.monotonicNanos() - begin > limit.toNanos()) {
                return false;
            }
            pause();
        }
        return true;
    }

    /** Waits for the time between two checks. */
    static void pause() {
        LockSupport.parkNanos(PAUSE_NANOS);
    }
}

package dev.plinth.server.sim;

import dev.plinth.walio.io.Clock;

/** A member's clock. Its monotonic time runs slightly fast or slow, but never backwards. */
public final class SimulatedClock implements Clock {
    private static final long EPOCH_MILLIS = 1_700_000_000_000L;

    private final Timeline time;
    private final double speed;
    private long wallErrorMillis;

    public SimulatedClock(Timeline time, double speed) {
        this.time = time;
        this.speed = speed;
    }

    @Override
    public long monotonicNanos() {
        return 1_000_000_000L + (long) (time.now() * speed);
    }

    @Override
    public long wallMillis() {
        return EPOCH_MILLIS + monotonicNanos() / 1_000_000 + wallErrorMillis;
    }

    /** Makes the time of day jump, so that it is wrong by this much. */
    public void setWallError(long millis) {
        wallErrorMillis = millis;
    }

    public long wallErrorMillis() {
        return wallErrorMillis;
    }

    /** Converts a duration on this clock to simulated time, rounded up. */
    public long toReal(long nanos) {
        return (long) (nanos / speed) + 2;
    }
}

package dev.plinth.server.agent;

import dev.plinth.walio.io.Clock;
import java.util.function.LongSupplier;
import java.util.function.LongToIntFunction;

/**
 * Turns a component into an {@link Agent}, so that a thread can run it. Unlike an agent, the
 * component needs the current time as an argument of its {@code doWork}.
 *
 * @param turn the component's {@code doWork}; it gets the monotonic time in nanoseconds, and
 *     returns the amount of work done
 * @param idleNanos the longest pause when there is no work
 */
public record AgentAdapter(String name, LongToIntFunction turn, Clock clock, LongSupplier idleNanos)
        implements Agent {
    @Override
    public int doWork() {
        return turn.applyAsInt(clock.monotonicNanos());
    }

    @Override
    public long idleNanosMax() {
        return idleNanos.getAsLong();
    }
}

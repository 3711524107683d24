package dev.plinth.server.agent;

import dev.plinth.walio.io.Clock;
import java.util.function.LongSupplier;
import java.util.function.LongToIntFunction;

/**
 * Makes an agent, which a thread can run, of a component whose {@code doWork} expects the current
 * time. Like an agent's, it returns the amount of work done.
 *
 * @param turn the component's {@code doWork}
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

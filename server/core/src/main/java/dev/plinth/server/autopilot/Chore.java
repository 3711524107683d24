package dev.plinth.server.autopilot;

import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides about one kind of action. It asks no one and reads no clock: {@code now} is the time in
 * nanoseconds since the autopilot's start. One thread.
 */
interface Chore {
    sealed interface Plan {}

    /**
     * There is something to do, but the chore's own rules forbid it.
     *
     * @param reason for people. It is logged whenever it changes
     */
    record Hold(String reason) implements Plan {}

    /**
     * Something to do.
     *
     * @param reason for the log
     * @param work completes with the result, for the log
     */
    record Step(Action action, String reason, Function<Controls, CompletionStage<String>> work)
            implements Plan {}

    Action action();

    /** Is called once per interval. Returns whether it is worth asking the other members. */
    boolean observe(Situation here, long now);

    /** What to do if the cluster allows it; null for nothing. Changes nothing. */
    @Nullable Plan plan(Situation here, ClusterSurvey survey, long now);

    /** Whether the last plan still stands although {@link #observe} has returned false. */
    default boolean keepsPlan(Situation here) {
        return false;
    }

    /** The last planned step was taken and has ended. */
    void ended(boolean hasSucceeded, Situation here, long now);
}

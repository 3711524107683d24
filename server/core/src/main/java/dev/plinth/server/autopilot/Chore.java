package dev.plinth.server.autopilot;

import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides about one kind of action. It asks no one and reads no clock: {@code now} is the time in
 * nanoseconds since the autopilot's start. One thread.
 */
interface Chore {
    /**
     * Something to do.
     *
     * @param reason for the log
     * @param work completes with the result, for the log
     */
    record Step(Action action, String reason, Function<Controls, CompletionStage<String>> work) {}

    /** Is called once per interval. Returns whether it is worth asking the other members. */
    boolean observe(Situation here, long now);

    /** What to do if the cluster allows it; null for nothing. Changes nothing. */
    @Nullable Step plan(Situation here, ClusterSurvey survey, long now);

    /** The last planned step was taken and has ended. */
    void ended(boolean hasSucceeded, Situation here, long now);
}

package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * One feature of the steward, such as repair or the autopilot. It says when a survey is worth
 * making and which step it wants, and logs what comes of that. Only the steward's thread calls it;
 * {@code now} is the time in nanoseconds since the steward's start.
 */
public interface Reconciler {
    /**
     * How a step has ended.
     *
     * @param text its result or its error, for the log
     */
    record Outcome(boolean hasSucceeded, String text, long nanos) {}

    /** Whether it wants a survey. It is called in each turn of the steward. */
    boolean isDue(LocalState here, long now);

    /** Whether the survey begins with a linearizable read, which is slow if there is no quorum. */
    default boolean needsQuorum(LocalState here) {
        return true;
    }

    /** Gathers other facts first. Completes with the URLs to ask beside those of the members. */
    default CompletionStage<List<String>> prepare(LocalState here, long now) {
        return CompletableFuture.completedStage(List.of());
    }

    /** The next step. It is only taken if the next survey leads to it too. */
    Step decide(Survey survey, long now);

    /**
     * Tells it that its step must wait, because the step is not safe or another member has its
     * turn.
     */
    void waits(String reason, long now);

    /** Tells it that its step must wait, because a keyspace objects. */
    default void refused(String reason, long now) {
        waits(reason, now);
    }

    /** Returns the conditions that say why its steps wait, for the member's report. Any thread. */
    default Stream<LoggedCondition> conditions() {
        return Stream.empty();
    }

    /** Tells it that the steward takes its step. */
    default void began(LocalState here) {}

    /** Tells it that its step has ended. A step that has failed may still take effect. */
    void ended(Step step, Outcome outcome, LocalState here, long now);
}

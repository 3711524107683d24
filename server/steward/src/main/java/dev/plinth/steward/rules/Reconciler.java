package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * One feature of the steward, such as repair or the autopilot. It says when a survey is worth
 * making and which step it wants, and logs the outcome. Only the steward's thread calls it. In all
 * methods, {@code here} is this member's own state, and {@code now} is the time in nanoseconds
 * since the steward's start.
 */
public interface Reconciler {
    /**
     * How a step has ended.
     *
     * @param text its result or its error, for the log
     */
    record Outcome(boolean hasSucceeded, String text, long durationNanos) {}

    /**
     * Whether the reconciler wants a survey, which collects the other members' reports. The steward
     * calls this in each of its turns.
     */
    boolean isDue(LocalState here, long now);

    /** Whether the survey begins with a linearizable read, which is slow if there is no quorum. */
    default boolean checksQuorumFirst(LocalState here) {
        return true;
    }

    /**
     * Gathers the reconciler's own facts before a survey. Completes with the peer URLs that the
     * survey should ask in addition to those of the members.
     */
    default CompletionStage<List<String>> prepare(LocalState here, long now) {
        return CompletableFuture.completedStage(List.of());
    }

    /**
     * Returns the step that the reconciler wants. The steward only takes a step after two surveys
     * in a row have led to that kind of step.
     */
    Step decide(Survey survey, long now);

    /**
     * Tells the reconciler that no step is taken now: its step is not safe, another member is busy,
     * or it has itself decided to wait. The reason is empty if there is nothing to do.
     */
    void onWait(String reason, long now);

    /** Tells the reconciler that its step must wait, because a keyspace objects. */
    default void onKeyspaceObjection(String reason, long now) {
        onWait(reason, now);
    }

    /** Returns the conditions that say why its steps wait, for the member's report. Any thread. */
    default Stream<LoggedCondition> conditions() {
        return Stream.empty();
    }

    /** Tells the reconciler that the steward begins the step which it has last decided on. */
    default void onStepBegan(LocalState here) {}

    /**
     * Tells the reconciler that its step has ended. A step that has failed may still take effect.
     */
    void onStepEnded(Step step, Outcome outcome, LocalState here, long now);
}

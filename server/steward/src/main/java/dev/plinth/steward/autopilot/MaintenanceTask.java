package dev.plinth.steward.autopilot;

import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the {@link Autopilot} should take one kind of action, such as a defragmentation. It
 * sends no request and reads no clock, but gets all facts as arguments. One thread uses it.
 */
interface MaintenanceTask {
    sealed interface Plan {}

    /**
     * There is something to do, but the maintenance task's own rules forbid it.
     *
     * @param reason text for the operator. It is logged whenever it changes
     */
    record Blocked(String reason) implements Plan {}

    /**
     * There is something to do, and this is the step for it.
     *
     * @param reason for the log
     */
    record Act(Action action, String reason, Step step) implements Plan {}

    Action action();

    /**
     * Looks at the member's own state, once per autopilot interval. Returns whether the autopilot
     * should survey the other members and then call {@link #plan}.
     */
    boolean observe(LocalState here, long now);

    /**
     * Returns what the task wants to do if the cluster allows it; null if there is nothing to do.
     * This method has no side effects.
     */
    @Nullable Plan plan(LocalState here, Survey survey, long now);

    /**
     * Whether the last plan still stands although {@link #observe} has returned false. By default
     * it does not. {@code LeaderPlacement} overrides this, because it only asks for a survey every
     * few intervals.
     */
    default boolean keepsPlan(LocalState here) {
        return false;
    }

    /** Notes that the last planned step begins. */
    default void onStepBegan(LocalState here) {}

    /** Notes that the step which began last has ended. */
    void onStepEnded(boolean hasSucceeded, LocalState here, long now);
}

package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * The base class for wrappers of a reconciler. It passes all calls on, and tells the subclass when
 * an attempt is over. In an <em>attempt</em>, a reconciler that is due either takes one step or has
 * to wait.
 */
abstract class ForwardingReconciler implements Reconciler {
    private final Reconciler inner;

    ForwardingReconciler(Reconciler inner) {
        this.inner = inner;
    }

    /**
     * Is called when an attempt is over: either its step has ended, or no step was taken.
     *
     * @param hasActed whether a step was taken, even if it has failed
     */
    abstract void onAttemptEnded(boolean hasActed, long now);

    @Override
    public boolean isDue(LocalState here, long now) {
        return inner.isDue(here, now);
    }

    @Override
    public boolean checksQuorumFirst(LocalState here) {
        return inner.checksQuorumFirst(here);
    }

    @Override
    public CompletionStage<List<String>> prepare(LocalState here, long now) {
        return inner.prepare(here, now);
    }

    @Override
    public Step decide(Survey survey, long now) {
        return inner.decide(survey, now);
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return inner.conditions();
    }

    @Override
    public void onWait(String reason, long now) {
        inner.onWait(reason, now);
        onAttemptEnded(/* hasActed= */ false, now);
    }

    @Override
    public void onKeyspaceObjection(String reason, long now) {
        inner.onKeyspaceObjection(reason, now);
        onAttemptEnded(/* hasActed= */ false, now);
    }

    @Override
    public void onStepBegan(LocalState here) {
        inner.onStepBegan(here);
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {
        inner.onStepEnded(step, outcome, here, now);
        onAttemptEnded(/* hasActed= */ true, now);
    }
}

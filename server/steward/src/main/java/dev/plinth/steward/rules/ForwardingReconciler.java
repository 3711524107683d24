package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * The base class for wrappers of a reconciler. It passes all calls on, and tells the subclass when
 * an attempt is over.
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
    abstract void attempted(boolean hasActed, long now);

    @Override
    public boolean isDue(LocalState here, long now) {
        return inner.isDue(here, now);
    }

    @Override
    public boolean needsQuorum(LocalState here) {
        return inner.needsQuorum(here);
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
    public void waits(String reason, long now) {
        inner.waits(reason, now);
        attempted(/* hasActed= */ false, now);
    }

    @Override
    public void refused(String reason, long now) {
        inner.refused(reason, now);
        attempted(/* hasActed= */ false, now);
    }

    @Override
    public void began(LocalState here) {
        inner.began(here);
    }

    @Override
    public void ended(Step step, Outcome outcome, LocalState here, long now) {
        inner.ended(step, outcome, here, now);
        attempted(/* hasActed= */ true, now);
    }
}

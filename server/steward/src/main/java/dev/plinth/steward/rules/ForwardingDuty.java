package dev.plinth.steward.rules;

import dev.plinth.steward.survey.Situation;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** A duty that adds something to another one. */
abstract class ForwardingDuty implements Duty {
    private final Duty inner;

    ForwardingDuty(Duty inner) {
        this.inner = inner;
    }

    /** An attempt is over, with or without a step. */
    abstract void attempted(boolean hasActed, long now);

    @Override
    public boolean isDue(Situation here, long now) {
        return inner.isDue(here, now);
    }

    @Override
    public boolean needsQuorum(Situation here) {
        return inner.needsQuorum(here);
    }

    @Override
    public CompletionStage<List<String>> prepare(Situation here, long now) {
        return inner.prepare(here, now);
    }

    @Override
    public Step decide(Survey survey, long now) {
        return inner.decide(survey, now);
    }

    @Override
    public Stream<Notice> notices() {
        return inner.notices();
    }

    @Override
    public void waits(String reason, long now) {
        inner.waits(reason, now);
        attempted(false, now);
    }

    @Override
    public void refused(String reason, long now) {
        inner.refused(reason, now);
        attempted(false, now);
    }

    @Override
    public void began(Situation here) {
        inner.began(here);
    }

    @Override
    public void ended(Step step, Outcome outcome, Situation here, long now) {
        inner.ended(step, outcome, here, now);
        attempted(true, now);
    }
}

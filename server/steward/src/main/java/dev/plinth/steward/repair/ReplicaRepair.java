package dev.plinth.steward.repair;

import dev.plinth.server.observability.Log;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.stream.Stream;

/**
 * The reconciler that restarts a keyspace's damaged replica, so that the member replaces it with a
 * new one. Until the other replicas can do without the damaged one, it keeps serving what it can.
 */
public final class ReplicaRepair implements Reconciler {
    private final FoundDamage damage;
    private final LoggedCondition refusal;

    public ReplicaRepair(FoundDamage damage, Log log) {
        this.damage = damage;
        this.refusal = LoggedCondition.forOperator("going on with damaged files", log::error);
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        return damage.text() != null;
    }

    @Override
    public boolean needsQuorum(LocalState here) {
        return false;
    }

    @Override
    public Step decide(Survey survey, long now) {
        return damage.text() == null ? new Step.Wait("") : new Step.Restart();
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return damage.text() == null ? Stream.empty() : Stream.of(refusal);
    }

    @Override
    public void waits(String reason, long now) {
        refusal.because(reason);
    }

    @Override
    public void ended(Step step, Outcome outcome, LocalState here, long now) {}
}

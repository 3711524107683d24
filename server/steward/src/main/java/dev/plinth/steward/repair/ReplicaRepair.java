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
 * new one. The steward delays the restart until the other replicas can do without the damaged one.
 * Until then, the damaged replica keeps serving what it can.
 */
public final class ReplicaRepair implements Reconciler {
    private final FoundDamage damage;
    private final LoggedCondition repairBlocked;

    public ReplicaRepair(FoundDamage damage, Log log) {
        this.damage = damage;
        this.repairBlocked = LoggedCondition.forOperator("going on with damaged files", log::error);
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        return damage.isKnown();
    }

    @Override
    public boolean checksQuorumFirst(LocalState here) {
        // A damaged replica may have stopped applying entries, so its read would only time out.
        return false;
    }

    @Override
    public Step decide(Survey survey, long now) {
        return damage.isKnown() ? new Step.Restart() : Step.NOTHING_TO_DO;
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return damage.isKnown() ? Stream.of(repairBlocked) : Stream.empty();
    }

    @Override
    public void onWait(String reason, long now) {
        repairBlocked.setReason(reason);
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {}
}

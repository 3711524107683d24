package dev.plinth.steward.autopilot;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import org.jspecify.annotations.Nullable;

/**
 * Makes this learner a voter, for {@code --become-voter}. The {@link Survey} of the cluster
 * includes a linearizable read, which proves that the learner has caught up. So the learner needs
 * no help from the leader, which may run etcd.
 */
final class Promotion implements MaintenanceTask {
    private static final int PAUSE_INTERVALS = 5;

    private final AutopilotInterval interval;
    private long nextAttemptNanos;

    Promotion(AutopilotInterval interval) {
        this.interval = interval;
    }

    @Override
    public Action action() {
        return Action.PROMOTE;
    }

    /** Whether a promotion is due. */
    @Override
    public boolean observe(LocalState here, long now) {
        return here.isLearner() && now >= nextAttemptNanos;
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        ClusterMember self = here.member(here.selfId());
        if (self == null || !self.isLearner()) {
            return null;
        }
        if (!survey.hasQuorum()) {
            return new Blocked("this learner has not caught up, or " + Safety.NO_QUORUM);
        }
        return new Act(
                Action.PROMOTE,
                "this learner runs with --become-voter and has applied all entries up to "
                        + here.appliedIndex(),
                new Step.Promote(self));
    }

    @Override
    public void onStepEnded(boolean hasSucceeded, LocalState here, long now) {
        nextAttemptNanos = now + interval.toNanos(PAUSE_INTERVALS);
    }
}

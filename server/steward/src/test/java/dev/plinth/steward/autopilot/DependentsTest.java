package dev.plinth.steward.autopilot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.TestClock;
import dev.plinth.steward.Steward;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

/** The steward takes no step to which the other groups on its members object. */
class DependentsTest {
    private final FakeCluster cluster = new FakeCluster(1, 0, 0, 0, 0, 0);

    @Test
    void learnerGetsItsVoteOnlyWhenTheyAgree() {
        FakeMember learner = cluster.addLearner(true);
        learner.dependents = new Objecting();
        cluster.pass(30);
        assertThat(cluster.actions).isEmpty();
        assertThat(learner.log.has("no vote for 6")).isTrue();
        learner.dependents = DependentGroups.NONE;
        cluster.pass(30);
        assertThat(cluster.actions).containsExactly("m6 promotes itself");
    }

    @Test
    void membersThatStopCountAsAbsent() {
        cluster.member(4).steward.stop();
        assertThat(reasonAgainst(new Step.Stop())).isEqualTo("not without [1, 4]");
        assertThat(reasonAgainst(new Step.Restart())).isEqualTo("1 stays without [1, 4]");
        assertThat(reasonAgainst(new Step.Remove(cluster.member(2).listed(), "")))
                .isEqualTo("2 stays without [4]");
    }

    private String reasonAgainst(Step step) {
        FakeMember member = cluster.member(1);
        member.dependents = new Objecting();
        Wish wish = new Wish(step, new CompletableFuture<>());
        long second = FakeCluster.SECOND;
        Steward steward =
                new Steward(
                        member,
                        member,
                        List.of(wish),
                        new Steward.Times(second, second, second),
                        TestClock.ofNanos(cluster::now));
        for (int turn = 0; turn < 20; turn++) {
            steward.doWork();
            cluster.deliverAll();
        }
        assertThat(steward.flags()).isEmpty();
        return wish.reason().getNow("none");
    }

    private record Wish(Step step, CompletableFuture<String> reason) implements Reconciler {
        @Override
        public boolean isDue(LocalState here, long now) {
            return !reason.isDone();
        }

        @Override
        public Step decide(Survey survey, long now) {
            return step;
        }

        @Override
        public void onWait(String why, long now) {
            reason.complete(why);
        }

        @Override
        public void onStepEnded(Step taken, Outcome outcome, LocalState here, long now) {
            reason.complete("taken");
        }
    }

    private final class Objecting implements DependentGroups {
        @Override
        public CompletionStage<Void> checkPromotion(long id) {
            return refuse("no vote for " + id);
        }

        @Override
        public CompletionStage<Void> checkAbsence(Set<Long> ids) {
            return refuse("not without " + new TreeSet<>(ids));
        }

        @Override
        public CompletionStage<Void> checkRemoval(long id, Set<Long> absent) {
            return refuse(id + " stays without " + new TreeSet<>(absent));
        }

        private CompletionStage<Void> refuse(String reason) {
            return cluster.soon()
                    .thenCompose(_ ->
                            CompletableFuture.failedStage(
                                    RefusedException.withUnknownStatus(reason)));
        }
    }
}

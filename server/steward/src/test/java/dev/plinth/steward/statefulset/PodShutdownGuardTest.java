package dev.plinth.steward.statefulset;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import dev.plinth.steward.survey.Surveys;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Member 1 is deleted while member 3 is down, so the quorum needs it. */
class PodShutdownGuardTest {
    private static final long SECOND = 1_000_000_000L;

    private final PodShutdownGuard shutdownGuard;
    private final CompletableFuture<Void> mayStop;

    PodShutdownGuardTest() throws ConfigException {
        var config =
                WholeMember.config(
                        List.of(
                                "--stateful-set",
                                "--name=db-1",
                                "--initial-advertise-peer-urls=http://db-1.db:2380"));
        var api =
                (Kubernetes.Api)
                        Proxy.newProxyInstance(
                                Kubernetes.Api.class.getClassLoader(),
                                new Class<?>[] {Kubernetes.Api.class},
                                (_, _, _) -> new StatefulSetSize(3, 3));
        shutdownGuard =
                new PodShutdownGuard(new Pod(config, api, Runnable::run, QuietLog.create()));
        mayStop = shutdownGuard.requestShutdown();
    }

    private static Report.Running report(long id, long leaderId) {
        List<ClusterMember> members =
                LongStream.rangeClosed(1, 3)
                        .mapToObj(n ->
                                new ClusterMember(n, "m" + n, List.of("" + n), List.of(), false))
                        .toList();
        return new Report.Running(7, id, leaderId, 10, members, Set.of(), 1, Set.of(), null);
    }

    private static Survey survey(long leaderId) {
        Reports reports = new Reports(Map.of("2", report(2, leaderId)));
        return Surveys.of(report(1, leaderId), Set.of(2L), Set.of(1L, 2L), reports);
    }

    private Step turn(Survey survey, long now) {
        var _ = shutdownGuard.isDue(survey.here(), now);
        var _ = shutdownGuard.prepare(survey.here(), now);
        return shutdownGuard.decide(survey, now);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 2})
    void aPauseIsNoTimeWithoutALeader(long leaderId) {
        Survey survey = survey(leaderId);
        var _ = turn(survey, 0);

        assertThat(shutdownGuard.decide(survey, 20 * SECOND)).isEqualTo(new Step.Stop());
        assertThat(turn(survey, 20 * SECOND)).isEqualTo(new Step.Stop());
        assertThat(mayStop).isNotDone();
    }

    @Test
    void stopsAfterFiveSecondsWithoutALeader() {
        long now = 0;
        for (; now <= 5 * SECOND; now += SECOND / 10) {
            var _ = turn(survey(0), now);
        }
        assertThat(mayStop).isNotDone();

        var _ = turn(survey(0), now);
        assertThat(mayStop).isDone();
    }
}

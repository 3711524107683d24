package dev.plinth.steward.statefulset;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.survey.AutopilotStatus;
import java.lang.reflect.Proxy;
import java.util.List;
import org.junit.jupiter.api.Test;

class StatefulSetReconcilerTest {
    private static <T> T unused(Class<T> type) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, _) -> {
                            throw new AssertionError("unexpected call of " + method);
                        }));
    }

    private static List<Boolean> needOperator(StatefulSetReconciler reconciler, String reason) {
        reconciler.onWait(reason, 0);
        return reconciler
                .conditions()
                .map(LoggedCondition::text)
                .filter(text -> !text.isEmpty())
                .map(text -> text.startsWith(AutopilotStatus.NEEDS_OPERATOR))
                .toList();
    }

    @Test
    void scaleUpOnlyNeedsTheOperatorIfThereIsNoRoomForALearner() throws ConfigException {
        var config =
                WholeMember.config(
                        List.of(
                                "--stateful-set",
                                "--name=db-0",
                                "--initial-advertise-peer-urls=http://db-0.db:2380"));
        Pod pod = new Pod(config, unused(Kubernetes.Api.class), Runnable::run, QuietLog.create());
        StatefulSetReconciler reconciler =
                new StatefulSetReconciler(pod, unused(Pod.MemberLifecycle.class));

        assertThat(needOperator(reconciler, "db-3 is not a voter yet")).containsExactly(false);
        assertThat(needOperator(reconciler, Safety.TOO_MANY_LEARNERS)).containsExactly(true);
        assertThat(needOperator(reconciler, "cannot add x: " + ReplicaRules.TOO_MANY_LEARNERS))
                .containsExactly(true);
        assertThat(needOperator(reconciler, "")).isEmpty();
    }
}

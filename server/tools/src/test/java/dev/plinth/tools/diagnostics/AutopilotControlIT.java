package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.steward.survey.AutopilotStatus;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code ctl autopilot} against two members with an autopilot and one that runs etcd. */
class AutopilotControlIT {
    private static final List<String> FLAGS =
            List.of("--autopilot", "--autopilot-interval=50ms", "--compat-version=3.5");
    private static final String HELD = "it is paused until";

    @TempDir private Path dir = Path.of("");

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private static Ctl ctl(ClusterNode member, String words) {
        return Ctl.run(
                List.of("--endpoints=" + member.endpoint(), "--command-timeout=30s"),
                words.split(" ", -1));
    }

    @Test
    void pauseHoldsForAllMembersThroughRestartsUntilItIsResumed() {
        ClusterNode first = ClusterNode.plinth("m1", dir);
        ClusterNode second = ClusterNode.plinth("m2", dir);
        ClusterNode etcd = ClusterNode.etcd("m3", dir);
        members.addAll(List.of(first, second, etcd));
        String cluster = ClusterNode.cluster(members);
        members.forEach(each -> each.start(cluster, "new", each.isEtcd() ? List.of() : FLAGS));
        members.forEach(each -> each.process().awaitReady());
        assertThat(ctl(first, "autopilot status").text())
                .isEqualTo("Autopilot is not paused.\nm1: active\nm2: active\nm3: off\n");
        assertThat(ctl(etcd, "autopilot pause").err()).contains("this endpoint is etcd");

        assertThat(ctl(first, "autopilot pause").text()).startsWith("Autopilot is paused.");
        assertThat(ctl(etcd, "alarm list").text()).isEmpty();
        var _ =
                MaintenanceGrpc.newBlockingStub(first.channel())
                        .alarm(
                                AlarmRequest.newBuilder()
                                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                                        .setAlarm(AlarmType.NOSPACE)
                                        .setMemberID(first.id())
                                        .build());
        second.process().awaitLine(HELD);
        String since =
                ctl(second, "autopilot status -w json").json(AutopilotStatus.class).pausedSince();
        assertThat(since).isNotNull();

        first.process().stop();
        assertThat(ctl(second, "autopilot status -w table").text()).contains("does not respond");
        second.process().kill();
        first.startAgain();
        second.startAgain();
        first.process().awaitReady().awaitLine(HELD);
        second.process().awaitReady().awaitLine(HELD);
        // A second pause changes nothing, and works under the alarm.
        var _ = ctl(second, "autopilot pause").text();
        assertThat(ctl(second, "autopilot status").text())
                .contains(
                        "paused since " + since, "m1: paused\n  holds back lift-nospace: " + HELD);
        assertThat(Http.get(first.endpoint(), "/metrics"))
                .contains(
                        "plinth_autopilot_paused 1",
                        "plinth_autopilot_held_back{action=\"lift-nospace\"} 1");

        second.process().stop();
        second.start(cluster, "new", List.of("--compat-version=3.5")).process().awaitReady();
        assertThat(ctl(second, "autopilot resume").text()).isEqualTo("Autopilot is resumed.\n");
        first.process().awaitLine("lifted the alarm");
    }
}

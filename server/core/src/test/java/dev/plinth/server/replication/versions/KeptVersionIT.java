package dev.plinth.server.replication.versions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.DowngradeRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Members that take over from the real etcd keep its version until an operator raises it. */
class KeptVersionIT {
    private static final String OLD = "{\"etcdserver\":\"3.5.30\",\"etcdcluster\":\"3.5.0\"";
    private static final String NEW = "{\"etcdserver\":\"3.7.4\",\"etcdcluster\":\"3.7.0\"";
    private static final String RAISED = "\"to\":\"3.7\"";

    @TempDir Path dir;

    private List<ClusterNode> members = List.of();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void upgradeWaitsForEveryMemberAndOutlastsARestart() {
        ClusterNode a = ClusterNode.etcd("a", dir);
        ClusterNode b = ClusterNode.etcd("b", dir);
        found(a, b);
        a.process().stop();
        a.startAgainAsPlinth().process().awaitReady();
        assertThatThrownBy(() -> upgrade(a, "3.7"))
                .hasMessageContaining("member %x supports only 3.5", b.id());
        assertThatThrownBy(() -> upgrade(b, "3.7")).hasMessageContaining("unknown method");

        b.process().stop();
        b.startAgainAsPlinth().process().awaitReady();
        assertThat(List.of(version(a), version(b))).allMatch(text -> text.startsWith(OLD));
        assertThatThrownBy(() -> upgrade(a, "3.8")).hasMessageContaining("supports only 3.7");
        assertThatThrownBy(() -> upgrade(a, "new")).hasMessageContaining("must look like 3.7");
        assertThat(upgrade(a, "3.7")).isEqualTo("3.5");

        b.process().awaitLine(RAISED);
        assertThat(List.of(version(a), version(b))).allMatch(text -> text.startsWith(NEW));
        assertThat(Http.get(b.endpoint(), "/metrics"))
                .contains("etcd_server_version{server_version=\"3.7.4\"} 1");
        b.process().stop();
        b.startAgain().process().awaitReady();
        assertThat(version(b)).startsWith(NEW);
        assertThat(upgrade(b, "v3.7.4")).isEqualTo("3.7");
        assertThatThrownBy(() -> upgrade(b, "3.6")).hasMessageContaining("only a downgrade");
    }

    @Test
    void etcdTakesItsDirectoryBackUnlessTheFlagNamesANewerVersion() {
        ClusterNode only = ClusterNode.etcd("a", dir);
        found(only);
        only.process().stop();
        only.startAgainAsPlinth().process().awaitReady();
        assertThat(version(only)).startsWith(OLD);
        only.process().kill();
        only.startAgainAsEtcd().process().awaitReady();
        only.process().stop();

        ClusterNode pinned = ClusterNode.plinth("a", dir);
        members = List.of(only, pinned);
        pinned.start(ClusterNode.cluster(List.of(pinned)), "new", List.of("--compat-version=3.7"));
        pinned.process().awaitStartLine(RAISED);
    }

    @Test
    void memberThatReturnsAfterADowngradeRaisesTheVersionAgain() {
        ClusterNode only = ClusterNode.etcd("a", dir);
        found(only);
        only.process().stop();
        only.startAgainAsPlinth().process().awaitReady();
        assertThat(upgrade(only, "3.6")).isEqualTo("3.5");
        Http.post(
                only.endpoint(),
                "/v3/maintenance/downgrade",
                "{\"action\":\"ENABLE\",\"version\":\"3.5.0\"}");
        only.process().awaitLine("\"from\":\"3.6\",\"to\":\"3.5\"");
        only.process().awaitLine("saved snapshot to disk");
        only.process().stop();
        only.startAgainAsEtcd().process().awaitReady();
        only.process().awaitStartLine("the cluster has been downgraded");
        only.process().stop();

        only.startAgainAsPlinth().process().awaitStartLine("\"to\":\"3.6\"");
        assertThat(version(only)).contains("\"etcdcluster\":\"3.6.0\"");
    }

    private void found(ClusterNode... nodes) {
        members = List.of(nodes);
        members.forEach(node -> node.start(ClusterNode.cluster(members), "new", List.of()));
        // etcd also logs the version before it proposes it. A stop at that time would leave none.
        members.forEach(node -> node.process().awaitStartLine("set initial cluster version"));
    }

    private static String version(ClusterNode node) {
        var _ = node.revision();
        return Http.get(node.endpoint(), "/version");
    }

    private static String upgrade(ClusterNode through, String version) {
        var _ = through.revision();
        return MaintenanceGrpc.newBlockingStub(through.channel())
                .withDeadlineAfter(30, TimeUnit.SECONDS)
                .downgrade(
                        DowngradeRequest.newBuilder()
                                .setActionValue(Upgrades.UPGRADE_ACTION)
                                .setVersion(version)
                                .build())
                .getVersion();
    }
}

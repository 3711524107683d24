package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Downgrades a Plinth cluster from 3.6 to 3.5 by etcd's guide. After {@code downgrade enable}, it
 * stops one member at a time and starts the real etcd 3.5 on its files. Then it upgrades the same
 * cluster again.
 */
class DowngradeIT {
    private static final String KEY = "before the downgrade";

    @TempDir Path dir;

    private List<ClusterNode> members = List.of();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void etcd35TakesOverASingleMember() {
        downAndUp(List.of(ClusterNode.plinth("a", dir)));
    }

    @Test
    void etcd35TakesOverThreeMembersOneByOne() {
        downAndUp(
                List.of(
                        ClusterNode.plinth("a", dir),
                        ClusterNode.plinth("b", dir),
                        ClusterNode.plinth("c", dir)));
    }

    /**
     * Kills the member as soon as the cluster version is lowered. After a restart, etcd 3.5 can
     * read its log.
     */
    @Test
    void etcd35TakesOverAMemberKilledDuringTheDowngrade() {
        ClusterNode member = ClusterNode.plinth("a", dir);
        found(List.of(member));
        enableDowngrade();
        member.process().awaitLine("\"to\":\"3.5\"");
        member.process().kill();
        member.startAgain().process().awaitReady();
        member.process().stop();
        member.startAgainAsEtcd().process().awaitReady();
        assertHoldsKey(member);
    }

    private void downAndUp(List<ClusterNode> nodes) {
        found(nodes);
        enableDowngrade();
        for (ClusterNode node : members) {
            node.process().awaitLine("saved snapshot to disk");
        }
        for (ClusterNode node : members) {
            node.process().stop();
            node.startAgainAsEtcd().process().awaitReady();
            assertHoldsKey(node);
        }
        ClusterNode.assertSameHash(members);
        // The version stays low while a downgrade is in progress. This one may have ended by
        // itself.
        Http.post(
                members.getFirst().endpoint(),
                "/v3/maintenance/downgrade",
                "{\"action\":\"CANCEL\"}");
        for (ClusterNode node : members) {
            node.process().stop();
            node.startAgainAsPlinth().process().awaitReady();
            assertHoldsKey(node);
        }
        ClusterNode.assertSameHash(members);
        for (ClusterNode node : members) {
            node.process().awaitLine("\"to\":\"3.6\"");
        }
    }

    private void found(List<ClusterNode> nodes) {
        members = nodes;
        String cluster = ClusterNode.cluster(nodes);
        nodes.forEach(node -> node.start(cluster, "new", List.of("--compat-version=3.6")));
        nodes.forEach(node -> node.process().awaitReady());
        nodes.forEach(node -> node.process().awaitLine("\"cluster-version\":\"3.6\""));
        nodes.getFirst().putPatiently(ByteString.copyFromUtf8(KEY), ByteString.EMPTY);
    }

    private void enableDowngrade() {
        assertThat(
                        Http.post(
                                members.getFirst().endpoint(),
                                "/v3/maintenance/downgrade",
                                "{\"action\":\"ENABLE\",\"version\":\"3.5.0\"}"))
                .contains("\"version\":\"3.6\"");
    }

    private static void assertHoldsKey(ClusterNode node) {
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(KEY)).build();
        node.revision();
        assertThat(node.keys().range(request).getCount()).as("%s", node).isEqualTo(1);
    }
}

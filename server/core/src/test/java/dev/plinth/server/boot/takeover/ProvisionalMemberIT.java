package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The flags of a new process change nothing that lasts until its take-over is complete. */
class ProvisionalMemberIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("key");
    private static final String[] LASTING_FLAGS = {
        "--compat-version=3.7", "--auto-compaction-retention=10ms", "--quota-backend-bytes=1000000"
    };

    @TempDir Path dir;

    private static void start(ClusterNode node) {
        node.start(
                        ClusterNode.cluster(List.of(node)),
                        "new",
                        List.of("--warm-up=false", "--compat-version=3.6"))
                .process()
                .awaitReady();
        node.putPatiently(KEY, KEY);
        node.putPatiently(KEY, KEY);
    }

    private static void assertPutExceedsQuota(ClusterNode node) {
        var put =
                PutRequest.newBuilder()
                        .setKey(KEY)
                        .setValue(ByteString.copyFrom(new byte[1_000_000]))
                        .build();
        assertThatThrownBy(() -> node.keys().withWaitForReady().put(put))
                .hasMessageContaining("database space exceeded");
    }

    private static String versionForPeers(ClusterNode node) {
        return Http.get(URI.create(node.peerUrl()).getAuthority(), "/version");
    }

    @Test
    void versionCompactionAndAlarmWaitForTheCompletion() {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            start(node);
            try (ServerProcess next =
                    node.startBeside("-Dplinth.take-over.hold=started", LASTING_FLAGS)) {
                next.awaitStartLine("take-over: started");
                // Another member that leads decides by this.
                assertThat(versionForPeers(node)).contains("\"etcdserver\":\"3.6.");
                assertPutExceedsQuota(node);
                next.kill();
            }
            node.putPatiently(KEY, KEY);
            var first = RangeRequest.newBuilder().setKey(KEY).setRevision(2).build();
            assertThat(node.keys().range(first).getCount()).isOne();
            assertThat(versionForPeers(node)).contains("\"etcdcluster\":\"3.6.0\"");

            node.takeOver(LASTING_FLAGS);
            node.process().awaitLine("cluster version is updated");
            assertThat(versionForPeers(node)).contains("\"etcdcluster\":\"3.7.0\"");
            node.process().awaitLine("completed auto periodic compaction");
            assertPutExceedsQuota(node);
            node.process().awaitLine("alarm raised");
        }
    }

    @Test
    void onlyACompleteTakeOverSwitchesAuthenticationOn() throws Exception {
        String flag = "--root-password-file=" + Files.writeString(dir.resolve("root"), "secret");
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            start(node);
            try (ServerProcess next = node.startBeside("-Dplinth.take-over.hold=started", flag)) {
                next.awaitStartLine("take-over: started");
                node.putPatiently(KEY, KEY);
                next.kill();
            }
            node.putPatiently(KEY, KEY);

            node.takeOver(flag);
            node.process().awaitLine("switched authentication on");
        }
    }

    @Test
    void rootPasswordIsNoObstacleOnceAuthenticationIsOn() throws Exception {
        String flag = "--root-password-file=" + Files.writeString(dir.resolve("root"), "secret");
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            node.start(ClusterNode.cluster(List.of(node)), "new", List.of("--warm-up=false", flag))
                    .process()
                    .awaitReady();
            node.takeOver();
            assertThatThrownBy(() ->
                            node.keys()
                                    .withWaitForReady()
                                    .put(PutRequest.newBuilder().setKey(KEY).build()))
                    .hasMessageContaining("user name is empty");
        }
    }
}

package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A Plinth and an etcd follower miss far more entries than the leader keeps in memory. */
class CatchUpFromDiskIT {
    private static final int MISSED = 100_000;

    @TempDir Path dir;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void followerNeedsNoSnapshot(boolean isEtcd) {
        try (ClusterNode away =
                        isEtcd ? ClusterNode.etcd("away", dir) : ClusterNode.plinth("away", dir);
                ClusterNode first = ClusterNode.plinth("first", dir);
                ClusterNode second = ClusterNode.plinth("second", dir)) {
            List<ClusterNode> members = List.of(away, first, second);
            members.forEach(node -> node.start(ClusterNode.cluster(members), "new", List.of()));
            members.forEach(node -> node.process().awaitReady());
            away.process().stop();
            first.putPatiently(ByteString.copyFromUtf8("elected"), ByteString.EMPTY);
            ClusterNode leader = first.isLeader() ? first : second;
            CommandRun.of(
                            Launcher.program().toString(),
                            "bench",
                            "put",
                            "--endpoints=" + leader.endpoint(),
                            "--total=" + MISSED,
                            "--clients=200",
                            "--key-space-size=1000",
                            "--val-size=256")
                    .succeeded();

            away.startAgain().process().awaitReady();

            ClusterNode.assertSameHash(members);
            assertThat(away.revision()).isGreaterThan(MISSED);
            assertThat(Stream.of(first, second).flatMap(node -> node.process().log().stream()))
                    .anyMatch(line -> line.contains("sending entries from the log's files"))
                    .noneMatch(line -> line.contains("sending database snapshot"));
        }
    }
}

package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.server.harness.ClusterNode;
import java.io.IOException;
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
    void followerNeedsNoSnapshot(boolean isEtcd) throws IOException, InterruptedException {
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
            try (ClosedLoop loop = new ClosedLoop(leader.endpoint(), 4)) {
                var _ =
                        loop.run(Workload.PUT, Workload.Requests.of(1000, 256), 200, MISSED)
                                .requireNoFailure();
            }

            away.startAgain().process().awaitReady();

            ClusterNode.assertSameHash(members);
            assertThat(away.revision()).isGreaterThan(MISSED);
            assertThat(Stream.of(first, second).flatMap(node -> node.process().log().stream()))
                    .anyMatch(line -> line.contains("sending entries from the log's files"))
                    .noneMatch(line -> line.contains("sending database snapshot"));
        }
    }
}

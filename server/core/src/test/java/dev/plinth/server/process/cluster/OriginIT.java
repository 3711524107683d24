package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Members with the same flags, and so the same IDs, form a cluster only if they have one log. */
class OriginIT {
    private static final String REFUSAL = "refusing a member whose data has another origin";

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void oldMemberStaysOutOfAClusterThatWasFoundedAgain() throws IOException {
        found(/* isEtcd= */ false);
        assertOldMemberStaysOut();
    }

    @Test
    void clusterFromEtcdGetsAnOriginAndKeepsItOnTheWayBack() throws IOException {
        found(/* isEtcd= */ true);
        for (ClusterNode member : members) {
            member.process().stop();
            member.startAgainAsPlinth().process().awaitReady();
        }
        members.forEach(member -> member.process().awaitLine("recorded the origin of the log"));

        ClusterNode first = members.getFirst();
        first.process().stop();
        first.startAgainAsEtcd().process().awaitReady();
        put(first, "as etcd");
        first.process().stop();
        first.startAgainAsPlinth().process().awaitReady();
        ClusterNode.assertSameHash(members);
        members.forEach(member ->
                assertThat(member.process().log()).noneMatch(line -> line.contains(REFUSAL)));

        assertOldMemberStaysOut();
    }

    private void found(boolean isEtcd) {
        for (String name : List.of("m1", "m2", "m3")) {
            members.add(isEtcd ? ClusterNode.etcd(name, dir) : ClusterNode.plinth(name, dir));
        }
        String cluster = ClusterNode.cluster(members);
        members.forEach(member -> member.start(cluster, "new", List.of()));
        members.forEach(member -> member.process().awaitReady());
        put(members.getFirst(), "old");
    }

    private void assertOldMemberStaysOut() throws IOException {
        members.forEach(member -> member.process().kill());
        List<ClusterNode> emptied = members.subList(0, 2);
        for (ClusterNode member : emptied) {
            Files.move(dir.resolve(member.name()), dir.resolve(member.name() + ".lost"));
            member.startAgain();
        }
        emptied.forEach(member -> member.process().awaitReady());
        put(emptied.getFirst(), "new");

        ServerProcess old = members.getLast().startAgain().process();
        old.awaitStartLine(REFUSAL);
        emptied.forEach(member -> member.process().awaitLine(REFUSAL));
        put(emptied.getLast(), "beside the old member");
        assertThat(old.log()).noneMatch(line -> line.contains(ServerProcess.READY));
        ClusterNode.assertSameHash(emptied);
    }

    private static void put(ClusterNode member, String value) {
        member.putPatiently(ByteString.copyFromUtf8("key"), ByteString.copyFromUtf8(value));
    }
}

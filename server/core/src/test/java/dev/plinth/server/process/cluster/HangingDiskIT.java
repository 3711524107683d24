package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopDisk;
import dev.plinth.server.harness.SteadyWriter;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Members on separate file systems, of which one hangs. */
@Timeout(600)
class HangingDiskIT {
    @TempDir Path dir;

    private final List<LoopDisk> disks = new ArrayList<>();
    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        // A process that waits for a hanging disk cannot be killed, so thaw the disks first.
        disks.forEach(LoopDisk::thaw);
        members.forEach(ClusterNode::close);
        disks.forEach(LoopDisk::close);
    }

    @Test
    @Tag("gate")
    void leaderWithHangingDiskTransfersLeadership() {
        for (int i = 1; i <= 3; i++) {
            LoopDisk disk = LoopDisk.mount(dir, "disk" + i);
            disks.add(disk);
            members.add(ClusterNode.plinth("m" + i, disk.folder()));
        }
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of()));
        members.forEach(node -> node.process().awaitReady());
        ClusterNode leader = ClusterNode.awaitLeader(members);
        List<ClusterNode> others = members.stream().filter(node -> node != leader).toList();
        LoopDisk hanging = disks.get(members.indexOf(leader));
        try (SteadyWriter writer = new SteadyWriter(members)) {
            hanging.freeze();
            leader.process().awaitLine("a write to the log hangs");
            writer.use(others);
            var _ = ClusterNode.awaitLeader(others);
            ByteString key = ByteString.copyFromUtf8("while the disk hangs");
            others.getFirst().putPatiently(key, key);
            hanging.thaw();
            // The old leader has caught up, including the writes that it had accepted before the
            // transfer.
            leader.revision();
            writer.use(members);
            writer.stop();
            assertThat(writer.acknowledgedCount()).isPositive();
            for (ClusterNode node : members) {
                node.revision();
                assertThat(writer.missingAt(node)).as("missing at %s", node).isEmpty();
            }
        }
        ClusterNode.assertSameHash(members);
    }

    @Test
    void probesOfAMemberWithAHangingDiskAnswerLikeEtcds() {
        List<String> theirs = seenWhileTheDiskHangs(ClusterNode::etcd);
        assertThat(theirs)
                .contains(
                        "[-]linearizable_read failed: etcdserver: request timed out",
                        "[+]serializable_read ok\nok\n");
        assertThat(seenWhileTheDiskHangs(ClusterNode::plinth)).isEqualTo(theirs);
    }

    private List<String> seenWhileTheDiskHangs(BiFunction<String, Path, ClusterNode> program) {
        LoopDisk disk = LoopDisk.mount(dir, "disk" + disks.size());
        disks.add(disk);
        ClusterNode member = program.apply("one", disk.folder());
        members.add(member);
        member.start(ClusterNode.cluster(List.of(member)), "new", List.of()).process().awaitReady();
        // If etcd has changes for its database when the disk hangs, all reads hang too. The hash
        // makes it write them first.
        member.process().awaitLine("enabled capabilities for version");
        assertThat(Http.post(member.endpoint(), "/v3/maintenance/hash", "{}")).contains("hash");
        disk.freeze();
        ByteString key = ByteString.copyFromUtf8("k");
        List<String> seen = new ArrayList<>();
        StatusRuntimeException refused =
                catchThrowableOfType(
                        StatusRuntimeException.class,
                        () -> member.keys().put(PutRequest.newBuilder().setKey(key).build()));
        seen.add(refused.getStatus().toString());
        String ready = Http.get(member.endpoint(), "/readyz");
        while (ready.equals("ok\n")) {
            // The put may time out a moment before the disk counts as stalled.
            ready = Http.get(member.endpoint(), "/readyz");
        }
        ready.lines().sorted().forEach(seen::add);
        seen.add(Http.get(member.endpoint(), "/livez?verbose"));
        // etcd names one of two reasons, whichever timeout comes first.
        seen.add(Http.get(member.endpoint(), "/health").replaceFirst("RANGE ERROR:[^\"]*", "..."));
        seen.add(Http.get(member.endpoint(), "/health?serializable=true"));
        disk.thaw();
        // Only a write shows that the disk works again. Plinth answers reads while it hangs.
        member.putPatiently(key, key);
        seen.add(Http.get(member.endpoint(), "/readyz"));
        return seen;
    }
}

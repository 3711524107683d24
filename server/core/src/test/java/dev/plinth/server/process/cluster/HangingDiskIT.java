package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.HashRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopDisk;
import dev.plinth.server.harness.SteadyWriter;
import io.grpc.CallOptions;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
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

    /** Only the log hangs, so the database could get ahead of it. */
    @Test
    void memberServesAndReportsAHangingDiskAndLeavesFilesThatStart() throws Exception {
        LoopDisk disk = LoopDisk.mount(dir, "disk");
        disks.add(disk);
        for (int i = 1; i <= 3; i++) {
            members.add(ClusterNode.plinth("m" + i, dir));
        }
        ClusterNode sick = members.getFirst();
        Path wal = disk.folder().resolve("wal");
        for (ClusterNode node : members) {
            List<String> flags = new ArrayList<>(List.of("--compat-version=3.5"));
            if (node == sick) {
                flags.add("--wal-dir=" + wal);
            }
            node.start(ClusterNode.cluster(members), "new", flags);
        }
        members.forEach(node -> node.process().awaitReady());
        if (ClusterNode.awaitLeader(members) == sick) {
            // A leader would serve for only 15 s, which a slow machine could use up.
            var _ =
                    MaintenanceGrpc.newBlockingStub(sick.channel())
                            .moveLeader(
                                    MoveLeaderRequest.newBuilder()
                                            .setTargetID(members.getLast().id())
                                            .build());
        }

        for (boolean restartsAsEtcd : List.of(false, true)) {
            ByteString key = ByteString.copyFromUtf8("before etcd: " + restartsAsEtcd);
            sick.putPatiently(key, key);
            // A member needs its disk until that has an entry of the current term.
            var _ = Http.post(sick.endpoint(), "/v3/maintenance/hash", "{}");
            disk.freeze();
            assertServes(sick, key);
            // The hash asks for a flush of the database, which has to wait for the log.
            assertThatThrownBy(() ->
                            MaintenanceGrpc.newBlockingStub(sick.channel())
                                    .withDeadlineAfter(1, TimeUnit.SECONDS)
                                    .hash(HashRequest.getDefaultInstance()))
                    .hasMessageContaining("DEADLINE_EXCEEDED");
            assertReportsStall(sick, wal);
            long revision = sick.revision();

            // The process ends only when its write returns, and begins no further one.
            sick.process().handle().destroyForcibly();
            disk.thaw();
            var _ = sick.process().awaitExit();
            (restartsAsEtcd ? sick.startAgainAsEtcd() : sick.startAgain()).process().awaitReady();
            assertThat(sick.revision()).isEqualTo(revision);
            assertThat(sick.hash(revision)).isEqualTo(members.getLast().hash(revision));
        }
    }

    private static void assertServes(ClusterNode node, ByteString key) throws Exception {
        BlockingClientCall<WatchRequest, WatchResponse> watch =
                ClientCalls.blockingBidiStreamingCall(
                        node.channel(), WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        watch.write(
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(key))
                        .build());
        assertThat(watch.read().getCreated()).isTrue();
        for (int i = 0; i < 20; i++) {
            ByteString value = ByteString.copyFromUtf8("value " + i);
            var _ = node.keys().put(PutRequest.newBuilder().setKey(key).setValue(value).build());
            assertThat(
                            node.keys()
                                    .range(RangeRequest.newBuilder().setKey(key).build())
                                    .getKvs(0)
                                    .getValue())
                    .isEqualTo(value);
            assertThat(watch.read().getEvents(0).getKv().getValue()).isEqualTo(value);
        }
        watch.cancel("done", null);
    }

    private static void assertReportsStall(ClusterNode node, Path wal) {
        node.process().awaitLine("the disk stalls");
        assertThat(node.process().log())
                .anySatisfy(line ->
                        assertThat(line)
                                .contains(
                                        "the disk stalls",
                                        wal.toString(),
                                        "\"loop",
                                        "no spare member"));
        assertThat(Http.get(node.endpoint(), "/metrics").lines())
                .contains(
                        "plinth_server_spare_voters 0",
                        "plinth_server_refusing{reason=\"disk-stall\"} 0")
                .anyMatch(line -> line.matches("plinth_wal_stall_seconds [1-9].*"));
        assertThat(Http.post(node.endpoint(), "/v3/plinth/doctor", "{}"))
                .contains("writing the log in " + wal + " on loop", "no spare member");
        assertThat(Http.get(node.endpoint(), "/livez")).isEqualTo("ok\n");
        assertThat(Http.get(node.endpoint(), "/readyz")).isEqualTo("ok\n");
        assertThat(Http.get(node.endpoint(), "/health")).contains("\"true\"");
        assertThat(node.status().getErrorsList()).isEmpty();
    }

    /** The leader leads on for 15 s. The gate has this case in {@code StalledDiskHandoverTest}. */
    @Test
    void leaderWithHangingDiskTransfersLeadershipAndThenSendsCallsAway() {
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
            leader.process().awaitLine("this member sends calls away");
            assertThat(Http.get(leader.endpoint(), "/readyz")).contains("[-]linearizable_read");
            assertThat(Http.get(leader.endpoint(), "/livez")).isEqualTo("ok\n");
            assertThat(leader.status().getErrorsList())
                    .anyMatch(error -> error.contains("disk stalls"));

            hanging.thaw();
            leader.process().awaitLine("the disk has caught up");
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

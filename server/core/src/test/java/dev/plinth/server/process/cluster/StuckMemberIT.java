package dev.plinth.server.process.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopDisk;
import dev.plinth.walio.peers.Peers;
import io.grpc.CallOptions;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.io.BufferedReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One of three members cannot store a new term, and so sends calls away. */
@Timeout(300)
class StuckMemberIT {
    private static final long PATIENCE_SECONDS = 30;
    private static final long HOLDER = 1;
    private static final long CONTENDER = 2;

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();
    private LoopDisk disk;
    private ClusterNode sick;
    private ClusterNode healthy;

    @BeforeEach
    void start() {
        disk = LoopDisk.mount(dir, "disk");
        sick = ClusterNode.plinth("m1", disk.folder());
        healthy = ClusterNode.plinth("m2", dir);
        members.addAll(List.of(sick, healthy, ClusterNode.plinth("m3", dir)));
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of("--bcrypt-cost=4")));
        members.forEach(node -> node.process().awaitReady());
        moveLeader(ClusterNode.awaitLeader(members), healthy.id());
        for (long lease : List.of(HOLDER, CONTENDER)) {
            var _ =
                    LeaseGrpc.newBlockingStub(healthy.channel())
                            .leaseGrant(
                                    LeaseGrantRequest.newBuilder()
                                            .setID(lease)
                                            .setTTL(600)
                                            .build());
        }
    }

    @AfterEach
    void stop() {
        try (LoopDisk mounted = disk) {
            if (mounted != null) {
                mounted.thaw();
            }
            members.forEach(ClusterNode::close);
        }
    }

    private static void moveLeader(ClusterNode leader, long target) {
        var _ =
                MaintenanceGrpc.newBlockingStub(leader.channel())
                        .moveLeader(MoveLeaderRequest.newBuilder().setTargetID(target).build());
    }

    private void awaitSendingAway() {
        sick.process().awaitLine("this member sends calls away");
    }

    private static String etcdctl(String... arguments) {
        List<String> command = new ArrayList<>(List.of(Peers.etcdctl().toString()));
        command.add("--dial-timeout=" + PATIENCE_SECONDS + "s");
        command.add("--command-timeout=" + PATIENCE_SECONDS + "s");
        command.addAll(List.of(arguments));
        return CommandRun.of(command.toArray(String[]::new)).succeeded().stdout();
    }

    private static Future<?> lock(ClusterNode node, long lease) {
        return LockGrpc.newFutureStub(node.channel())
                .lock(LockRequest.newBuilder().setName(bytes("a")).setLease(lease).build());
    }

    private static Future<?> campaign(ClusterNode node, long lease) {
        return ElectionGrpc.newFutureStub(node.channel())
                .campaign(CampaignRequest.newBuilder().setName(bytes("b")).setLease(lease).build());
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static String nextEvent(BlockingClientCall<WatchRequest, WatchResponse> watch)
            throws Exception {
        var event = watch.read(PATIENCE_SECONDS, SECONDS).getEvents(0);
        return event.getType() + " " + event.getKv().getKey().toStringUtf8();
    }

    @Test
    void keysOfContendersThatGiveUpAreDeleted() throws Exception {
        lock(healthy, HOLDER).get();
        campaign(healthy, HOLDER).get();
        BlockingClientCall<WatchRequest, WatchResponse> watch =
                ClientCalls.blockingBidiStreamingCall(
                        healthy.channel(), WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        var create = WatchCreateRequest.newBuilder().setKey(bytes("a")).setRangeEnd(bytes("c"));
        watch.write(WatchRequest.newBuilder().setCreateRequest(create).build());
        assertThat(watch.read().getCreated()).isTrue();
        Future<?> lock = lock(sick, CONTENDER);
        assertThat(nextEvent(watch)).isEqualTo("PUT a/2");
        Future<?> campaign = campaign(sick, CONTENDER);
        assertThat(nextEvent(watch)).isEqualTo("PUT b/2");
        // The member has applied both keys after this read.
        var _ = sick.revision();

        disk.freeze();
        moveLeader(healthy, members.getLast().id());
        awaitSendingAway();
        lock.cancel(true);
        assertThat(nextEvent(watch)).isEqualTo("DELETE a/2");
        campaign.cancel(true);
        assertThat(nextEvent(watch)).isEqualTo("DELETE b/2");
        watch.cancel("done", null);
    }

    @Test
    void goClientWithALoginAndTwoEndpointsGetsEvents() throws Exception {
        String successor = Long.toHexString(members.getLast().id());
        String atHealthy = "--endpoints=" + healthy.endpoint();
        String atBoth = atHealthy + "," + sick.endpoint();
        String user = "--user=root:secret";
        healthy.putPatiently(bytes("k"), bytes("v"));
        var _ = etcdctl(atHealthy, "user", "add", "root:secret");
        var _ = etcdctl(atHealthy, "auth", "enable");
        disk.freeze();
        var _ = etcdctl(atHealthy, user, "move-leader", successor);
        awaitSendingAway();

        assertThat(firstLine(atBoth, user, "watch", "k", "--rev=1")).isEqualTo("PUT");
    }

    /** Returns null if etcdctl prints nothing in time. */
    private static String firstLine(String... arguments) throws Exception {
        List<String> command =
                new ArrayList<>(
                        List.of("timeout", "" + PATIENCE_SECONDS, Peers.etcdctl().toString()));
        command.addAll(List.of(arguments));
        Process process =
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
        try (BufferedReader output = process.inputReader(UTF_8)) {
            return output.readLine();
        } finally {
            process.destroy();
            process.waitFor();
        }
    }
}

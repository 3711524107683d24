package dev.plinth.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the catalog with real members, and beside the real etcd. */
@Timeout(180)
class CatalogIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");
    private static final long CALL_SECONDS = 60;

    @TempDir Path dir;
    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private void found(List<String> flags, String... names) {
        for (String name : names) {
            members.add(ClusterNode.plinth(name, dir));
        }
        members.forEach(each -> each.start(ClusterNode.cluster(members), "new", flags));
        members.forEach(each -> each.process().awaitReady());
    }

    private static void change(ClusterNode node, String json) {
        var _ =
                ClientCalls.blockingUnaryCall(
                        node.channel(),
                        KeyspaceCalls.CHANGE,
                        CallOptions.DEFAULT.withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS),
                        StringValue.of(json));
    }

    static void create(ClusterNode node, String name, int port) {
        change(
                node,
                """
                {"action": "CREATE", "keyspace": "%s", "settings": {"quotaBytes": 100000000,
                 "address": {"port": %d, "serverNames": [], "clientNames": []}}}
                """
                        .formatted(name, port));
    }

    static void inKeyspace(int port, Consumer<KVGrpc.KVBlockingStub> calls) {
        ManagedChannel channel =
                NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
        try {
            calls.accept(
                    KVGrpc.newBlockingStub(channel)
                            .withWaitForReady()
                            .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS));
        } finally {
            channel.shutdownNow();
        }
    }

    @Test
    @Tag("gate")
    void keyspaceSurvivesADefragmentationAKillAndAStop() {
        found(List.of(), "a");
        ClusterNode member = members.getFirst();
        int port = LoopbackPorts.free();
        create(member, "shop", port);
        inKeyspace(port, keys -> keys.put(PutRequest.newBuilder().setKey(KEY).build()));
        Runnable restart =
                () -> {
                    member.startAgain().process().awaitReady();
                    inKeyspace(
                            port,
                            keys ->
                                    assertThat(
                                                    keys.range(
                                                                    RangeRequest.newBuilder()
                                                                            .setKey(KEY)
                                                                            .build())
                                                            .getCount())
                                            .isOne());
                };
        member.process().kill();
        restart.run();
        var _ =
                MaintenanceGrpc.newBlockingStub(member.channel())
                        .withWaitForReady()
                        .defragment(DefragmentRequest.getDefaultInstance());
        assertThat(member.process().stop()).isIn(0, 143);
        restart.run();
        assertThat(member.revision()).isOne();
    }

    @Test
    void leadersSnapshotBringsTheCatalog() {
        found(
                List.of(
                        "--snapshot-count=10",
                        "--snapshot-catchup-entries=1",
                        "--catch-up-from-disk=false"),
                "a",
                "b",
                "c");
        ClusterNode first = members.getFirst();
        ClusterNode away = members.getLast();
        create(first, "shop", LoopbackPorts.free());
        away.process().stop();
        change(first, "{\"action\": \"DELETE\", \"keyspace\": \"shop\", \"keepMillis\": 3600000}");
        for (int i = 0; i < 100; i++) {
            first.putPatiently(KEY, KEY);
        }
        away.startAgain().process().awaitReady().awaitLine("applied snapshot");
        change(away, "{\"action\": \"UNDELETE\", \"keyspace\": \"shop\"}");
        assertThat(away.process().log()).noneMatch(line -> line.contains("has missed changes"));
    }

    private static void decide(ClusterNode node, String decision) {
        change(
                node,
                """
                {"action": "UPDATE", "keyspace": "main", "settings": {"decisions": ["%s"],
                 "address": {"port": 0, "serverNames": [], "clientNames": []}}}
                """
                        .formatted(decision));
    }

    @Test
    void etcdServesNobodyInAClusterWithNames_untilTheOperatorAllowsIt() {
        var identity = new TestAuthority(dir, "ca").issue("server", "server", "*.db.test");
        ClusterNode plinth = ClusterNode.plinth("a", dir);
        ClusterNode learner = ClusterNode.etcd("b", dir);
        members.addAll(List.of(plinth, learner));
        plinth.start(
                        ClusterNode.cluster(List.of(plinth)),
                        "new",
                        List.of(
                                "--compat-version=3.5",
                                "--listen-client-urls=http://%s,https://127.0.0.1:%d"
                                        .formatted(plinth.endpoint(), LoopbackPorts.free()),
                                "--cert-file=" + identity.certificate(),
                                "--key-file=" + identity.key()))
                .process()
                .awaitReady();
        change(
                plinth,
                """
                {"action": "CREATE", "keyspace": "shop", "settings": {"quotaBytes": 100000000,
                 "address": {"port": 0, "serverNames": ["shop.db.test"], "clientNames": []}}}
                """);
        var cluster = ClusterGrpc.newBlockingStub(plinth.channel());
        long id =
                cluster.memberAdd(
                                MemberAddRequest.newBuilder()
                                        .addPeerURLs(learner.peerUrl())
                                        .setIsLearner(true)
                                        .build())
                        .getMember()
                        .getID();
        learner.start(ClusterNode.cluster(members), "existing", List.of());
        plinth.process().awaitLine("refusing a member that runs etcd");
        learner.process().awaitLine("failed to publish local member");
        assertThat(learner.process().log()).noneMatch(line -> line.contains("ready to serve"));

        decide(plinth, "ALLOW_OLDER_MEMBERS");
        learner.process().awaitReady();
        assertThatThrownBy(() -> decide(plinth, "REFUSE_OLDER_MEMBERS"))
                .hasMessageContaining("(b) is an etcd");
        var _ = cluster.memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
        decide(plinth, "REFUSE_OLDER_MEMBERS");

        plinth.process().stop();
        assertThat(plinth.startAgainAsEtcd().process().awaitExit()).isNotZero();
        assertThat(plinth.process().log()).anyMatch(line -> line.contains("member and proxy"));
        plinth.startAgainAsPlinth().process().awaitReady();
        decide(plinth, "ALLOW_OLDER_MEMBERS");
        plinth.process().stop();
        plinth.startAgainAsEtcd().process().awaitReady();
    }

    @Test
    void etcdPassesOverChanges_andItsSuccessorGetsACopy() {
        found(List.of("--compat-version=3.5"), "a", "b", "c");
        ClusterNode plinth = members.getFirst();
        ClusterNode other = members.getLast();
        create(plinth, "shop", LoopbackPorts.free());
        other.process().stop();
        other.startAgainAsEtcd().process().awaitReady();

        assertThatThrownBy(() -> create(plinth, "more", LoopbackPorts.free()))
                .hasMessageContaining("(c) is an etcd");
        change(plinth, "{\"action\": \"DELETE\", \"keyspace\": \"shop\", \"keepMillis\": 3600000}");
        other.putPatiently(KEY, KEY);
        assertThat(other.revision()).isEqualTo(2);
        ClusterNode.assertSameHash(members);

        other.process().stop();
        other.startAgainAsPlinth().process().awaitLine("the list of keyspaces is complete again");
        change(other, "{\"action\": \"UNDELETE\", \"keyspace\": \"shop\"}");
    }
}

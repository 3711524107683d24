package dev.plinth.steward.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import io.grpc.Metadata;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code --replica} with real members. */
@Timeout(180)
class ReplicaIT {
    private static final long POLL_MILLIS = 200;
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    @TempDir Path dir;
    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private ClusterNode found(ClusterNode voter, String... flags) {
        members.add(voter);
        voter.start(ClusterNode.cluster(members), "new", List.of(flags)).process().awaitReady();
        voter.putPatiently(KEY, ByteString.copyFromUtf8("first"));
        return voter;
    }

    private ClusterNode addReplica(String name, String... flags) throws InterruptedException {
        ClusterNode replica = ClusterNode.plinth(name, dir);
        String[] add = {"member", "add", name, "--learner", "--peer-urls=" + replica.peerUrl()};
        // A cluster refuses changes until its members have been connected for a while.
        while (run(members.getFirst(), add).stderr().contains("unhealthy cluster")) {
            Thread.sleep(POLL_MILLIS);
        }
        members.add(replica);
        List<String> all = Stream.concat(Stream.of("--replica"), Stream.of(flags)).toList();
        replica.start(ClusterNode.cluster(members), "existing", all).process().awaitReady();
        return replica;
    }

    private static CommandRun run(ClusterNode node, String... words) {
        Stream<String> first =
                Stream.of(Peers.etcdctl().toString(), "--endpoints=" + node.endpoint());
        return CommandRun.of(Stream.concat(first, Stream.of(words)).toArray(String[]::new));
    }

    private static String etcdctl(ClusterNode node, String words) {
        return run(node, words.split(" ")).succeeded().stdout();
    }

    private static Metadata requiringLeader() {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        return headers;
    }

    private static BlockingClientCall<WatchRequest, WatchResponse> watch(ClusterNode node)
            throws Exception {
        BlockingClientCall<WatchRequest, WatchResponse> call =
                WatchGrpc.newBlockingV2Stub(node.channel())
                        .withInterceptors(
                                MetadataUtils.newAttachHeadersInterceptor(requiringLeader()))
                        .watch();
        call.write(
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                        .build());
        assertThat(call.read().getCreated()).isTrue();
        return call;
    }

    private static void assertServes(ClusterNode replica, ClusterNode voter) throws Exception {
        BlockingClientCall<WatchRequest, WatchResponse> events = watch(replica);
        etcdctl(voter, "put k second");
        assertThat(etcdctl(replica, "get k")).contains("second");
        assertThat(events.read().getEvents(0).getKv().getValue().toStringUtf8())
                .isEqualTo("second");
        events.cancel("done", null);

        String lease = etcdctl(replica, "lease grant 600").split(" ", -1)[1];
        etcdctl(replica, "put leased value --lease=" + lease);
        assertThat(etcdctl(replica, "lease keep-alive --once " + lease)).contains("TTL(600)");
        assertThat(etcdctl(replica, "lease timetolive --keys " + lease)).contains("[leased]");
        etcdctl(replica, "lease revoke " + lease);
        assertThat(etcdctl(voter, "get leased")).isEmpty();

        assertThat(etcdctl(replica, "lock door echo held")).contains("held");
        assertThat(etcdctl(replica, "member list")).contains(replica.name(), voter.name());
        String name =
                Base64.getEncoder().encodeToString(replica.name().getBytes(StandardCharsets.UTF_8));
        assertThat(Http.post(replica.endpoint(), "/v3/lock/lock", "{\"name\":\"" + name + "\"}"))
                .contains("\"key\"");
        String found = Http.post(replica.endpoint(), "/v3/kv/range", "{\"key\":\"aw==\"}");
        assertThat(JsonParser.parseString(found).getAsJsonObject().has("kvs")).as(found).isTrue();
        assertThat(Http.get(replica.endpoint(), "/readyz")).isEqualTo("ok\n");
        assertThat(replica.status().getIsLearner()).isTrue();
    }

    private static void assertAuthenticates(ClusterNode replica) {
        etcdctl(replica, "user add root:secret");
        etcdctl(replica, "user grant-role root root");
        etcdctl(replica, "auth enable");
        assertThat(run(replica, "get", "k").stderr()).contains("user name is empty");
        etcdctl(replica, "--user=root:secret put k third");
        assertThat(etcdctl(replica, "--user=root:secret get k")).contains("third");
    }

    @Test
    void servesTheWholeApiUntilItIsCutOff() throws Exception {
        ClusterNode voter = found(ClusterNode.plinth("m1", dir), "--max-learners=3");
        ClusterNode replica = addReplica("r1", "--max-learners=3");
        assertServes(replica, voter);
        assertServes(addReplica("r2", "--max-learners=3"), voter);
        String findings =
                CommandRun.of(
                                Launcher.program().toString(),
                                "ctl",
                                "doctor",
                                "--command-timeout=30s",
                                "--endpoints=" + replica.endpoint())
                        .stdout();
        assertThat(findings).contains("3 examined, 2 of them replicas").doesNotContain("learner");

        BlockingClientCall<WatchRequest, WatchResponse> events = watch(replica);
        // Its connections stay open, so only the silence tells.
        voter.process().pause();
        assertThatThrownBy(events::read).hasMessageContaining("no leader");
        RangeRequest local = RangeRequest.newBuilder().setKey(KEY).setSerializable(true).build();
        assertThat(replica.keys().range(local).getCount()).isOne();
        assertThatThrownBy(() ->
                        replica.keys()
                                .withInterceptors(
                                        MetadataUtils.newAttachHeadersInterceptor(
                                                requiringLeader()))
                                .range(local))
                .hasMessageContaining("no leader");
        assertThat(Http.get(replica.endpoint(), "/health")).contains("RAFT NO LEADER");

        voter.process().resume();
        replica.putPatiently(KEY, KEY);
        assertAuthenticates(replica);
    }

    @Test
    void servesUnderALeaderThatRunsEtcd() throws Exception {
        ClusterNode etcd = found(ClusterNode.etcd("m1", dir));
        ClusterNode replica = addReplica("r1", "--compat-version=3.5");
        assertServes(replica, etcd);
        assertAuthenticates(replica);
    }

    @Test
    void asksForNoVoteAfterARepair() throws IOException, InterruptedException {
        found(ClusterNode.plinth("m1", dir), "--auto-repair");
        ClusterNode replica = addReplica("r1", "--auto-repair");
        replica.process().stop();
        // What a repair leaves if it could not find out that the member was a learner.
        Path mark = Files.writeString(dir.resolve("r1/member/rejoining"), "damage");
        replica.startAgain().process().awaitReady();
        assertThat(mark).doesNotExist();
        assertThat(replica.status().getIsLearner()).isTrue();
    }

    @Test
    void refusesToFoundAClusterOrToJoinAsAVoter() {
        try (ClusterNode alone = ClusterNode.plinth("r0", dir)) {
            alone.start(ClusterNode.cluster(List.of(alone)), "new", List.of("--replica"));
            assertThat(alone.process().awaitExit()).isOne();
            assertThat(alone.process().log())
                    .anyMatch(line -> line.contains("cannot found a cluster"));
        }
        ClusterNode voter = found(ClusterNode.plinth("m1", dir));
        ClusterNode added = ClusterNode.plinth("r1", dir);
        members.add(added);
        etcdctl(voter, "member add r1 --peer-urls=" + added.peerUrl());
        added.start(ClusterNode.cluster(members), "existing", List.of("--replica"));
        assertThat(added.process().awaitExit()).isOne();
        assertThat(added.process().log()).anyMatch(line -> line.contains("added as a voter"));
    }
}

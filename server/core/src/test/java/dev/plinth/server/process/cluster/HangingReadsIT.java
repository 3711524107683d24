package dev.plinth.server.process.cluster;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.HangingReads;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopDisk;
import io.grpc.CallOptions;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** One of three members has none of its database in memory, and reads from its disk hang. */
class HangingReadsIT {
    private static final ByteString COLD_VALUE = ByteString.copyFromUtf8("cold".repeat(5000));

    /** A member flushes its writes, and forgets which pages it has seen in memory, in this time. */
    private static final Duration UNTIL_PAGES_ARE_UNKNOWN = Duration.ofSeconds(3);

    private static final long PATIENCE_SECONDS = 60;

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();
    private LoopDisk disk;
    private HangingReads reads;
    private ClusterNode sick;
    private ClusterNode healthy;

    @BeforeEach
    void start() throws IOException {
        disk = LoopDisk.mount(dir, "disk");
        sick = ClusterNode.plinth("m1", disk.folder());
        healthy = ClusterNode.plinth("m2", dir);
        members.addAll(List.of(sick, healthy, ClusterNode.plinth("m3", dir)));
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of()));
        members.forEach(node -> node.process().awaitReady());
        reads = new HangingReads(disk, sick.process().handle().pid());
        for (String key : List.of("read", "watched", "updated")) {
            healthy.putPatiently(bytes(key), COLD_VALUE);
        }
    }

    @AfterEach
    void stop() throws IOException {
        try (LoopDisk _ = disk;
                HangingReads hanging = reads) {
            if (hanging != null) {
                hanging.resume();
            }
            members.forEach(ClusterNode::close);
        }
    }

    @Test
    void followerServesWhatNeedsNoDiskAndSendsCallsAwayOnceItCannotApply() throws Exception {
        long term = hangReadsWithLeader(healthy);
        var watch = watchWithPreviousPairs("watched");
        var get = laterAtSick().range(range("read"));
        put(healthy, "watched");
        sick.process().awaitLine("a read from the database file hangs");
        passSafepoint();
        assertServesNewKeys(sick);
        assertThat(get).isNotDone();
        assertThat(Http.get(sick.endpoint(), "/metrics").lines())
                .anyMatch(line -> line.matches("plinth_disk_read_stall_seconds [1-9].*"));
        assertThat(Http.post(sick.endpoint(), "/v3/plinth/doctor", "{}"))
                .contains("a read from the database file has been hanging");

        var _ = laterAtSick().txn(failingUpdate("updated"));
        while (!sendsCallsAway()) {
            assertServesNewKeys(healthy);
        }
        passSafepoint();
        assertThat(sick.status().getRaftTerm()).isEqualTo(term);

        reads.resume();
        assertThat(get.get().getKvs(0).getValue()).isEqualTo(COLD_VALUE);
        // A member that cannot apply ends its watches, so that they move to another one.
        assertThatThrownBy(
                        () -> {
                            while (watch.read(PATIENCE_SECONDS, SECONDS) != null) {
                                // The event may have left before the stream ended.
                            }
                        })
                .hasMessageContaining(EtcdError.SENT_AWAY.status().getDescription());
        ClusterNode.assertSameHash(members);
    }

    @Test
    void leaderHandsOverAndAnswersWhenItsDiskIsBack() throws Exception {
        long term = hangReadsWithLeader(sick);
        var watch = watchWithPreviousPairs("watched");
        var get = laterAtSick().range(range("read"));
        put(healthy, "watched");
        passSafepoint();
        sick.process().awaitLine("a read from the database file hangs; transferring leadership");
        while (sick.isLeader()) {
            assertServesNewKeys(healthy);
        }
        assertServesNewKeys(healthy);
        assertServesNewKeys(sick);
        assertThat(sick.status().getRaftTerm()).isEqualTo(term + 1);
        assertThat(get).isNotDone();

        reads.resume();
        assertThat(get.get().getKvs(0).getValue()).isEqualTo(COLD_VALUE);
        assertThat(watch.read(PATIENCE_SECONDS, SECONDS).getEvents(0).getPrevKv().getValue())
                .isEqualTo(COLD_VALUE);
        ClusterNode.assertSameHash(members);
    }

    @Test
    void writeThatReturnsAnEvictedPairWaitsWithoutItsSocket() throws Exception {
        var _ = hangReadsWithLeader(healthy);
        var put =
                laterAtSick()
                        .put(
                                PutRequest.newBuilder()
                                        .setKey(bytes("updated"))
                                        .setPrevKv(true)
                                        .build());
        sick.process().awaitLine("a read from the database file hangs");
        assertServesNewKeys(sick);

        reads.resume();
        assertThat(put.get().getPrevKv().getValue()).isEqualTo(COLD_VALUE);
    }

    /** Returns the leader's term. */
    private long hangReadsWithLeader(ClusterNode wanted) throws IOException, InterruptedException {
        ClusterNode leader = ClusterNode.awaitLeader(members);
        if (leader != wanted) {
            var _ =
                    MaintenanceGrpc.newBlockingStub(leader.channel())
                            .withDeadlineAfter(PATIENCE_SECONDS, SECONDS)
                            .moveLeader(
                                    MoveLeaderRequest.newBuilder()
                                            .setTargetID(wanted.id())
                                            .build());
        }
        Thread.sleep(UNTIL_PAGES_ARE_UNKNOWN);
        reads.evict(disk.folder().resolve("m1/member/snap/db"));
        reads.hang();
        return wanted.status().getRaftTerm();
    }

    /** A thread dump, like a garbage collection, waits for every thread that runs Java code. */
    private void passSafepoint() {
        String pid = Long.toString(sick.process().handle().pid());
        Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        assertThat(CommandRun.of(jcmd.toString(), pid, "Thread.print").succeeded().stdout())
                .contains("PageLoader.load");
    }

    /** Both calls need messages from the leader or to it. */
    private static void assertServesNewKeys(ClusterNode node) {
        long revision = put(node, "new");
        assertThat(node.keys().range(range("new")).getKvs(0).getModRevision()).isEqualTo(revision);
    }

    private boolean sendsCallsAway() {
        try {
            var _ = sick.keys().range(range("new"));
            return false;
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessageContaining(EtcdError.SENT_AWAY.status().getDescription());
            return true;
        }
    }

    private KVGrpc.KVFutureStub laterAtSick() {
        return KVGrpc.newFutureStub(sick.channel()).withDeadlineAfter(PATIENCE_SECONDS, SECONDS);
    }

    private BlockingClientCall<WatchRequest, WatchResponse> watchWithPreviousPairs(String key)
            throws Exception {
        BlockingClientCall<WatchRequest, WatchResponse> watch =
                ClientCalls.blockingBidiStreamingCall(
                        sick.channel(), WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        var create = WatchCreateRequest.newBuilder().setKey(bytes(key)).setPrevKv(true);
        watch.write(WatchRequest.newBuilder().setCreateRequest(create).build());
        assertThat(watch.read(PATIENCE_SECONDS, SECONDS).getCreated()).isTrue();
        return watch;
    }

    /** An update as Kubernetes sends it. It returns the stored pair, because its compare fails. */
    private static TxnRequest failingUpdate(String key) {
        return TxnRequest.newBuilder()
                .addCompare(
                        Compare.newBuilder()
                                .setKey(bytes(key))
                                .setTarget(Compare.CompareTarget.MOD)
                                .setModRevision(1))
                .addSuccess(
                        RequestOp.newBuilder()
                                .setRequestPut(PutRequest.newBuilder().setKey(bytes(key))))
                .addFailure(RequestOp.newBuilder().setRequestRange(range(key)))
                .build();
    }

    private static long put(ClusterNode node, String key) {
        return node.keys()
                .put(PutRequest.newBuilder().setKey(bytes(key)).build())
                .getHeader()
                .getRevision();
    }

    private static RangeRequest range(String key) {
        return RangeRequest.newBuilder().setKey(bytes(key)).build();
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }
}

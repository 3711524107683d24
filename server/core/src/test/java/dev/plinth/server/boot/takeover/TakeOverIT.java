package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.KeyspaceSwitch;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.SteadyWriter;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.walio.io.SystemClock;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new process replaces a running one, or leaves it alone. */
class TakeOverIT {
    private static final Duration LIMIT = Duration.ofMinutes(1);
    private static final long PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    @TempDir Path dir;

    private static ClusterNode alone(ClusterNode node, String... flags) {
        node.start(ClusterNode.cluster(List.of(node)), "new", List.of(flags))
                .process()
                .awaitReady();
        return node;
    }

    @Test
    void soleMemberFailsNoCallAndItsWatchesHaveNoGap() throws Exception {
        // The path of a Unix socket could not be so long.
        try (ClusterNode node =
                        alone(
                                ClusterNode.plinth("m", dir.resolve("x".repeat(200))),
                                "--warm-up=false",
                                "--take-over");
                GaplessWatch busy = new GaplessWatch(node.channel(), "steady/", 1);
                GaplessWatch idle = new GaplessWatch(node.channel(), "idle/", 1);
                SteadyWriter writer = new SteadyWriter(List.of(node))) {
            var leases = LeaseGrpc.newBlockingStub(node.channel());
            long lease =
                    leases.leaseGrant(LeaseGrantRequest.newBuilder().setTTL(600).build()).getID();
            var _ = idle.await(1, 0);
            writer.awaitMore(20, LIMIT, "before");
            var _ = busy.await(1, 10);
            var _ = node.keys().compact(CompactionRequest.newBuilder().setRevision(10).build());

            node.takeOver();
            writer.awaitMore(20, LIMIT, "after");
            writer.stop();

            assertThat(node.process().log()).noneMatch(line -> line.contains("cannot rehearse"));
            assertThat(node.process().log()).anyMatch(line -> line.contains("resumed the log"));
            assertThat(writer.failures()).isEmpty();
            assertThat(writer.staleReads()).isEmpty();
            assertThat(writer.missingAt(node)).isEmpty();
            long last = node.revision();
            assertThat(busy.await(2, last))
                    .isEqualTo(LongStream.rangeClosed(2, last).boxed().toList());
            node.putPatiently(ByteString.copyFromUtf8("idle/key"), ByteString.EMPTY);
            assertThat(idle.await(2, last + 1)).containsExactly(last + 1);
            assertThat(
                            leases.leaseTimeToLive(
                                            LeaseTimeToLiveRequest.newBuilder()
                                                    .setID(lease)
                                                    .build())
                                    .getTTL())
                    .isPositive();
        }
    }

    @Test
    void keyspaceKeepsItsPortAndFailsNoCall() throws Exception {
        int port = LoopbackPorts.free();
        ManagedChannel shop =
                NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
        try (ClusterNode node = alone(ClusterNode.plinth("m", dir), "--warm-up=false")) {
            createKeyspace(node, port);
            var _ = put(shop, true);
            try (GaplessWatch watch = new GaplessWatch(shop, "steady/", 1)) {
                var _ = watch.await(1, 2);
                // The second one gets a socket that was inherited already.
                for (int i = 0; i < 2; i++) {
                    CompletableFuture<Void> replaced = CompletableFuture.runAsync(node::takeOver);
                    try {
                        while (!replaced.isDone()) {
                            var _ = put(shop, false);
                            LockSupport.parkNanos(PACE_NANOS);
                        }
                    } finally {
                        replaced.join();
                    }
                }
                long last = put(shop, false);
                assertThat(watch.await(2, last))
                        .isEqualTo(LongStream.rangeClosed(2, last).boxed().toList());
            }
            assertThat(node.revision()).isOne();
        } finally {
            shop.shutdownNow();
        }
    }

    private static void createKeyspace(ClusterNode node, int port) {
        String change =
                """
                {"action": "CREATE", "keyspace": "shop", "settings": {"quotaBytes": 100000000,
                 "address": {"port": %d, "serverNames": [], "clientNames": []}}}
                """
                        .formatted(port);
        var _ =
                ClientCalls.blockingUnaryCall(
                        node.channel(),
                        KeyspaceSwitch.CHANGE,
                        CallOptions.DEFAULT.withDeadlineAfter(LIMIT),
                        StringValue.of(change));
    }

    /** Returns the revision. */
    private static long put(Channel channel, boolean waitsForPort) {
        var keys = KVGrpc.newBlockingStub(channel).withDeadlineAfter(LIMIT);
        return (waitsForPort ? keys.withWaitForReady() : keys)
                .put(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("steady/key")).build())
                .getHeader()
                .getRevision();
    }

    @Test
    void keepAliveStreamEndsAndTheNextOneRenewsTheLease() throws Exception {
        try (ClusterNode node = alone(ClusterNode.plinth("m", dir), "--warm-up=false")) {
            var leases = LeaseGrpc.newBlockingV2Stub(node.channel());
            long lease =
                    leases.withWaitForReady()
                            .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(600).build())
                            .getID();
            var renewal = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
            var before = leases.leaseKeepAlive();
            assertThat(before.write(renewal)).isTrue();
            assertThat(before.read(LIMIT.toSeconds(), TimeUnit.SECONDS).getTTL()).isEqualTo(600);
            ServerProcess old = node.process();

            node.takeOver();

            assertThat(old.log()).noneMatch(line -> line.contains("stopped waiting for running"));
            assertThatThrownBy(() -> before.read(LIMIT.toSeconds(), TimeUnit.SECONDS))
                    .hasMessageStartingWith("UNAVAILABLE");
            var after = leases.leaseKeepAlive();
            assertThat(after.write(renewal)).isTrue();
            assertThat(after.read(LIMIT.toSeconds(), TimeUnit.SECONDS).getTTL()).isEqualTo(600);
        }
    }

    @Test
    void memberRunsWithoutItsSocketAndOffersNothingWithoutTheLock() throws Exception {
        Path data = Files.createDirectory(dir.resolve("m"));
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            try (SocketLoops loops = SocketLoops.open(1);
                    ListeningSocket _ =
                            TakeOverListener.open(data, loops, TakeOverConnection::close)) {
                alone(node, "--warm-up=false").process().awaitLine("cannot listen for a take-over");
            }
            try (ServerProcess old = node.process()) {
                node.follow(node.startBeside("")).awaitStartLine("take-over: complete");
                var _ = old.awaitExit();
                assertThat(old.log()).anyMatch(line -> line.contains("\"signal\":\"terminated\""));
            }

            // The member begins to listen in the background.
            AtomicReference<TakeOverConnection> connected = new AtomicReference<>();
            assertThat(Polling.until(() -> connects(data, connected), LIMIT, new SystemClock()))
                    .isTrue();
            try (TakeOverConnection link = connected.get()) {
                link.setTimeout(LIMIT);
                link.send(
                        TakeOverMessage.of(
                                TakeOverConnection.HELLO, "versions", TakeOverConnection.VERSION));
                assertThatThrownBy(() -> link.receive().requireVerb(TakeOverConnection.SOCKET))
                        .hasMessageContaining("no take-over has locked");
            }
            assertThat(node.revision()).isOne();
        }
    }

    private static boolean connects(Path data, AtomicReference<TakeOverConnection> result) {
        try {
            TakeOverConnection link = TakeOverConnection.connect(data);
            if (link != null) {
                result.set(link);
            }
            return link != null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void eachOfThreeMembersIsReplacedWithoutAFailedCall() {
        try (ClusterNode first = ClusterNode.plinth("m1", dir);
                ClusterNode second = ClusterNode.plinth("m2", dir);
                ClusterNode third = ClusterNode.plinth("m3", dir)) {
            List<ClusterNode> nodes = List.of(first, second, third);
            nodes.forEach(node ->
                    node.start(ClusterNode.cluster(nodes), "new", List.of("--warm-up=false")));
            nodes.forEach(node -> node.process().awaitReady());
            // A new member refuses calls until it knows the cluster's version.
            ByteString key = ByteString.copyFromUtf8("key");
            nodes.forEach(node -> node.putPatiently(key, key));
            try (SteadyWriter writer = new SteadyWriter(nodes)) {
                // On a busy machine, an election may make a replaced member the leader.
                List<ClusterNode> left = new ArrayList<>(nodes);
                boolean hasLed = false;
                while (!hasLed || !left.isEmpty()) {
                    ClusterNode node = hasLed ? left.getFirst() : ClusterNode.awaitLeader(nodes);
                    left.remove(node);
                    writer.awaitMore(20, LIMIT, "before " + node);
                    ServerProcess old = node.process();
                    node.takeOver();
                    node.process().awaitReady();
                    hasLed |=
                            old.log().stream()
                                    .anyMatch(
                                            line -> line.contains("leadership transfer finished"));
                    assertThat(hasLed || !left.isEmpty()).as("%s", old.log()).isTrue();
                }
                writer.awaitMore(20, LIMIT, "after all");
                writer.stop();

                assertThat(writer.failures()).isEmpty();
                assertThat(writer.staleReads()).isEmpty();
                nodes.forEach(node -> assertThat(writer.missingAt(node)).isEmpty());
            }
            ClusterNode.assertSameHash(nodes);
        }
    }

    @Test
    void newFlagsAddDropAndMoveUrls() throws Exception {
        int dropped = LoopbackPorts.free();
        int added = LoopbackPorts.free();
        int moved = LoopbackPorts.free();
        Path file = dir.resolve("kept.sock");
        String metrics =
                "--listen-metrics-urls=unix://" + file + ",http://127.0.0.1:%s,http://%s:" + moved;
        try (ClusterNode node =
                alone(
                        ClusterNode.plinth("m", dir),
                        "--warm-up=false",
                        metrics.formatted(dropped, "127.0.0.1"))) {
            // This connection has yet to send anything when the old process stops.
            try (Socket _ = new Socket(LOOPBACK, dropped)) {
                node.takeOver(metrics.formatted(added, "127.0.0.2"));
            }
            node.takeOver(metrics.formatted(added, "127.0.0.2"));

            assertThat(Http.get("127.0.0.1:" + added, "/livez")).startsWith("ok");
            assertThat(Http.get("127.0.0.2:" + moved, "/livez")).startsWith("ok");
            SocketChannel.open(UnixDomainSocketAddress.of(file)).close();
            for (int port : List.of(dropped, moved)) {
                assertThatThrownBy(() -> new Socket(LOOPBACK, port).close())
                        .isInstanceOf(ConnectException.class);
            }
            var _ = node.process().stop();
            assertThat(file).doesNotExist();
        }
    }

    @Test
    void failureSaysWhyAndLeavesTheOldProcessServing() throws Exception {
        try (ClusterNode node = alone(ClusterNode.plinth("m", dir), "--warm-up=false");
                SteadyWriter writer = new SteadyWriter(List.of(node));
                ServerSocket taken = new ServerSocket(0, 1, LOOPBACK)) {
            Path absent = dir.resolve("absent");
            fails(
                    node,
                    "",
                    absent.toString(),
                    "--listen-metrics-urls=https://127.0.0.1:0",
                    "--cert-file=" + absent,
                    "--key-file=" + absent);
            fails(
                    node,
                    "",
                    "address already in use",
                    "--listen-metrics-urls=http://127.0.0.1:" + taken.getLocalPort());
            fails(node, "", "check --wal-dir", "--wal-dir=" + dir);
            fails(node, "-Dplinth.memory.mib=260", "do not fit into the memory limit of 260 MiB");
            try (ServerProcess first = node.startBeside("-Dplinth.take-over.hold=checked")) {
                first.awaitStartLine("take-over: checked");
                fails(node, "", "another take-over");
            }
            assertThat(node.process().log()).noneMatch(line -> line.contains("hand-over:"));

            // The database on the disk may not have the cluster's version yet. Then the start
            // fails.
            fails(node, "", "3.5", "--compat-version=3.5");
            writer.awaitMore(20, LIMIT, "after a failed start");
            node.takeOver();
            writer.stop();
            assertThat(writer.failures()).isEmpty();
            assertThat(writer.missingAt(node)).isEmpty();
        }
    }

    @Test
    void signalBeforeCompletionLeavesTheOldProcessServingOnAllItsSockets() throws Exception {
        Path file = dir.resolve("kept.sock");
        try (ClusterNode node =
                alone(
                        ClusterNode.plinth("m", dir),
                        "--warm-up=false",
                        "--listen-metrics-urls=unix://" + file)) {
            try (ServerProcess next = node.startBeside("-Dplinth.take-over.hold=started")) {
                next.awaitStartLine("take-over: started");
                var _ = next.stop();
                assertThat(next.log()).anyMatch(line -> line.contains("take-over: abandoned"));
            }
            node.putPatiently(ByteString.copyFromUtf8("key"), ByteString.EMPTY);
            SocketChannel.open(UnixDomainSocketAddress.of(file)).close();
        }
    }

    private static void fails(ClusterNode node, String javaOption, String reason, String... flags) {
        try (ServerProcess next = node.startBeside(javaOption, flags)) {
            // A start may take longer than a stop.
            next.awaitStartLine("\"fatal\"");
            assertThat(next.awaitExit()).isOne();
            assertThat(next.log())
                    .anyMatch(line -> line.contains("\"fatal\"") && line.contains(reason));
        }
    }

    @Test
    void etcdIsStoppedWithSigtermAndCanReturnAfterATakeOver() {
        ByteString key = ByteString.copyFromUtf8("key");
        try (ClusterNode node = alone(ClusterNode.etcd("m", dir));
                ServerProcess etcd = node.process()) {
            node.putPatiently(key, key);
            fails(node, "", "check --wal-dir", "--wal-dir=" + dir);
            node.follow(node.startBeside("", "--warm-up=false")).awaitReady();
            var _ = etcd.awaitExit();
            assertThat(etcd.log()).anyMatch(line -> line.contains("\"signal\":\"terminated\""));
            node.putPatiently(key, key);
            node.takeOver("--warm-up=false");
            node.putPatiently(key, key);
            node.process().kill();

            node.startAgainAsEtcd().process().awaitReady();
            assertThat(node.revision()).isEqualTo(4);
            assertThat(Stream.concat(etcd.log().stream(), node.process().log().stream()))
                    .noneMatch(line -> line.contains("invalid file"));
        }
    }
}

package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.raft.HardState;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.AwaitedLines;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member whose log has lost its tail continues from its database, if that is allowed. */
@Tag("slow")
class LostLogTest {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int KEYS = 40;
    private static final int ENTRIES_LEFT = 20;

    @TempDir Path dir;

    private final AtomicBoolean hasFailed = new AtomicBoolean();
    private final List<Node> nodes = new ArrayList<>();

    private final class Node {
        final Path data;
        final AwaitedLines lines = new AwaitedLines();
        final int clientPort = LoopbackPorts.free();
        final String peerUrl = "http://127.0.0.1:" + LoopbackPorts.free();
        final ManagedChannel channel =
                NettyChannelBuilder.forAddress("127.0.0.1", clientPort).usePlaintext().build();
        private @Nullable EmbeddedMember member;

        Node(int number) {
            data = dir.resolve("m" + number);
        }

        void start(String... more) throws StartException {
            List<String> cluster = new ArrayList<>();
            nodes.forEach(node -> cluster.add(node.data.getFileName() + "=" + node.peerUrl));
            String client = "http://127.0.0.1:" + clientPort;
            List<String> flags =
                    new ArrayList<>(
                            List.of(
                                    "--name=" + data.getFileName(),
                                    "--data-dir=" + data,
                                    "--listen-peer-urls=" + peerUrl,
                                    "--initial-advertise-peer-urls=" + peerUrl,
                                    "--listen-client-urls=" + client,
                                    "--advertise-client-urls=" + client,
                                    "--initial-cluster=" + String.join(",", cluster)));
            flags.addAll(List.of(more));
            LogSink quiet =
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(
                                    LogLevel.FATAL, LogSink.Format.JSON, List.of(lines)));
            member = EmbeddedMember.start(flags, quiet, () -> hasFailed.set(true));
        }

        void stop() {
            if (member != null) {
                member.close();
                member = null;
            }
        }

        KVGrpc.KVBlockingStub keys() {
            channel.resetConnectBackoff();
            return KVGrpc.newBlockingStub(channel)
                    .withWaitForReady()
                    .withDeadlineAfter(LIMIT.toSeconds(), TimeUnit.SECONDS);
        }

        void put(int key) {
            ByteString bytes = ByteString.copyFromUtf8("k%03d".formatted(key));
            var _ = keys().put(PutRequest.newBuilder().setKey(bytes).setValue(bytes).build());
        }

        long count() {
            return count(false);
        }

        /** A learner only has serializable reads. */
        long count(boolean isSerializable) {
            ByteString all = ByteString.copyFrom(new byte[1]);
            return keys().range(
                            RangeRequest.newBuilder()
                                    .setKey(all)
                                    .setRangeEnd(all)
                                    .setCountOnly(true)
                                    .setSerializable(isSerializable)
                                    .build())
                    .getCount();
        }
    }

    @AfterEach
    void stop() {
        nodes.forEach(node -> {
            node.channel.shutdownNow();
            node.stop();
        });
    }

    /** Starts members, writes, and stops the first member. */
    private Node stoppedAfterWrites(int members) throws Exception {
        for (int i = 0; i < members; i++) {
            nodes.add(new Node(i));
        }
        for (Node node : nodes) {
            node.start();
        }
        Node first = nodes.getFirst();
        for (int i = 0; i < KEYS; i++) {
            first.put(i);
        }
        first.stop();
        return first;
    }

    private Node withLostLog(int members) throws Exception {
        Node first = stoppedAfterWrites(members);
        cutLog(first.data.resolve("member/wal"), ENTRIES_LEFT);
        assertThatThrownBy(first::start)
                .isInstanceOf(StartException.class)
                .hasMessageContaining("the log ends at " + ENTRIES_LEFT);
        return first;
    }

    private void requireGoesOn(Node node, String... flags) throws StartException {
        node.start(flags);
        node.put(KEYS);
        assertThat(node.count()).isEqualTo(KEYS + 1);
        node.stop();
        node.start();
        node.put(KEYS + 1);
        assertThat(node.count()).isEqualTo(KEYS + 2);
        assertThat(hasFailed).isFalse();
    }

    @Test
    void soleMemberContinuesFromItsDatabase() throws Exception {
        requireGoesOn(withLostLog(1), "--allow-lost-log");
    }

    @Test
    void memberOfAClusterContinuesOnlyAsANewCluster() throws Exception {
        Node first = withLostLog(3);
        assertThatThrownBy(() -> first.start("--allow-lost-log"))
                .isInstanceOf(StartException.class)
                .hasMessageContaining("--allow-lost-log is for a cluster's only member");
        nodes.subList(1, 3).forEach(Node::stop);
        requireGoesOn(first, "--force-new-cluster");
    }

    /** The entries that remove the others must not get indexes that the database already has. */
    @Test
    void forcedMemberMayHaveAppliedMoreThanItsLogCallsCommitted() throws Exception {
        Node first = stoppedAfterWrites(3);
        nodes.forEach(Node::stop);
        cutLog(first.data.resolve("member/wal"), Integer.MAX_VALUE);
        requireGoesOn(first, "--force-new-cluster");
    }

    /** The log may hold acknowledged writes that it does not call committed yet. */
    @Test
    void forcedMemberKeepsItsWholeLog() throws Exception {
        Node node = new Node(0);
        nodes.add(node);
        node.start();
        node.put(0);
        node.stop();
        Path database = node.data.resolve("member/snap/db");
        Path earlier = Files.copy(database, dir.resolve("earlier"));
        node.start();
        for (int i = 1; i < KEYS; i++) {
            node.put(i);
        }
        node.stop();
        // The keys are only in the log now, and most of them after the last committed entry.
        Files.move(earlier, database, StandardCopyOption.REPLACE_EXISTING);
        cutLog(node.data.resolve("member/wal"), Integer.MAX_VALUE);
        requireGoesOn(node, "--force-new-cluster");
    }

    @Test
    void learnerCanContinueAlone() throws Exception {
        Node learner = withLearner();
        nodes.getFirst().stop();
        learner.stop();
        requireGoesOn(learner, "--force-new-cluster");
    }

    /** A learner, because it is never the leader, whose successor would forget its progress. */
    @Test
    void memberWithAnEmptiedDirectorySaysWhatToDo() throws Exception {
        Node learner = withLearner();
        learner.stop();
        Files.move(learner.data, dir.resolve("gone"));
        learner.start("--initial-cluster-state=existing");
        learner.lines.await("remove the member from the cluster (member remove), add it again");
    }

    /** Starts a member and returns its learner, once that has all keys. */
    private Node withLearner() throws Exception {
        nodes.add(new Node(0));
        nodes.getFirst().start();
        for (int i = 0; i < KEYS; i++) {
            nodes.getFirst().put(i);
        }
        Node learner = new Node(1);
        nodes.add(learner);
        var _ =
                ClusterGrpc.newBlockingStub(nodes.getFirst().channel)
                        .memberAdd(
                                MemberAddRequest.newBuilder()
                                        .addPeerURLs(learner.peerUrl)
                                        .setIsLearner(true)
                                        .build());
        learner.start("--initial-cluster-state=existing");
        long end = System.nanoTime() + LIMIT.toNanos();
        while (learner.count(true) < KEYS) {
            assertThat(System.nanoTime())
                    .as("time at which the learner must have all")
                    .isLessThan(end);
        }
        return learner;
    }

    /**
     * Keeps only the first entries, as if the later ones had never reached the disk, and calls only
     * {@link #ENTRIES_LEFT} of them committed.
     */
    private void cutLog(Path wal, int entries) throws IOException {
        LinuxDisk disk = new LinuxDisk();
        Path whole = wal.resolveSibling("whole");
        Files.move(wal, whole);
        Replay log = Replay.read(disk, whole, SnapshotMark.START);
        LogState state = log.state().orElseThrow();
        WalOptions options = WalOptions.defaults().withSegmentBytes(1 << 20);
        try (WriteAheadLog cut =
                WriteAheadLog.create(disk, new SystemClock(), wal, log.metadata(), options)) {
            for (LogEntry entry :
                    log.entries().subList(0, Math.min(entries, log.entries().size()))) {
                cut.appendEntry(entry.index(), entry.bytes(), 0, entry.bytes().length);
            }
            cut.appendState(new HardState(state.term(), state.vote(), ENTRIES_LEFT).toBytes());
        }
    }
}

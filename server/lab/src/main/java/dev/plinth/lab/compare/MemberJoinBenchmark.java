package dev.plinth.lab.compare;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.cluster.Folders;
import dev.plinth.tools.load.Latencies;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The case {@code new-member} of {@code bench scale}. It replaces a follower with a member that has
 * no data, while clients write.
 */
final class MemberJoinBenchmark {
    private static final double MEBI = 1 << 20;

    /**
     * The results of adding the member once.
     *
     * @param joinSeconds from the start of the process until it has all data and serves
     * @param copySeconds for comparison, how long it takes to copy the database file to the new
     *     member's disk and sync it
     * @param before the puts before the member was added
     * @param during the puts while it joined
     */
    record Round(
            double databaseMebibytes,
            double joinSeconds,
            double copySeconds,
            Latencies before,
            Latencies during) {
        static final List<Figure<Round>> FIGURES =
                List.of(
                        new Figure<>("database, MiB", Round::databaseMebibytes),
                        new Figure<>("serves after, s", Round::joinSeconds),
                        new Figure<>(
                                "MiB/s",
                                each -> each.databaseMebibytes / each.joinSeconds,
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "MiB/s of a plain copy",
                                each -> each.databaseMebibytes / each.copySeconds,
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "put p50: before, ms", each -> each.before.percentileMillis(50)),
                        new Figure<>(
                                "put p50: meanwhile, ms", each -> each.during.percentileMillis(50)),
                        new Figure<>(
                                "put p99: before, ms", each -> each.before.percentileMillis(99)),
                        new Figure<>(
                                "put p99: meanwhile, ms", each -> each.during.percentileMillis(99)),
                        new Figure<>(
                                "p99: meanwhile to before",
                                each ->
                                        each.during.percentileMillis(99)
                                                / each.before.percentileMillis(99)),
                        new Figure<>("puts that failed", each -> each.during.failures()));
    }

    private final PeerCluster cluster;
    private final Follower follower;
    private final Path dataDir;

    /**
     * Removes a follower from a cluster of three. {@link #measureJoin} reuses its name and ports
     * for the new member.
     *
     * @param folder an empty folder for the data of the new member
     */
    MemberJoinBenchmark(PeerCluster cluster, Path folder) throws IOException, InterruptedException {
        this.cluster = cluster;
        this.dataDir = folder.resolve("new.etcd");
        this.follower = Follower.of(cluster, /* usesPause= */ false);
        stopAndRemove();
    }

    private void stopAndRemove() throws IOException, InterruptedException {
        long id =
                follower.process()
                        .status(PeerCluster.STATUS_TIMEOUT_SECONDS)
                        .getHeader()
                        .getMemberId();
        follower.takeOffline();
        callLeader(
                ClusterGrpc.getMemberRemoveMethod(),
                MemberRemoveRequest.newBuilder().setID(id).build());
    }

    private void callLeader(MethodDescriptor<?, ?> method, MessageLite request)
            throws IOException, InterruptedException {
        try (ClosedLoop admin = new ClosedLoop(leaderEndpoint(), /* connections= */ 1)) {
            admin.run(method, _ -> request, /* clients= */ 1, /* total= */ 1);
        }
    }

    String leaderEndpoint() {
        return follower.leader().endpoint();
    }

    /** Adds the member, waits until it serves, and removes it again. */
    Round measureJoin(int putsPerSecond, Duration baselineDuration)
            throws IOException, InterruptedException {
        PeerProcess member = follower.process();
        Disturbance joining;
        try (PacedPuts puts =
                new PacedPuts(
                        leaderEndpoint(),
                        putsPerSecond,
                        Workload.Requests.of(/* keyCount= */ 1, PacedPuts.VALUE_BYTES).value())) {
            // Let the disk finish earlier work, and then measure the undisturbed puts.
            Latencies before = puts.measurePhase(/* settle= */ baselineDuration, baselineDuration);
            callLeader(
                    ClusterGrpc.getMemberAddMethod(),
                    MemberAddRequest.newBuilder().addPeerURLs(member.peerUrl()).build());
            joining =
                    Disturbance.measure(
                            () -> {
                                cluster.launch(
                                        member,
                                        "--initial-cluster-state=existing",
                                        "--data-dir=" + dataDir);
                                PeerProcess.awaitReady(List.of(member));
                                follower.awaitLinearizableRead();
                            },
                            puts,
                            before);
        }
        stopAndRemove();
        Folders.delete(dataDir);
        Path database = follower.leader().databaseFile();
        // Reuse the path of the deleted data directory as the target of the copy.
        return new Round(
                Files.size(database) / MEBI,
                joining.seconds(),
                copySeconds(database, dataDir),
                joining.undisturbed(),
                joining.during());
    }

    private static double copySeconds(Path source, Path target) throws IOException {
        long start = System.nanoTime();
        try (FileChannel copy = FileChannel.open(Files.copy(source, target))) {
            copy.force(true);
            return (System.nanoTime() - start) / 1e9;
        } finally {
            Files.deleteIfExists(target);
        }
    }
}

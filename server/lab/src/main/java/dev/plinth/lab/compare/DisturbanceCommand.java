package dev.plinth.lab.compare;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.Disturbance.Cause;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench disturbance}: measures how much puts are delayed by maintenance, and by a follower
 * that catches up. A <em>peer</em> here is one of the compared servers, such as etcd or Plinth.
 */
final class DisturbanceCommand extends PeerMeasurement {
    private static final double MEBI = 1 << 20;
    private static final int WARM_UP_CLIENTS = 64;
    private static final int CONNECTIONS = 4;

    private final PeerFlags peerFlags;
    private final List<Cause> causes;
    private final Workload.Requests dataSet;

    private final int oldValuesPerRound;

    /** The writes that the follower misses while it is away. */
    private final Workload.Requests missedWrites;

    private final boolean pausesFollower;
    private final int rate;
    private final int catchUpRate;
    private final Duration phaseLength;
    private final Duration settleTime;
    private final int warmUpPuts;
    private final int rounds;
    private final Workload.Requests smallPuts =
            Workload.Requests.of(/* keyCount= */ 1000, PacedPuts.VALUE_BYTES);

    private DisturbanceCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        causes = flags.choices("case", Cause.values(), PeerMeasurement::flagValue);
        dataSet =
                Workload.Requests.of(
                        flags.count("keys", /* min= */ 1), flags.count("val-size", /* min= */ 0));
        oldValuesPerRound = flags.count("history", /* min= */ 1);
        missedWrites = Follower.missedWrites(flags, "behind-val-size");
        pausesFollower = flags.isOn("pause");
        rate = flags.count("rate", /* min= */ 1);
        catchUpRate = flags.count("catch-up-rate", /* min= */ 1);
        phaseLength = Duration.ofNanos(flags.nanos("phase"));
        settleTime = Duration.ofNanos(flags.nanos("settle"));
        warmUpPuts = flags.count("warm-up", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "disturbance",
                        "Measures how much maintenance delays puts",
                        """
                        Sends puts at a steady rate, and compares their latency without and with other work:
                          snapshot         a client reads snapshots, one after the other, and drops them
                          compaction       a physical compaction removes --history old values
                          defragmentation  the file shrinks after that compaction
                          catch-up         one of three members returns after it has missed --behind MiB
                        The latency of a put counts from when it was due. Measures the servers in turn, round
                        by round. Prints medians, (lowest-highest), and ratios to the first peer. A p99 needs
                        some hundred puts: if there are fewer, raise the rate or the amount of data.
                        """);
        command.flags(
                Flag.texts(
                        "case", "snapshot,compaction,defragmentation,catch-up", "What to measure"),
                Flag.count("keys", 100_000, "Number of keys"),
                Flag.count("val-size", 512, "Bytes of their values"),
                Flag.count("history", 100_000, "Overwrites of them in each round"),
                Flag.count("behind", 48, "MiB written while the follower is away"),
                Flag.count("behind-val-size", 8192, "Value size of those writes in bytes"),
                Flag.bool("pause", true, "Suspend the follower with SIGSTOP; false stops it"),
                Flag.count("rate", 1000, "Timed puts per second"),
                Flag.count(
                        "catch-up-rate",
                        300,
                        "The same for catch-up, where three members share the machine"),
                Flag.duration(
                        "phase",
                        "2s",
                        "Length of the undisturbed phase, and minimum for snapshots"),
                Flag.duration("settle", "700ms", "Time before each phase for earlier work to end"),
                Flag.count("warm-up", 50_000, "Puts to warm up"),
                Flag.count("rounds", 5, "Measured rounds"));
        return withMeasurement(command, console, DisturbanceCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        List<Cause> maintenance = causes.stream().filter(cause -> cause != Cause.CATCH_UP).toList();
        if (!maintenance.isEmpty()) {
            measureMaintenance(maintenance);
        }
        if (causes.contains(Cause.CATCH_UP)) {
            measureCatchUp();
        }
    }

    private void measureMaintenance(List<Cause> shown) throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers running = peerFlags.startAll(/* members= */ 1)) {
            for (PeerCluster peer : running.peers()) {
                warmUp(peer);
                ClosedLoop.fill(peer.leaderEndpoint(), CONNECTIONS, dataSet);
            }
            Map<String, List<Map<Cause, Disturbance>>> all =
                    measureInRounds(
                            "maintenance", rounds, running.peers(), this::measureMaintenanceRound);
            String load =
                    String.format(
                            Locale.ROOT,
                            "%,d keys and %,d old values of %d bytes",
                            dataSet.keyCount(),
                            oldValuesPerRound,
                            dataSet.value().size());
            for (Cause cause : shown) {
                Map<String, List<Disturbance>> ofCause = new LinkedHashMap<>();
                all.forEach((name, each) ->
                        ofCause.put(name, each.stream().map(round -> round.get(cause)).toList()));
                print(cause, load, ofCause);
            }
        }
    }

    /**
     * Writes history, and measures each kind of maintenance once. All kinds use the same history,
     * because writing it takes longer than the maintenance does.
     */
    private Map<Cause, Disturbance> measureMaintenanceRound(PeerCluster peer)
            throws IOException, InterruptedException {
        Map<Cause, Disturbance> round = new EnumMap<>(Cause.class);
        Latencies undisturbed = measureUndisturbed(peer, rate);
        try (ClosedLoop admin = new ClosedLoop(peer.leaderEndpoint(), CONNECTIONS)) {
            admin.bulkPut(dataSet, oldValuesPerRound);
            try (PacedPuts puts = new PacedPuts(peer.leaderEndpoint(), rate, smallPuts.value())) {
                if (causes.contains(Cause.SNAPSHOT)) {
                    sleep(settleTime);
                    Disturbance measured =
                            Disturbance.measure(() -> readSnapshots(admin), puts, undisturbed);
                    round.put(Cause.SNAPSHOT, measured.withSize(peer.status().getDbSize() / MEBI));
                }
                // Always compact, so that each round has the same history.
                StatusResponse beforeCompaction = peer.status();
                sleep(settleTime);
                Disturbance compaction =
                        Disturbance.measure(
                                () -> compact(admin, beforeCompaction), puts, undisturbed);
                sleep(settleTime); // a server may count free pages only with its next commit
                StatusResponse compacted = peer.status();
                long freed = beforeCompaction.getDbSizeInUse() - compacted.getDbSizeInUse();
                round.put(Cause.COMPACTION, compaction.withSize(freed / MEBI));
                if (causes.contains(Cause.DEFRAGMENTATION)) {
                    Disturbance measured =
                            Disturbance.measure(() -> defragment(admin), puts, undisturbed);
                    long shrunk = compacted.getDbSize() - peer.status().getDbSize();
                    round.put(Cause.DEFRAGMENTATION, measured.withSize(shrunk / MEBI));
                }
            }
        }
        return round;
    }

    private void readSnapshots(ClosedLoop admin) throws IOException, InterruptedException {
        MessageLite request = SnapshotRequest.getDefaultInstance();
        admin.runFor(
                        MaintenanceGrpc.getSnapshotMethod(),
                        _ -> request,
                        /* clients= */ 1,
                        phaseLength)
                .requireNoFailure();
    }

    private static void compact(ClosedLoop admin, StatusResponse upTo)
            throws IOException, InterruptedException {
        admin.compact(upTo.getHeader().getRevision());
    }

    private static void defragment(ClosedLoop admin) throws IOException, InterruptedException {
        MessageLite request = DefragmentRequest.getDefaultInstance();
        admin.run(
                MaintenanceGrpc.getDefragmentMethod(),
                _ -> request,
                /* clients= */ 1,
                /* total= */ 1);
    }

    private void measureCatchUp() throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers running = peerFlags.startAll(Follower.MEMBERS)) {
            for (PeerCluster peer : running.peers()) {
                warmUp(peer);
            }
            print(
                    Cause.CATCH_UP,
                    String.format(
                            Locale.ROOT,
                            "three members, one %s during %,d writes of %d bytes",
                            pausesFollower ? "paused" : "stopped",
                            missedWrites.keyCount(),
                            missedWrites.value().size()),
                    measureInRounds(
                            "catch-up", rounds, running.peers(), this::measureCatchUpRound));
        }
    }

    private Disturbance measureCatchUpRound(PeerCluster peer)
            throws IOException, InterruptedException {
        Follower follower = Follower.of(peer, pausesFollower);
        String leader = follower.leader().endpoint();
        Latencies undisturbed = measureUndisturbed(peer, catchUpRate);
        long sentBefore = follower.snapshotsSent();
        follower.takeOffline();
        follower.writeToLeader(missedWrites, missedWrites.keyCount());
        Disturbance measured;
        try (PacedPuts puts = new PacedPuts(leader, catchUpRate, smallPuts.value())) {
            sleep(settleTime);
            measured = Disturbance.measure(follower::bringBack, puts, undisturbed);
        }
        // Otherwise the database, and with it a snapshot, would grow from round to round.
        try (ClosedLoop admin = new ClosedLoop(leader, /* connections= */ 1)) {
            compact(admin, peer.status());
        }
        // For a catch-up, the reported "size" is the number of snapshots that were sent.
        return measured.withSize((double) (follower.snapshotsSent() - sentBefore));
    }

    private void warmUp(PeerCluster peer) throws IOException, InterruptedException {
        progress(peer.name() + " warms up");
        try (ClosedLoop loop = new ClosedLoop(peer.leaderEndpoint(), CONNECTIONS)) {
            loop.run(Workload.PUT, smallPuts, WARM_UP_CLIENTS, warmUpPuts).requireNoFailure();
            compact(loop, peer.status());
        }
    }

    /**
     * Measures the puts without other work. It must come before the writes of a round: their
     * aftermath would slow these puts down, and the disturbance would look smaller.
     */
    private Latencies measureUndisturbed(PeerCluster peer, int perSecond)
            throws IOException, InterruptedException {
        try (PacedPuts puts = new PacedPuts(peer.leaderEndpoint(), perSecond, smallPuts.value())) {
            return puts.measurePhase(settleTime, phaseLength);
        }
    }

    private void print(Cause cause, String load, Map<String, List<Disturbance>> results) {
        String title =
                String.format(
                        Locale.ROOT,
                        "%d puts/s %s; %s, %d rounds",
                        cause == Cause.CATCH_UP ? catchUpRate : rate,
                        cause.when(),
                        load,
                        rounds);
        print(title, cause.figures(), results);
    }
}

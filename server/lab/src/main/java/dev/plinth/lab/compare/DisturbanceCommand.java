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
 * that catches up.
 */
final class DisturbanceCommand extends PeerMeasurement {
    private static final double MEBI = 1 << 20;
    private static final int WARM_UP_CLIENTS = 64;
    private static final int CONNECTIONS = 4;

    private final PeerFlags peerFlags;
    private final List<Cause> causes;
    private final Workload.Requests data;

    /** How many old values each round writes. */
    private final int history;

    /** The writes that the follower misses while it is away. */
    private final Workload.Requests missed;

    private final boolean isPaused;
    private final int rate;
    private final int catchUpRate;
    private final Duration phase;
    private final Duration settle;
    private final int warmUpPuts;
    private final int rounds;
    private final Workload.Requests small =
            Workload.Requests.of(/* keySpace= */ 1000, PacedPuts.VALUE_BYTES);

    private DisturbanceCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        causes = flags.choices("case", Cause.values(), PeerMeasurement::word);
        data =
                Workload.Requests.of(
                        flags.count("keys", /* min= */ 1), flags.count("val-size", /* min= */ 0));
        history = flags.count("history", /* min= */ 1);
        missed = Follower.missedWrites(flags, "behind-val-size");
        isPaused = flags.isOn("pause");
        rate = flags.count("rate", /* min= */ 1);
        catchUpRate = flags.count("catch-up-rate", /* min= */ 1);
        phase = Duration.ofNanos(flags.nanos("phase"));
        settle = Duration.ofNanos(flags.nanos("settle"));
        warmUpPuts = flags.count("warm-up", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                withPeers(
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
        return runs(command, console, DisturbanceCommand::new);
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
        try (PeerFlags.Running running = peerFlags.startAll(/* members= */ 1)) {
            for (PeerCluster peer : running.peers()) {
                warmUp(peer);
                ClosedLoop.fill(peer.leader(), CONNECTIONS, data);
            }
            Map<String, List<Map<Cause, Disturbance>>> all =
                    inRounds("maintenance", rounds, running.peers(), this::maintain);
            String load =
                    String.format(
                            Locale.ROOT,
                            "%,d keys and %,d old values of %d bytes",
                            data.keySpace(),
                            history,
                            data.value().size());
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
    private Map<Cause, Disturbance> maintain(PeerCluster peer)
            throws IOException, InterruptedException {
        Map<Cause, Disturbance> round = new EnumMap<>(Cause.class);
        Latencies calm = undisturbed(peer, rate);
        try (ClosedLoop admin = new ClosedLoop(peer.leader(), CONNECTIONS)) {
            admin.load(data, history);
            try (PacedPuts puts = new PacedPuts(peer.leader(), rate, small.value())) {
                if (causes.contains(Cause.SNAPSHOT)) {
                    runFor(settle);
                    Disturbance measured = Disturbance.by(() -> readSnapshots(admin), puts, calm);
                    round.put(Cause.SNAPSHOT, measured.withSize(peer.status().getDbSize() / MEBI));
                }
                // Always compact, so that each round has the same history.
                StatusResponse full = peer.status();
                runFor(settle);
                Disturbance compaction = Disturbance.by(() -> compact(admin, full), puts, calm);
                runFor(settle); // a server may count free pages only with its next commit
                StatusResponse compacted = peer.status();
                long freed = full.getDbSizeInUse() - compacted.getDbSizeInUse();
                round.put(Cause.COMPACTION, compaction.withSize(freed / MEBI));
                if (causes.contains(Cause.DEFRAGMENTATION)) {
                    Disturbance measured = Disturbance.by(() -> defragment(admin), puts, calm);
                    long shrunk = compacted.getDbSize() - peer.status().getDbSize();
                    round.put(Cause.DEFRAGMENTATION, measured.withSize(shrunk / MEBI));
                }
            }
        }
        return round;
    }

    private void readSnapshots(ClosedLoop admin) throws IOException, InterruptedException {
        MessageLite request = SnapshotRequest.getDefaultInstance();
        admin.runFor(MaintenanceGrpc.getSnapshotMethod(), _ -> request, /* clients= */ 1, phase)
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
        try (PeerFlags.Running running = peerFlags.startAll(Follower.MEMBERS)) {
            for (PeerCluster peer : running.peers()) {
                warmUp(peer);
            }
            print(
                    Cause.CATCH_UP,
                    String.format(
                            Locale.ROOT,
                            "three members, one %s during %,d writes of %d bytes",
                            isPaused ? "paused" : "stopped",
                            missed.keySpace(),
                            missed.value().size()),
                    inRounds("catch-up", rounds, running.peers(), this::catchUp));
        }
    }

    private Disturbance catchUp(PeerCluster peer) throws IOException, InterruptedException {
        Follower follower = Follower.of(peer, isPaused);
        String leader = follower.leader().endpoint();
        Latencies calm = undisturbed(peer, catchUpRate);
        long sentBefore = follower.snapshotsSent();
        follower.takeAway();
        follower.writeToLeader(missed, missed.keySpace());
        Disturbance measured;
        try (PacedPuts puts = new PacedPuts(leader, catchUpRate, small.value())) {
            runFor(settle);
            measured = Disturbance.by(follower::bringBack, puts, calm);
        }
        // Otherwise the database, and with it a snapshot, would grow from round to round.
        try (ClosedLoop admin = new ClosedLoop(leader, /* connections= */ 1)) {
            compact(admin, peer.status());
        }
        return measured.withSize((double) (follower.snapshotsSent() - sentBefore));
    }

    private void warmUp(PeerCluster peer) throws IOException, InterruptedException {
        progress(peer.name() + " warms up");
        try (ClosedLoop loop = new ClosedLoop(peer.leader(), CONNECTIONS)) {
            loop.run(Workload.PUT, small, WARM_UP_CLIENTS, warmUpPuts).requireNoFailure();
            compact(loop, peer.status());
        }
    }

    /**
     * Measures the puts without other work. It must come before the writes of a round: their
     * aftermath would slow these puts down, and the disturbance would look smaller.
     */
    private Latencies undisturbed(PeerCluster peer, int perSecond)
            throws IOException, InterruptedException {
        try (PacedPuts puts = new PacedPuts(peer.leader(), perSecond, small.value())) {
            return puts.measurePhase(settle, phase);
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

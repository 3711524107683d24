package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.WatchFanOut;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.Rounds;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench replica}: measures how much CPU time watchers cost the leader if they use a replica,
 * which is a learner that serves all calls. A <em>peer</em> here is a server implementation under
 * test ({@code --peer}), not a raft peer.
 */
final class ReplicaCommand extends PeerMeasurement {
    private static final int VOTERS = 3;
    private static final int KEYS = 100;
    private static final int STREAMS = 100;
    private static final int CONNECTIONS = 10;
    private static final int WARM_UP_CLIENTS = 8;

    /** Each location is a column of the table. */
    private enum WatcherLocation {
        NOWHERE("no watchers"),
        REPLICA("on the replica"),
        LEADER("on the leader");

        private final String title;

        WatcherLocation(String title) {
            this.title = title;
        }
    }

    /** CPU time per put, in microseconds. */
    private record Cost(double leader, double replica) {
        static final List<Figure<Cost>> FIGURES =
                List.of(
                        new Figure<>("leader's CPU per put, microseconds", Cost::leader),
                        new Figure<>("replica's CPU per put, microseconds", Cost::replica));
    }

    private final Workload.Requests requests = Workload.Requests.of(KEYS, PacedPuts.VALUE_BYTES);
    private final PeerFlags peerFlags;
    private final int watchers;
    private final int rate;
    private final int rounds;
    private final int seconds;
    private final int warmUpPuts;

    private ReplicaCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        watchers = flags.count("watchers", /* min= */ KEYS);
        rate = flags.count("rate", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
        warmUpPuts = flags.count("warm-up", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                new Command("replica", "Measures what watchers on a replica cost the leader")
                        .describe(
                                """
                                Starts three voters and a replica, and puts 100 keys at the leader at a steady rate. In interleaved
                                rounds, these keys have no watchers, watchers on the replica, and watchers on the leader. A round
                                ends when all events have arrived. Prints medians, (lowest-highest), and ratios to no watchers.

                                Example:
                                  plinth bench replica --peer 'plinth=./plinth server'\
                                """)
                        .flags(
                                PeerFlags.PEER.required(),
                                PeerFlags.DIR,
                                Flag.count(
                                        "watchers",
                                        10_000,
                                        "Watchers, spread evenly over the keys"),
                                Flag.count("rate", 500, "Puts per second"),
                                Flag.count("rounds", 5, "Measured rounds"),
                                Flag.count("seconds", 3, "Length of a round"),
                                Flag.count("warm-up", 30_000, "Puts before the first round"));
        return withMeasurement(command, console, ReplicaCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        for (String name : peerFlags.names()) {
            try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, VOTERS)) {
                measure(running.onlyPeer());
            }
        }
    }

    private void measure(PeerCluster cluster) throws IOException, InterruptedException {
        PeerProcess replica = cluster.addReplica();
        progress(cluster.name() + " warms up");
        try (ClosedLoop loop = new ClosedLoop(cluster.leaderEndpoint(), /* connections= */ 1)) {
            loop.run(KVGrpc.getPutMethod(), this::putRequest, WARM_UP_CLIENTS, warmUpPuts)
                    .requireNoFailure();
        }
        PeerProcess leader = cluster.leadingMember();
        // The warm-up round lets the members JIT-compile their code for watchers.
        Map<String, List<Cost>> costs =
                Rounds.measureAfterWarmUp(
                        rounds,
                        List.of(WatcherLocation.values()),
                        location -> location.title,
                        (location, round) -> {
                            progress(
                                    (round.isWarmUp() ? "warm-up" : round.text())
                                            + ", "
                                            + location.title);
                            return measureRound(leader, replica, location);
                        });
        cluster.requireLeader(leader);
        print(
                String.format(
                        Locale.ROOT,
                        "%s: %,d watchers of %d keys, %,d puts/s, %d rounds",
                        cluster.name(),
                        watchers,
                        KEYS,
                        rate,
                        rounds),
                Cost.FIGURES,
                costs);
    }

    private PutRequest putRequest(long number) {
        return PutRequest.newBuilder()
                .setKey(requests.key(number % KEYS))
                .setValue(requests.value())
                .build();
    }

    private Cost measureRound(PeerProcess leader, PeerProcess replica, WatcherLocation location)
            throws IOException, InterruptedException {
        int watcherCount = location == WatcherLocation.NOWHERE ? 0 : watchers;
        try (WatchFanOut fanOut =
                new WatchFanOut(
                        (location == WatcherLocation.LEADER ? leader : replica).endpoint(),
                        number ->
                                WatchCreateRequest.newBuilder()
                                        .setKey(requests.key(number % KEYS))
                                        .build(),
                        watcherCount,
                        Math.min(watcherCount, STREAMS),
                        CONNECTIONS)) {
            double leaderBefore = leader.cpuSeconds();
            double replicaBefore = replica.cpuSeconds();
            Latencies putLatencies;
            try (PacedPuts puts = new PacedPuts(leader.endpoint(), rate, this::putRequest)) {
                sleep(Duration.ofSeconds(seconds));
                putLatencies = puts.finishPhase();
            }
            if (putLatencies.failures() > 0) {
                throw new IOException("a put failed: " + putLatencies.firstError());
            }
            // Each put causes an event for each watcher of its key.
            fanOut.awaitEvents(putLatencies.count() * (watcherCount / KEYS));
            return new Cost(
                    (leader.cpuSeconds() - leaderBefore) * 1e6 / putLatencies.count(),
                    (replica.cpuSeconds() - replicaBefore) * 1e6 / putLatencies.count());
        }
    }
}

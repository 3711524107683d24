package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.ExistingClusterFlags;
import dev.plinth.lab.kubernetes.ClusterLoad;
import dev.plinth.lab.kubernetes.RequestTimes;
import dev.plinth.lab.tables.Rounds;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * {@code bench kubernetes}: measures servers under the load of a Kubernetes cluster. It either
 * starts the servers to compare, or measures one cluster that is running already. A <em>peer</em>
 * here is one of the compared programs, such as etcd, and not a raft peer.
 */
final class KubernetesCommand extends PeerMeasurement {
    // Kubernetes' objective: 99 % of the writes take less than a second.
    private static final double OBJECTIVE_MILLIS = 1000;
    private static final double OBJECTIVE_PERCENT = 99;

    /** Keeps the load's keys apart from those of a real API server. */
    private static final Bytes NAMESPACE = Bytes.of("plinth-bench");

    /** The servers to start; none if the command measures {@link #existingCluster} instead. */
    private final PeerFlags peerFlags;

    private final @Nullable ExistingClusterFlags existingCluster;
    private final Conditions conditions;
    private final int nodes;
    private final int watchers;
    private final int members;
    private final int rounds;
    private final int seconds;

    private KubernetesCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        requirePeersOrEndpoints(flags);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        existingCluster =
                isGiven(ExistingClusterFlags.ENDPOINTS, flags)
                        ? new ExistingClusterFlags(flags)
                        : null;
        nodes = flags.count("nodes", /* min= */ 1);
        watchers = flags.count("watchers", /* min= */ 0);
        members = flags.count("members", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
    }

    private static boolean isGiven(Flag flag, ParsedFlags flags) {
        return flags.isGiven(flag.name());
    }

    private static void requirePeersOrEndpoints(ParsedFlags flags) throws CommandFailure {
        boolean startsPeers = isGiven(PeerFlags.PEER, flags);
        if (startsPeers == isGiven(ExistingClusterFlags.ENDPOINTS, flags)) {
            throw new CommandFailure(
                    "either --peer or --endpoints is needed: servers to start, or a running cluster");
        }
        if (!startsPeers && isGiven(PeerFlags.DIR, flags)) {
            throw new CommandFailure("--dir needs --peer");
        }
        for (Flag flag : Conditions.flags(/* isTlsDefault= */ true)) {
            if (!startsPeers && isGiven(flag, flags)) {
                throw new CommandFailure("--" + flag.name() + " needs --peer");
            }
        }
        for (Flag flag : ExistingClusterFlags.TLS_FLAGS) {
            if (startsPeers && isGiven(flag, flags)) {
                throw new CommandFailure("--" + flag.name() + " needs --endpoints");
            }
        }
    }

    static Command command(Console console) {
        Command command =
                new Command("kubernetes", "Measures servers under the load of a Kubernetes cluster")
                        .describe(
                                """
                                Measures servers under the load that a busy Kubernetes cluster puts on etcd.

                                Each node has 10 pods, renews its lease every 10 s and reports its status every 5 min.
                                Every second, for each 50 nodes, one pod is created, bound and started, an old one is
                                deleted, and four events are written. Three API servers watch everything and list all
                                keys every minute. Every 20 s one of them lists all pods, with RangeStream if the
                                server has it.

                                Requests start when they are due, and their time counts from then. Prints medians,
                                (lowest-highest), ratios to the first peer, and whether 99 % of the writes took less
                                than 1 s, which is Kubernetes' objective for calls that change one object.

                                With --endpoints, keys are written below plinth-bench/ and deleted at the end.

                                Examples:
                                  plinth bench kubernetes --nodes 5000 --peer etcd=/usr/bin/etcd --peer 'plinth=./plinth server'
                                  plinth bench kubernetes --nodes 1000 --endpoints 10.0.0.1:2379,10.0.0.2:2379\
                                """)
                        .flags(PeerFlags.PEER, PeerFlags.DIR, ExistingClusterFlags.ENDPOINTS)
                        .flags(ExistingClusterFlags.TLS_FLAGS.toArray(Flag[]::new))
                        .flags(Conditions.flags(/* isTlsDefault= */ true))
                        .flags(
                                Flag.count("nodes", 1000, "Nodes of the Kubernetes cluster"),
                                Flag.count(
                                        "watchers",
                                        2,
                                        "Further clients that each watch every change, as in the largest clusters"),
                                Flag.count("members", 1, "Members that are started of each peer"),
                                Flag.count("rounds", 3, "Measured rounds, after one to warm up"),
                                Flag.count("seconds", 20, "Length of a round"));
        return withMeasurement(command, console, KubernetesCommand::new);
    }

    /**
     * A cluster and its load.
     *
     * @param peer the members' processes; null for a cluster that this command has not started
     */
    private record Target(String name, @Nullable PeerCluster peer, ClusterLoad load) {}

    @Override
    protected void run() throws IOException, InterruptedException, CommandFailure {
        if (existingCluster == null) {
            measurePeers();
        } else {
            measureExisting(existingCluster);
        }
    }

    private void measurePeers() throws IOException, InterruptedException {
        List<Target> targets = new ArrayList<>();
        Map<String, List<KubernetesRound>> results;
        try (PeerFlags.RunningPeers started = peerFlags.startAll(members)) {
            try {
                for (PeerCluster peer : started.peers()) {
                    ClusterLoad load = newLoad(peer::connect);
                    targets.add(new Target(peer.name(), peer, load));
                }
                results = measure(targets);
            } finally {
                targets.forEach(each -> each.load().close());
            }
        }
        report(results);
    }

    private void measureExisting(ExistingClusterFlags cluster)
            throws IOException, InterruptedException, CommandFailure {
        try (ClusterLoad load = newLoad(() -> cluster.connect().namespace(NAMESPACE))) {
            List<Target> one = List.of(new Target("cluster", /* peer= */ null, load));
            // Delete the keys that an earlier run has left behind if it was killed.
            load.clear();
            Map<String, List<KubernetesRound>> results;
            try {
                results = measure(one);
            } finally {
                load.clear();
            }
            report(results);
        } catch (IllegalArgumentException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
    }

    private ClusterLoad newLoad(Supplier<PlinthClient> connect) {
        return new ClusterLoad(
                new SystemClock(), RandomGenerator.getDefault(), nodes, watchers, connect);
    }

    private Map<String, List<KubernetesRound>> measure(List<Target> targets)
            throws IOException, InterruptedException {
        for (Target each : targets) {
            progress(each.name() + ": creates " + nodes + " nodes and their pods");
            each.load().fill();
        }
        return Rounds.measureAfterWarmUp(
                rounds,
                targets,
                Target::name,
                (each, round) -> {
                    progress(
                            round.isWarmUp()
                                    ? each.name() + ": warms up"
                                    : round.text() + ", " + each.name());
                    return measureOnce(each);
                });
    }

    private KubernetesRound measureOnce(Target target) throws IOException, InterruptedException {
        PeerCluster peer = target.peer();
        if (peer == null) {
            // Do not compact: others may need the history of this cluster.
            return new KubernetesRound(target.load().run(seconds), seconds, Double.NaN, Double.NaN);
        }
        double cpuBefore = peer.cpuSeconds();
        RequestTimes times = target.load().run(seconds);
        double cpuSeconds = peer.cpuSeconds() - cpuBefore;
        target.load().compact();
        return new KubernetesRound(times, seconds, cpuSeconds, peer.anonymousBytes());
    }

    private void report(Map<String, List<KubernetesRound>> results) {
        String title =
                String.format(Locale.ROOT, "%,d nodes, %d rounds of %d s", nodes, rounds, seconds);
        title += members == 1 ? "" : ", " + members + " members";
        print(
                existingCluster == null ? title + conditions.titleSuffix() : title,
                KubernetesRound.FIGURES,
                results);
        results.forEach((name, measured) -> print(name + ": " + verdict(measured)));
    }

    /** Compares the worst round with Kubernetes' objective. */
    private static String verdict(List<KubernetesRound> measured) {
        double worst = 0;
        long failures = 0;
        for (KubernetesRound round : measured) {
            worst = Math.max(worst, round.times().writePercentileMillis(OBJECTIVE_PERCENT));
            failures += round.times().failures();
        }
        return String.format(
                Locale.ROOT,
                "write p99 at most %.1f ms, %d failed requests; objective of 1 s %s",
                worst,
                failures,
                worst < OBJECTIVE_MILLIS && failures == 0 ? "met" : "missed");
    }
}

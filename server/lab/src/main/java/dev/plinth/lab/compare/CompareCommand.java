package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable;
import dev.plinth.lab.tables.RatioFiles;
import dev.plinth.lab.tables.Ratios;
import dev.plinth.lab.tables.Rounds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code bench compare}: compares the throughput and the latency of servers. It starts the peers,
 * which are the servers to compare, on the same disk, warms them up, and measures them in turn,
 * round by round.
 */
final class CompareCommand extends PeerMeasurement {
    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final List<Workload> workloads;
    private final List<Integer> clientCounts;
    private final int connections;
    private final int rounds;
    private final int seconds;
    private final int warmUpCalls;
    private final List<Integer> valueSizes;
    private final int keyCount;
    private final int members;
    private final boolean startsNewServerPerRound;
    private final boolean isCold;
    private final int coldCalls;
    private final @Nullable Path html;
    private final RatioFiles ratioFiles;

    private CompareCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        workloads = flags.choices("workload", Workload.values(), Workload::name);
        clientCounts = flags.counts("clients", /* min= */ 1, Integer.MAX_VALUE);
        connections = flags.count("conns", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
        warmUpCalls = flags.count("warm-up", /* min= */ 0);
        valueSizes = flags.counts("val-size", /* min= */ 0, Integer.MAX_VALUE);
        keyCount = flags.count("key-space-size", /* min= */ 1);
        members = flags.count("members", /* min= */ 1);
        startsNewServerPerRound = flags.isOn("fresh");
        isCold = flags.isOn("cold");
        coldCalls = flags.count("cold-calls", /* min= */ 1);
        html = flags.path("html");
        ratioFiles = new RatioFiles(flags);
    }

    static Command command(Console console) {
        Command command =
                new Command("compare", "Compares the speed of servers")
                        .describe(
                                """
                                Compares servers. Starts each one on loopback, with its data on the same disk, and warms
                                it up. Measures them in interleaved rounds, so that changes of the machine's speed affect
                                all of them. The other servers are idle meanwhile; with --fresh they do not run. Prints
                                medians, (lowest-highest), and ratios to the first peer.

                                Example, one client and 64 clients against the real etcd:
                                  plinth bench compare --peer etcd=/usr/bin/etcd --peer 'plinth=./plinth server' --clients 1,64
                                For clusters of three and an HTML report, add: --members 3 --html report.html
                                For small containers with TLS, add: --tls --val-size 4096 --cpu-limit 0.5\
                                """)
                        .flags(
                                PeerFlags.PEER.required(),
                                PeerFlags.DIR,
                                Flag.texts(
                                        "workload", "PUT", "What clients do: " + workloadNames()),
                                Flag.counts("clients", "1,64", "Numbers of concurrent clients"),
                                Flag.count(
                                        "conns",
                                        16,
                                        "Maximum number of connections; never more than clients"),
                                Flag.count("rounds", 5, "Measured rounds"),
                                Flag.count("seconds", 5, "Approximate length of a round"),
                                Flag.count(
                                        "warm-up",
                                        100_000,
                                        "Calls before the first round of each kind, by at least 64 clients"),
                                Flag.counts("val-size", "256", "Sizes of a value, in bytes"),
                                Flag.count("key-space-size", 10_000, "Number of keys"),
                                Flag.count(
                                        "members",
                                        1,
                                        "Members of each server's cluster; clients call the leader"),
                                Flag.bool(
                                        "fresh",
                                        "For each round, start only the measured server, without data"),
                                Flag.bool(
                                        "cold",
                                        "Measure servers that have just started: the first request of each kind (not with --tls), and"
                                                + " then the first calls of each workload. Each round has a new server"
                                                + " and no warm-up"),
                                Flag.count(
                                        "cold-calls", 20_000, "First calls that --cold measures"),
                                Flag.text("html", "", "Also write the tables to this HTML file"),
                                RatioFiles.RECORD,
                                RatioFiles.AGAINST)
                        .flags(Conditions.flags(/* isTlsDefault= */ false));
        return withMeasurement(command, console, CompareCommand::new);
    }

    private static String workloadNames() {
        return Arrays.stream(Workload.values())
                .map(Workload::name)
                .collect(Collectors.joining(", "));
    }

    @Override
    protected void run() throws IOException, InterruptedException, ToolFailure {
        List<ComparisonTable<FirstRequests>> firstRequests = new ArrayList<>();
        List<ComparisonTable<ThroughputRound>> tables = new ArrayList<>();
        // FirstRequests connects only without TLS.
        if (isCold && !conditions.isSecure()) {
            firstRequests.add(measureFirstRequests());
        }
        if (isCold || startsNewServerPerRound) {
            measureAll(tables, this::measureAlone);
        } else {
            try (PeerFlags.RunningPeers running = peerFlags.startAll(members)) {
                measureAll(tables, runner -> measureSideBySide(running.peers(), runner));
            }
        }
        if (html != null) {
            Files.writeString(html, ComparisonPage.of(firstRequests, tables));
        }
        Ratios ratios = new Ratios();
        firstRequests.forEach(ratios::add);
        tables.forEach(ratios::add);
        ratioFiles.recordAndCompare(ratios, this::print);
    }

    /** Measures all rounds of one load. Returns them by the names of the peers. */
    @FunctionalInterface
    private interface Measurement {
        Map<String, List<ThroughputRound>> run(ThroughputRunner runner)
                throws IOException, InterruptedException;
    }

    /**
     * Measures each combination of workload, value size and clients. Prints its table, and adds
     * that to {@code tables}.
     */
    private void measureAll(List<ComparisonTable<ThroughputRound>> tables, Measurement measurement)
            throws IOException, InterruptedException {
        for (Workload workload : workloads) {
            for (int valueSize : valueSizes) {
                Workload.Requests requests = Workload.Requests.of(keyCount, valueSize);
                for (int clientCount : clientCounts) {
                    var runner =
                            new ThroughputRunner(
                                    workload,
                                    requests,
                                    clientCount,
                                    connections,
                                    seconds,
                                    warmUpCalls);
                    tables.add(
                            print(title(runner), ThroughputRound.FIGURES, measurement.run(runner)));
                }
            }
        }
    }

    private String title(ThroughputRunner runner) {
        return String.format(
                Locale.ROOT,
                "%s, %d clients on %d connections, values of %d bytes, %s%s, %d rounds",
                runner.workload(),
                runner.clients(),
                Math.min(runner.clients(), connections),
                runner.requests().value().size(),
                members == 1 ? "1 member" : members + " members, to the leader",
                conditions.titleSuffix(),
                rounds);
    }

    private Map<String, List<ThroughputRound>> measureSideBySide(
            List<PeerCluster> running, ThroughputRunner runner)
            throws IOException, InterruptedException {
        Map<PeerCluster, Long> callsPerRound = new HashMap<>();
        for (PeerCluster peer : running) {
            progress(loadText(runner) + ": " + peer.name() + " warms up");
            callsPerRound.put(peer, runner.warmUp(peer));
        }
        return measureInRounds(
                loadText(runner),
                rounds,
                running,
                peer ->
                        runner.measureRound(
                                peer,
                                Objects.requireNonNull(callsPerRound.get(peer)),
                                this::progress));
    }

    /** Starts only the measured server, anew for each round. */
    private Map<String, List<ThroughputRound>> measureAlone(ThroughputRunner runner)
            throws IOException, InterruptedException {
        return Rounds.measure(
                rounds,
                peerFlags.names(),
                name -> name,
                (name, round) -> {
                    if (!isCold) {
                        progress(loadText(runner) + ": " + name + " starts and warms up");
                    }
                    try (PeerFlags.RunningPeers alone = peerFlags.startAlone(name, members)) {
                        PeerCluster peer = alone.onlyPeer();
                        long calls = isCold ? prepareCold(runner, peer) : runner.warmUp(peer);
                        progress(loadText(runner), round, name);
                        return runner.measureRound(peer, calls, this::progress);
                    }
                });
    }

    private ComparisonTable<FirstRequests> measureFirstRequests()
            throws IOException, InterruptedException {
        // The warm-up round keeps the slow first requests of this client process out of the
        // results.
        Map<String, List<FirstRequests>> results =
                Rounds.measureAfterWarmUp(
                        rounds, peerFlags.names(), name -> name, this::firstRequests);
        String title =
                "first requests of a new server"
                        + conditions.titleSuffix()
                        + ", "
                        + rounds
                        + " rounds";
        return print(title, FirstRequests.FIGURES, results);
    }

    private FirstRequests firstRequests(String name, Rounds.Round round)
            throws IOException, InterruptedException {
        progress("first requests, " + round.text() + ", " + name);
        long start = System.nanoTime();
        try (PeerFlags.RunningPeers alone = peerFlags.startAlone(name, members)) {
            double startMillis = (System.nanoTime() - start) / 1e6;
            return FirstRequests.measure(alone.onlyPeer().leaderEndpoint(), startMillis);
        }
    }

    /** Prepares a server for {@code --cold}, and returns the number of calls to measure. */
    private long prepareCold(ThroughputRunner runner, PeerCluster peer)
            throws IOException, InterruptedException {
        // Reads need data. Writing it warms the server up, so restart it.
        if (runner.workload().isRead()) {
            runner.putKeysIfReading(peer);
            for (PeerProcess member : peer.members()) {
                var _ = member.restart();
            }
        }
        return coldCalls;
    }

    /** Names the load in a line of progress. */
    private static String loadText(ThroughputRunner runner) {
        return runner.workload() + ", " + runner.clients() + " clients";
    }
}

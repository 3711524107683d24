package dev.plinth.lab.keyspaces;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerFlags;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.FirstWrites;
import dev.plinth.lab.load.OpenWatches;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload.Requests;
import dev.plinth.lab.tables.Spread;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.text.WorkProgress;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * {@code bench keyspaces}: measures what keyspaces cost, how fast they start, and how much they
 * disturb each other. The help lists the cases. A <em>peer</em> is a server program given with
 * {@code --peer}. The last peer runs the keyspaces. If there are two, the first runs as separate
 * clusters, for reference.
 */
public final class KeyspacesCommand extends PeerMeasurement {
    private static final int MEMBERS = 3;
    private static final int BURSTS = 3;
    private static final int VALUE_BYTES = 1000;
    private static final int UPDATES_PER_SECOND = 3;
    private static final double NANOS_PER_SECOND = 1e9;
    private static final Usage UNKNOWN = new Usage(Double.NaN, Double.NaN, Double.NaN, Double.NaN);

    private enum Case {
        CREATE,
        IDLE,
        LOAD,
        CONNECTIONS,
        NEIGHBOUR,
        SNAPSHOT,
        BURST,
        KILL,
        WAITING,
        RESTART
    }

    /** The resources that one separate cluster of the first peer needs, idle and under load. */
    private record Reference(String name, Usage idle, Usage loaded) {}

    private final Console console;
    private final PeerFlags peerFlags;
    private final List<Case> cases;

    /** The name of the last peer, which has the keyspaces. */
    private final String serverName;

    private final int keyspaceCount;
    private final int referenceClusterCount;

    /**
     * The least number of keyspaces for the cases {@code burst}, {@code kill}, {@code waiting} and
     * {@code restart}.
     */
    private final int recoveryKeyspaces;

    private final int kills;
    private final int connectionsPerKeyspace;
    private final SnapshotRates snapshots;
    private final Requests data;

    // IDLE and LOAD first run for settleTime, and are then measured for measureTime.
    private final Duration settleTime;
    private final Duration measureTime;

    private final Duration neighbourPhaseTime;

    private KeyspacesCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        this.console = console;
        peerFlags = new PeerFlags(flags);
        peerFlags.use(PeerCluster.Option.ADDRESS_PER_MEMBER);
        if (peerFlags.names().size() > 2) {
            throw new CommandFailure(
                    "give at most two --peer: the server to compare with, then Plinth");
        }
        serverName = peerFlags.names().getLast();
        cases = flags.choices("case", Case.values(), PeerMeasurement::flagValue);
        // Leave room for the additional keyspace of NEIGHBOUR.
        keyspaceCount = flags.count("keyspaces", /* min= */ 1, Catalog.KEYSPACES_MAX - 1);
        referenceClusterCount = flags.count("clusters", /* min= */ 1);
        recoveryKeyspaces = flags.count("many", /* min= */ 1, Catalog.KEYSPACES_MAX);
        kills = flags.count("kills", /* min= */ 1);
        connectionsPerKeyspace = flags.count("connections", /* min= */ 1);
        snapshots =
                new SnapshotRates(
                        flags.text("ctl"), flags.count("snapshot-mb", /* min= */ 1, 100_000));
        data = Requests.of(flags.count("keys", /* min= */ 1), VALUE_BYTES);
        settleTime = Duration.ofSeconds(flags.count("settle-seconds", /* min= */ 0));
        measureTime = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        neighbourPhaseTime = Duration.ofSeconds(flags.count("neighbour-seconds", /* min= */ 1));
    }

    /** The command. It has none of the flags of the other benchmarks. */
    public static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "keyspaces",
                        "Measures many keyspaces in one cluster, beside as many clusters",
                        """
                        Measures keyspaces on three members of the last peer, and prints each target beside its figure.
                        A first peer runs as separate clusters, whose figures are scaled. The cases share one cluster:

                          create       from the call until another member has acknowledged a put
                          idle         memory and disk above those of the empty cluster, and all CPU time, per keyspace
                          load         all memory and CPU time, with data and 3 updates a second in each keyspace
                          connections  how many keyspaces one member serves with a watch on each of many connections
                          neighbour    the p99 in one keyspace while another is restored, compacted or flooded
                          snapshot     the rate of "ctl keyspace snapshot", beside that of "ctl snapshot save"
                          burst        a put to each idle keyspace at every member at once, and the main store's elections meanwhile
                          kill         from kill -9 of the member that leads the most keyspaces until each has acknowledged a put
                          waiting      after a restart of all members, from when one is ready until its few clients have put
                          restart      from the start of all members until each keyspace has acknowledged a put

                        Memory is resident memory with mapped files; a page that processes share counts once.
                        """);
        command.flags(
                Flag.texts(
                        "case",
                        "create,idle,load,connections,neighbour,snapshot,burst,kill,waiting,restart",
                        "Cases to measure"),
                Flag.count(
                        "keyspaces",
                        100,
                        "Keyspaces for create, idle, load, connections and neighbour"),
                Flag.count("clusters", 20, "Clusters of the first peer for idle and load"),
                Flag.count(
                        "many",
                        500,
                        "Keyspaces for burst, kill, waiting and restart, if there are fewer"),
                Flag.count("kills", 5, "How often kill is measured"),
                Flag.count("connections", 100, "Connections to each keyspace for connections"),
                Flag.count("snapshot-mb", 200, "Megabytes in each store for snapshot"),
                Flag.text("ctl", "./plinth ctl", "Command that runs Plinth's ctl, for snapshot"),
                Flag.count("keys", 5000, "Keys of 1 KB in each store"),
                Flag.count(
                        "settle-seconds",
                        20,
                        "How long idle and load run before they are measured"),
                Flag.count("seconds", 30, "How long idle and load are measured"),
                Flag.count("neighbour-seconds", 5, "How long each phase of neighbour takes"));
        return withMeasurement(command, console, KeyspacesCommand::new);
    }

    private boolean isAnyChosen(Case... candidates) {
        return List.of(candidates).stream().anyMatch(cases::contains);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Reference reference =
                peerFlags.names().size() > 1 && isAnyChosen(Case.IDLE, Case.LOAD)
                        ? measureClusters(peerFlags.names().getFirst())
                        : new Reference(/* name= */ "", UNKNOWN, UNKNOWN);
        progress("starting " + serverName);
        try (PeerFlags.RunningPeers running = peerFlags.startAlone(serverName, MEMBERS);
                SharedCluster cluster = new SharedCluster(running.onlyPeer())) {
            if (isAnyChosen(Case.CREATE, Case.IDLE, Case.LOAD, Case.CONNECTIONS, Case.NEIGHBOUR)) {
                measureKeyspaces(running.peers(), cluster, reference);
            }
            if (isAnyChosen(Case.SNAPSHOT)) {
                var _ = growTo(cluster, cluster.keyspaceCount() + 1);
                progress("snapshot");
                print(snapshots.measure(running, cluster).text());
                cluster.deleteLast();
            }
            if (isAnyChosen(Case.BURST, Case.WAITING, Case.RESTART, Case.KILL)) {
                var _ = growTo(cluster, recoveryKeyspaces);
                measureRecovery(cluster);
            }
        }
    }

    /**
     * Measures the separate clusters. They end before the cluster with the keyspaces starts, so
     * that neither takes CPU time from the other.
     */
    private Reference measureClusters(String name) throws IOException, InterruptedException {
        List<PeerFlags.RunningPeers> started = new ArrayList<>();
        List<PeerCluster> all = new ArrayList<>();
        try {
            try (WorkProgress progressBar =
                    startProgressBar(
                            "starting " + referenceClusterCount + " clusters of " + name)) {
                while (all.size() < referenceClusterCount) {
                    started.add(peerFlags.startAlone(name, MEMBERS));
                    all.addAll(started.getLast().peers());
                    progressBar.update(all.size(), referenceClusterCount);
                }
            }
            List<String> endpoints =
                    all.stream().map(each -> each.members().getFirst().endpoint()).toList();
            Usage idle = isAnyChosen(Case.IDLE) ? measureUsage("idle: " + name, all) : UNKNOWN;
            Usage loaded =
                    isAnyChosen(Case.LOAD) ? measureUnderLoad(name, all, endpoints) : UNKNOWN;
            return new Reference(
                    name,
                    idle.scaledBy(1.0 / referenceClusterCount),
                    loaded.scaledBy(1.0 / referenceClusterCount));
        } finally {
            // An orderly stop would take seconds for each cluster.
            all.forEach(each -> each.members().forEach(PeerProcess::kill));
            for (PeerFlags.RunningPeers each : started) {
                each.close();
            }
        }
    }

    /**
     * Measures the cases {@code create}, {@code idle}, {@code load}, {@code connections} and {@code
     * neighbour}.
     *
     * @param processes a list with just the {@link PeerCluster} whose processes run {@code cluster}
     */
    private void measureKeyspaces(
            List<PeerCluster> processes, SharedCluster cluster, Reference reference)
            throws IOException, InterruptedException {
        Usage empty =
                isAnyChosen(Case.IDLE) ? Usage.measure(processes, Duration.ofSeconds(1)) : UNKNOWN;
        Latencies first = growTo(cluster, 1);
        Latencies others = growTo(cluster, keyspaceCount);
        if (isAnyChosen(Case.CREATE)) {
            print(
                    new KeyspacesReport(
                                    "create until the first put, " + keyspaceCount + " keyspaces",
                                    serverName,
                                    /* reference= */ "")
                            .atMost(
                                    "the cluster's first keyspace, s",
                                    secondsAtPercentile(first, 100),
                                    /* limit= */ 1)
                            .atMost(
                                    "the others: median, s",
                                    secondsAtPercentile(others, 50),
                                    /* limit= */ 1)
                            .atMost(
                                    "the others: maximum, s",
                                    secondsAtPercentile(others, 100),
                                    /* limit= */ 1)
                            .text());
        }
        if (isAnyChosen(Case.IDLE)) {
            Usage all = measureUsage("idle: " + serverName, processes).minusBaseline(empty);
            printIdle(all.scaledBy(1.0 / keyspaceCount / MEMBERS), reference);
        }
        if (isAnyChosen(Case.LOAD)) {
            printLoad(measureUnderLoad(serverName, processes, cluster.endpoints()), reference);
        }
        if (isAnyChosen(Case.CONNECTIONS)) {
            measureConnections(processes, cluster);
        }
        if (isAnyChosen(Case.NEIGHBOUR)) {
            var _ = growTo(cluster, keyspaceCount + 1);
            fill(List.of(cluster.endpoint(keyspaceCount)));
            try (Neighbours neighbours =
                    new Neighbours(cluster, neighbourPhaseTime, this::progress)) {
                print(neighbours.measure().text());
            }
            // The later cases must not depend on how much the floods have written.
            cluster.deleteLast();
        }
    }

    private void measureConnections(List<PeerCluster> processes, SharedCluster cluster)
            throws IOException, InterruptedException {
        progress("connections");
        double before = processes.getFirst().anonymousBytes();
        try (OpenWatches watches = new OpenWatches()) {
            int served =
                    watches.openAndCountServedStores(
                            cluster.endpointsAt(/* member= */ 0), connectionsPerKeyspace);
            double bytes =
                    (processes.getFirst().anonymousBytes() - before)
                            / connectionsPerKeyspace
                            / keyspaceCount;
            String title =
                    "%s keyspaces with %s connections each to one member"
                            .formatted(keyspaceCount, connectionsPerKeyspace);
            print(
                    new KeyspacesReport(title, serverName, /* reference= */ "")
                            .atMost(
                                    "keyspaces that are not fully served",
                                    keyspaceCount - served,
                                    /* limit= */ 0)
                            .figure("memory per connection, KB", bytes / 1000)
                            .text());
        }
    }

    /**
     * Prints the usage of one idle keyspace on one member, beside that of one member of a separate
     * cluster.
     */
    private void printIdle(Usage shared, Reference reference) {
        Usage separate = reference.idle().scaledBy(1.0 / MEMBERS);
        print(
                new KeyspacesReport(
                                "one of " + keyspaceCount + " idle keyspaces, per member",
                                serverName,
                                reference.name())
                        .atMost(
                                "memory, MB",
                                shared.residentMegabytes(),
                                separate.residentMegabytes(),
                                /* limit= */ 2)
                        .figure(
                                "  anonymous, MB",
                                shared.anonymousMegabytes(),
                                separate.anonymousMegabytes())
                        .atMost(
                                "disk, MB",
                                shared.diskMegabytes(),
                                separate.diskMegabytes(),
                                /* limit= */ 8)
                        .ratioAtMost(
                                "CPU, ms per second",
                                shared.cpuMillisPerSecond(),
                                separate.cpuMillisPerSecond(),
                                /* limit= */ 0.1)
                        .text());
    }

    /**
     * Prints the usage of the whole shared cluster, beside that of one separate cluster for each
     * keyspace.
     */
    private void printLoad(Usage shared, Reference reference) {
        Usage separate = reference.loaded().scaledBy(keyspaceCount);
        String title =
                "%s keyspaces with %s keys of 1 KB and %s updates a second each, all members%s"
                        .formatted(
                                keyspaceCount,
                                data.keyCount(),
                                UPDATES_PER_SECOND,
                                reference.name().isEmpty()
                                        ? ""
                                        : "; scaled from "
                                                + referenceClusterCount
                                                + " clusters of "
                                                + reference.name());
        print(
                new KeyspacesReport(title, serverName, reference.name())
                        .ratioAtMost(
                                "memory, MB",
                                shared.residentMegabytes(),
                                separate.residentMegabytes(),
                                /* limit= */ 0.2)
                        .figure(
                                "  anonymous, MB",
                                shared.anonymousMegabytes(),
                                separate.anonymousMegabytes())
                        .figure("disk, MB", shared.diskMegabytes(), separate.diskMegabytes())
                        .ratioAtMost(
                                "CPU, ms per second",
                                shared.cpuMillisPerSecond(),
                                separate.cpuMillisPerSecond(),
                                /* limit= */ 0.4)
                        .text());
    }

    private KeyspacesReport measureBursts(SharedCluster cluster, String sizeText)
            throws IOException, InterruptedException {
        long termBefore = cluster.mainTerm();
        double slowestSeconds = 0;
        for (int i = 1; i <= BURSTS; i++) {
            progress("burst " + i + " of " + BURSTS);
            slowestSeconds = Math.max(slowestSeconds, cluster.burst().toNanos() / NANOS_PER_SECOND);
        }
        return new KeyspacesReport("bursts to " + sizeText, serverName, /* reference= */ "")
                .figure("until all puts are acknowledged, slowest burst, s", slowestSeconds)
                .atMost(
                        "elections in the main store",
                        (double) (cluster.mainTerm() - termBefore),
                        /* limit= */ 0);
    }

    private void measureRecovery(SharedCluster cluster) throws IOException, InterruptedException {
        String sizeText = cluster.keyspaceCount() + " keyspaces";
        if (isAnyChosen(Case.BURST)) {
            print(measureBursts(cluster, sizeText).text());
        }
        if (isAnyChosen(Case.KILL)) {
            try (FirstWrites writes = new FirstWrites()) {
                print(measureKills(cluster, writes, sizeText).text());
            }
        }
        if (isAnyChosen(Case.WAITING)) {
            progress("waiting");
            double slowest = cluster.restartForFewClients().toNanos() / NANOS_PER_SECOND;
            print(
                    new KeyspacesReport(
                                    "restart with " + sizeText + " and few clients",
                                    serverName,
                                    /* reference= */ "")
                            .atMost(
                                    "from their member's readiness to a put, s",
                                    slowest,
                                    /* limit= */ 3)
                            .text());
        }
        if (isAnyChosen(Case.RESTART)) {
            progress("restart");
            Latencies times = cluster.restart();
            print(
                    new KeyspacesReport("restart with " + sizeText, serverName, /* reference= */ "")
                            .figure(
                                    "until the first accepts writes, s",
                                    times.fastestNanos() / NANOS_PER_SECOND)
                            .figure("until half accept writes, s", secondsAtPercentile(times, 50))
                            .atMost(
                                    "until all accept writes, s",
                                    secondsAtPercentile(times, 100),
                                    /* limit= */ 20)
                            .text());
        }
    }

    private KeyspacesReport measureKills(SharedCluster cluster, FirstWrites writes, String sizeText)
            throws IOException, InterruptedException {
        KeyspacesReport report =
                new KeyspacesReport(
                        "kill -9 until all accept writes, s", serverName, /* reference= */ "");
        List<Latencies> all = new ArrayList<>();
        while (all.size() < kills) {
            progress("kill " + (all.size() + 1) + " of " + kills);
            SharedCluster.Failover failover = cluster.killMember(writes);
            all.add(failover.times());
            progress(
                    String.format(
                            Locale.ROOT,
                            "all accept writes after %.1f s",
                            secondsAtPercentile(failover.times(), 100)));
            report.figure(
                    "a member that leads " + failover.leaderships() + " of " + sizeText,
                    secondsAtPercentile(failover.times(), 100));
        }
        return report.atMost(
                "median",
                Spread.of(all, times -> secondsAtPercentile(times, 100)).median(),
                /* limit= */ 2);
    }

    /** Returns a percentile of the times in seconds. The percentile 100 is the maximum. */
    private static double secondsAtPercentile(Latencies times, double percent) {
        return times.percentileMillis(percent) / 1000;
    }

    /**
     * Creates keyspaces one by one until the cluster has {@code size} of them, and returns how long
     * each took.
     */
    private Latencies growTo(SharedCluster cluster, int size)
            throws IOException, InterruptedException {
        Latencies times = new Latencies();
        try (FirstWrites writes = new FirstWrites();
                WorkProgress progressBar = startProgressBar("creating keyspaces, up to " + size)) {
            while (cluster.keyspaceCount() < size) {
                times.add(cluster.create(writes));
                progressBar.update(cluster.keyspaceCount(), size);
            }
        }
        return times;
    }

    private void fill(List<String> endpoints) throws IOException, InterruptedException {
        try (WorkProgress progressBar =
                startProgressBar("filling " + endpoints.size() + " of the stores")) {
            for (int i = 0; i < endpoints.size(); i++) {
                ClosedLoop.fill(endpoints.get(i), /* connections= */ 1, data);
                progressBar.update(i + 1L, endpoints.size());
            }
        }
    }

    /**
     * Says which work begins, and returns a progress bar for it. The bar appears only on a
     * terminal.
     */
    private WorkProgress startProgressBar(String work) {
        progress(work);
        return WorkProgress.ofItems(console, /* title= */ "");
    }

    private Usage measureUnderLoad(String name, List<PeerCluster> all, List<String> endpoints)
            throws IOException, InterruptedException {
        fill(endpoints);
        int perSecond = UPDATES_PER_SECOND * endpoints.size();
        try (PacedPuts updates = new PacedPuts(endpoints, perSecond, data::put)) {
            Usage usage = measureUsage("load: " + name, all);
            Latencies done = updates.finishPhase();
            if (done.failures() > 0) {
                throw new IOException(
                        done.failures() + " updates of " + name + " failed: " + done.firstError());
            }
            return usage;
        }
    }

    private Usage measureUsage(String what, List<PeerCluster> all)
            throws IOException, InterruptedException {
        progress(what + ", " + settleTime.plus(measureTime).toSeconds() + " s");
        sleep(settleTime);
        return Usage.measure(all, measureTime);
    }
}

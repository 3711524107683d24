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
 * disturb each other. The help lists the cases. Separate clusters of another server can serve as a
 * reference.
 */
public final class KeyspacesCommand extends PeerMeasurement {
    private static final int MEMBERS = 3;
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
    private final String server;

    private final int keyspaces;
    private final int clusters;

    /** The least number of keyspaces for the cases kill, waiting and restart. */
    private final int many;

    private final int kills;
    private final int connections;
    private final SnapshotRates snapshots;
    private final Requests data;

    // The cases idle and load run for the settling time, and are then measured for the window.
    private final Duration settling;
    private final Duration window;

    private final Duration neighbourPhase;

    private KeyspacesCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        this.console = console;
        peerFlags = new PeerFlags(flags);
        peerFlags.separateHosts();
        if (peerFlags.names().size() > 2) {
            throw new CommandFailure(
                    "give at most two --peer: the server to compare with, then Plinth");
        }
        server = peerFlags.names().getLast();
        cases = flags.choices("case", Case.values(), PeerMeasurement::word);
        // Leave room for the additional keyspace of the case neighbour.
        keyspaces = flags.count("keyspaces", /* min= */ 1, Catalog.KEYSPACES_MAX - 1);
        clusters = flags.count("clusters", /* min= */ 1);
        many = flags.count("many", /* min= */ 1, Catalog.KEYSPACES_MAX);
        kills = flags.count("kills", /* min= */ 1);
        connections = flags.count("connections", /* min= */ 1);
        snapshots =
                new SnapshotRates(
                        flags.text("ctl"), flags.count("snapshot-mb", /* min= */ 1, 100_000));
        data = Requests.of(flags.count("keys", /* min= */ 1), VALUE_BYTES);
        settling = Duration.ofSeconds(flags.count("settle-seconds", /* min= */ 0));
        window = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        neighbourPhase = Duration.ofSeconds(flags.count("neighbour-seconds", /* min= */ 1));
    }

    /** The command. It has none of the flags of the other benchmarks. */
    public static Command command(Console console) {
        Command command =
                withPeers(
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
                          kill         from kill -9 of the member that leads the most keyspaces until each has acknowledged a put
                          waiting      after a restart of all members, from when one is ready until its few clients have put
                          restart      from the start of all members until each keyspace has acknowledged a put

                        Memory is resident memory with mapped files; a page that processes share counts once.
                        """);
        command.flags(
                Flag.texts(
                        "case",
                        "create,idle,load,connections,neighbour,snapshot,kill,waiting,restart",
                        "Cases to measure"),
                Flag.count(
                        "keyspaces",
                        100,
                        "Keyspaces for create, idle, load, connections and neighbour"),
                Flag.count("clusters", 20, "Clusters of the first peer for idle and load"),
                Flag.count(
                        "many", 500, "Keyspaces for kill, waiting and restart, if there are fewer"),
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
        return runs(command, console, KeyspacesCommand::new);
    }

    /** Whether the user has chosen any of these cases. */
    private boolean hasAny(Case... some) {
        return List.of(some).stream().anyMatch(cases::contains);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Reference reference =
                peerFlags.names().size() > 1 && hasAny(Case.IDLE, Case.LOAD)
                        ? measureClusters(peerFlags.names().getFirst())
                        : new Reference(/* name= */ "", UNKNOWN, UNKNOWN);
        progress("starting " + server);
        try (PeerFlags.Running running = peerFlags.startAlone(server, MEMBERS);
                SharedCluster cluster = new SharedCluster(running.only())) {
            if (hasAny(Case.CREATE, Case.IDLE, Case.LOAD, Case.CONNECTIONS, Case.NEIGHBOUR)) {
                measureKeyspaces(running.peers(), cluster, reference);
            }
            if (hasAny(Case.SNAPSHOT)) {
                var _ = growTo(cluster, cluster.size() + 1);
                progress("snapshot");
                print(snapshots.measure(running, cluster).text());
                cluster.deleteLast();
            }
            if (hasAny(Case.WAITING, Case.RESTART, Case.KILL)) {
                var _ = growTo(cluster, many);
                measureRecovery(cluster);
            }
        }
    }

    /**
     * Measures the separate clusters. They end before the cluster with the keyspaces starts, so
     * that neither takes CPU time from the other.
     */
    private Reference measureClusters(String name) throws IOException, InterruptedException {
        List<PeerFlags.Running> started = new ArrayList<>();
        List<PeerCluster> all = new ArrayList<>();
        try {
            try (WorkProgress count = begin("starting " + clusters + " clusters of " + name)) {
                while (all.size() < clusters) {
                    started.add(peerFlags.startAlone(name, MEMBERS));
                    all.addAll(started.getLast().peers());
                    count.update(all.size(), clusters);
                }
            }
            List<String> endpoints =
                    all.stream().map(each -> each.members().getFirst().endpoint()).toList();
            Usage idle = hasAny(Case.IDLE) ? usage("idle: " + name, all) : UNKNOWN;
            Usage loaded = hasAny(Case.LOAD) ? underLoad(name, all, endpoints) : UNKNOWN;
            return new Reference(name, idle.times(1.0 / clusters), loaded.times(1.0 / clusters));
        } finally {
            // An orderly stop would take seconds for each cluster.
            all.forEach(each -> each.members().forEach(PeerProcess::kill));
            for (PeerFlags.Running each : started) {
                each.close();
            }
        }
    }

    /**
     * Measures the cases create, idle, load, connections and neighbour.
     *
     * @param own the members of {@code cluster}, as a list of one cluster
     */
    private void measureKeyspaces(List<PeerCluster> own, SharedCluster cluster, Reference reference)
            throws IOException, InterruptedException {
        Usage empty = hasAny(Case.IDLE) ? Usage.of(own, Duration.ofSeconds(1)) : UNKNOWN;
        Latencies first = growTo(cluster, 1);
        Latencies others = growTo(cluster, keyspaces);
        if (hasAny(Case.CREATE)) {
            print(
                    new Report(
                                    "create until the first put, " + keyspaces + " keyspaces",
                                    server,
                                    /* reference= */ "")
                            .atMost(
                                    "the cluster's first keyspace, s",
                                    seconds(first, 100),
                                    /* limit= */ 1)
                            .atMost("the others: median, s", seconds(others, 50), /* limit= */ 1)
                            .atMost("the others: maximum, s", seconds(others, 100), /* limit= */ 1)
                            .text());
        }
        if (hasAny(Case.IDLE)) {
            Usage all = usage("idle: " + server, own).above(empty);
            printIdle(all.times(1.0 / keyspaces / MEMBERS), reference);
        }
        if (hasAny(Case.LOAD)) {
            printLoad(underLoad(server, own, cluster.endpoints()), reference);
        }
        if (hasAny(Case.CONNECTIONS)) {
            measureConnections(own, cluster);
        }
        if (hasAny(Case.NEIGHBOUR)) {
            var _ = growTo(cluster, keyspaces + 1);
            fill(List.of(cluster.endpoint(keyspaces)));
            try (Neighbours neighbours = new Neighbours(cluster, neighbourPhase, this::progress)) {
                print(neighbours.measure().text());
            }
            // The later cases must not depend on how much the floods have written.
            cluster.deleteLast();
        }
    }

    private void measureConnections(List<PeerCluster> own, SharedCluster cluster)
            throws IOException, InterruptedException {
        progress("connections");
        double before = own.getFirst().anonymousBytes();
        try (OpenWatches watches = new OpenWatches()) {
            int served = watches.servedStores(cluster.endpointsAt(/* member= */ 0), connections);
            double bytes = (own.getFirst().anonymousBytes() - before) / connections / keyspaces;
            String title =
                    "%s keyspaces with %s connections each to one member"
                            .formatted(keyspaces, connections);
            print(
                    new Report(title, server, /* reference= */ "")
                            .atMost(
                                    "keyspaces that are not fully served",
                                    keyspaces - served,
                                    /* limit= */ 0)
                            .figure("memory per connection, KB", bytes / 1000)
                            .text());
        }
    }

    /**
     * Prints the usage of one idle keyspace on one member, beside that of one member of a separate
     * cluster.
     */
    private void printIdle(Usage own, Reference reference) {
        Usage other = reference.idle().times(1.0 / MEMBERS);
        print(
                new Report(
                                "one of " + keyspaces + " idle keyspaces, per member",
                                server,
                                reference.name())
                        .atMost("memory, MB", own.memory(), other.memory(), /* limit= */ 2)
                        .figure("  anonymous, MB", own.anonymous(), other.anonymous())
                        .atMost("disk, MB", own.disk(), other.disk(), /* limit= */ 8)
                        .ratioAtMost("CPU, ms per second", own.cpu(), other.cpu(), /* limit= */ 0.1)
                        .text());
    }

    /**
     * Prints the usage of the whole shared cluster, beside that of one separate cluster for each
     * keyspace.
     */
    private void printLoad(Usage own, Reference reference) {
        Usage other = reference.loaded().times(keyspaces);
        String title =
                "%s keyspaces with %s keys of 1 KB and %s updates a second each, all members%s"
                        .formatted(
                                keyspaces,
                                data.keySpace(),
                                UPDATES_PER_SECOND,
                                reference.name().isEmpty()
                                        ? ""
                                        : "; scaled from "
                                                + clusters
                                                + " clusters of "
                                                + reference.name());
        print(
                new Report(title, server, reference.name())
                        .ratioAtMost("memory, MB", own.memory(), other.memory(), /* limit= */ 0.2)
                        .figure("  anonymous, MB", own.anonymous(), other.anonymous())
                        .figure("disk, MB", own.disk(), other.disk())
                        .ratioAtMost("CPU, ms per second", own.cpu(), other.cpu(), /* limit= */ 0.4)
                        .text());
    }

    private void measureRecovery(SharedCluster cluster) throws IOException, InterruptedException {
        String size = cluster.size() + " keyspaces";
        if (hasAny(Case.KILL)) {
            try (FirstWrites writes = new FirstWrites()) {
                print(measureKills(cluster, writes, size).text());
            }
        }
        if (hasAny(Case.WAITING)) {
            progress("waiting");
            double slowest = cluster.restartForFewClients().toNanos() / NANOS_PER_SECOND;
            print(
                    new Report(
                                    "restart with " + size + " and few clients",
                                    server,
                                    /* reference= */ "")
                            .atMost(
                                    "from their member's readiness to a put, s",
                                    slowest,
                                    /* limit= */ 3)
                            .text());
        }
        if (hasAny(Case.RESTART)) {
            progress("restart");
            Latencies times = cluster.restart();
            print(
                    new Report("restart with " + size, server, /* reference= */ "")
                            .figure(
                                    "until the first accepts writes, s",
                                    times.fastestNanos() / NANOS_PER_SECOND)
                            .figure("until half accept writes, s", seconds(times, 50))
                            .atMost(
                                    "until all accept writes, s",
                                    seconds(times, 100),
                                    /* limit= */ 20)
                            .text());
        }
    }

    private Report measureKills(SharedCluster cluster, FirstWrites writes, String size)
            throws IOException, InterruptedException {
        Report report =
                new Report("kill -9 until all accept writes, s", server, /* reference= */ "");
        List<Latencies> all = new ArrayList<>();
        while (all.size() < kills) {
            progress("kill " + (all.size() + 1) + " of " + kills);
            SharedCluster.Failover failover = cluster.killMember(writes);
            all.add(failover.times());
            progress(
                    String.format(
                            Locale.ROOT,
                            "all accept writes after %.1f s",
                            seconds(failover.times(), 100)));
            report.figure(
                    "a member that leads " + failover.leaderships() + " of " + size,
                    seconds(failover.times(), 100));
        }
        return report.atMost(
                "median", Spread.of(all, times -> seconds(times, 100)).median(), /* limit= */ 2);
    }

    /** Returns a percentile of the times in seconds. The percentile 100 is the maximum. */
    private static double seconds(Latencies times, double percent) {
        return times.millisAt(percent) / 1000;
    }

    /**
     * Creates keyspaces one by one until the cluster has {@code size} of them, and returns how long
     * each took.
     */
    private Latencies growTo(SharedCluster cluster, int size)
            throws IOException, InterruptedException {
        Latencies times = new Latencies();
        try (FirstWrites writes = new FirstWrites();
                WorkProgress count = begin("creating keyspaces, up to " + size)) {
            while (cluster.size() < size) {
                times.add(cluster.create(writes));
                count.update(cluster.size(), size);
            }
        }
        return times;
    }

    private void fill(List<String> endpoints) throws IOException, InterruptedException {
        try (WorkProgress count = begin("filling " + endpoints.size() + " of the stores")) {
            for (int i = 0; i < endpoints.size(); i++) {
                ClosedLoop.fill(endpoints.get(i), /* connections= */ 1, data);
                count.update(i + 1L, endpoints.size());
            }
        }
    }

    /**
     * Says which work begins, and returns a progress bar for it. The bar appears only on a
     * terminal.
     */
    private WorkProgress begin(String work) {
        progress(work);
        return WorkProgress.counting(console, /* title= */ "");
    }

    private Usage underLoad(String name, List<PeerCluster> all, List<String> endpoints)
            throws IOException, InterruptedException {
        fill(endpoints);
        int perSecond = UPDATES_PER_SECOND * endpoints.size();
        try (PacedPuts updates = new PacedPuts(endpoints, perSecond, data::put)) {
            Usage usage = usage("load: " + name, all);
            Latencies done = updates.nextPhase();
            if (done.failures() > 0) {
                throw new IOException(
                        done.failures() + " updates of " + name + " failed: " + done.firstError());
            }
            return usage;
        }
    }

    private Usage usage(String what, List<PeerCluster> all)
            throws IOException, InterruptedException {
        progress(what + ", " + settling.plus(window).toSeconds() + " s");
        runFor(settling);
        return Usage.of(all, window);
    }
}

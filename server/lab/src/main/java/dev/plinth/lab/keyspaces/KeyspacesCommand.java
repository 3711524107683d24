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
    private final String server;
    private final int keyspaces;
    private final int clusters;
    private final int many;
    private final int kills;
    private final int connections;
    private final SnapshotRates snapshots;
    private final Requests data;
    private final Duration settling;
    private final Duration window;
    private final Duration phase;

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
        // The case neighbour needs one more.
        keyspaces = flags.count("keyspaces", 1, Catalog.KEYSPACES_MAX - 1);
        clusters = flags.count("clusters", 1);
        many = flags.count("many", 1, Catalog.KEYSPACES_MAX);
        kills = flags.count("kills", 1);
        connections = flags.count("connections", 1);
        snapshots = new SnapshotRates(flags.text("ctl"), flags.count("snapshot-mb", 1, 100_000));
        data = Requests.of(flags.count("keys", 1), VALUE_BYTES);
        settling = Duration.ofSeconds(flags.count("settle-seconds", 0));
        window = Duration.ofSeconds(flags.count("seconds", 1));
        phase = Duration.ofSeconds(flags.count("neighbour-seconds", 1));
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
    private boolean has(Case... some) {
        return List.of(some).stream().anyMatch(cases::contains);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Reference reference =
                peerFlags.names().size() > 1 && has(Case.IDLE, Case.LOAD)
                        ? measureClusters(peerFlags.names().getFirst())
                        : new Reference("", UNKNOWN, UNKNOWN);
        progress("starting " + server);
        try (PeerFlags.Running running = peerFlags.startAlone(server, MEMBERS);
                SharedCluster cluster = new SharedCluster(running.only())) {
            if (has(Case.CREATE, Case.IDLE, Case.LOAD, Case.CONNECTIONS, Case.NEIGHBOUR)) {
                measureKeyspaces(running.peers(), cluster, reference);
            }
            if (has(Case.SNAPSHOT)) {
                var _ = grow(cluster, cluster.size() + 1);
                progress("snapshot");
                print(snapshots.measure(running, cluster).text());
                cluster.deleteLast();
            }
            if (has(Case.WAITING, Case.RESTART, Case.KILL)) {
                var _ = grow(cluster, many);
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
            Usage idle = has(Case.IDLE) ? usage("idle: " + name, all) : UNKNOWN;
            Usage loaded = has(Case.LOAD) ? underLoad(name, all, endpoints) : UNKNOWN;
            return new Reference(name, idle.times(1.0 / clusters), loaded.times(1.0 / clusters));
        } finally {
            // An orderly stop would take seconds for each cluster.
            all.forEach(each -> each.members().forEach(PeerProcess::kill));
            for (PeerFlags.Running each : started) {
                each.close();
            }
        }
    }

    private void measureKeyspaces(List<PeerCluster> own, SharedCluster cluster, Reference reference)
            throws IOException, InterruptedException {
        Usage empty = has(Case.IDLE) ? Usage.of(own, Duration.ofSeconds(1)) : UNKNOWN;
        Latencies first = grow(cluster, 1);
        Latencies others = grow(cluster, keyspaces);
        if (has(Case.CREATE)) {
            print(
                    new Report(
                                    "create until the first put, " + keyspaces + " keyspaces",
                                    server,
                                    "")
                            .atMost("the cluster's first keyspace, s", seconds(first, 100), 1)
                            .atMost("the others: median, s", seconds(others, 50), 1)
                            .atMost("the others: maximum, s", seconds(others, 100), 1)
                            .text());
        }
        if (has(Case.IDLE)) {
            Usage all = usage("idle: " + server, own).above(empty);
            printIdle(all.times(1.0 / keyspaces / MEMBERS), reference);
        }
        if (has(Case.LOAD)) {
            printLoad(underLoad(server, own, cluster.endpoints()), reference);
        }
        if (has(Case.CONNECTIONS)) {
            measureConnections(own, cluster);
        }
        if (has(Case.NEIGHBOUR)) {
            var _ = grow(cluster, keyspaces + 1);
            fill(List.of(cluster.endpoint(keyspaces)));
            try (Neighbours neighbours = new Neighbours(cluster, phase, this::progress)) {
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
            int served = watches.servedStores(cluster.endpointsAt(0), connections);
            double bytes = (own.getFirst().anonymousBytes() - before) / connections / keyspaces;
            String title =
                    "%s keyspaces with %s connections each to one member"
                            .formatted(keyspaces, connections);
            print(
                    new Report(title, server, "")
                            .atMost("keyspaces that are not fully served", keyspaces - served, 0)
                            .figure("memory per connection, KB", bytes / 1000)
                            .text());
        }
    }

    private void printIdle(Usage own, Reference reference) {
        Usage other = reference.idle().times(1.0 / MEMBERS);
        print(
                new Report(
                                "one of " + keyspaces + " idle keyspaces, per member",
                                server,
                                reference.name())
                        .atMost("memory, MB", own.memory(), other.memory(), 2)
                        .figure("  anonymous, MB", own.anonymous(), other.anonymous())
                        .atMost("disk, MB", own.disk(), other.disk(), 8)
                        .ratioAtMost("CPU, ms per second", own.cpu(), other.cpu(), 0.1)
                        .text());
    }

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
                        .ratioAtMost("memory, MB", own.memory(), other.memory(), 0.2)
                        .figure("  anonymous, MB", own.anonymous(), other.anonymous())
                        .figure("disk, MB", own.disk(), other.disk())
                        .ratioAtMost("CPU, ms per second", own.cpu(), other.cpu(), 0.4)
                        .text());
    }

    private void measureRecovery(SharedCluster cluster) throws IOException, InterruptedException {
        String size = cluster.size() + " keyspaces";
        if (has(Case.KILL)) {
            try (FirstWrites writes = new FirstWrites()) {
                print(measureKills(cluster, writes, size).text());
            }
        }
        if (has(Case.WAITING)) {
            progress("waiting");
            double slowest = cluster.restartForFewClients().toNanos() / NANOS_PER_SECOND;
            print(
                    new Report("restart with " + size + " and few clients", server, "")
                            .atMost("from their member's readiness to a put, s", slowest, 3)
                            .text());
        }
        if (has(Case.RESTART)) {
            progress("restart");
            Latencies times = cluster.restart();
            print(
                    new Report("restart with " + size, server, "")
                            .figure(
                                    "until the first accepts writes, s",
                                    times.fastestNanos() / NANOS_PER_SECOND)
                            .figure("until half accept writes, s", seconds(times, 50))
                            .atMost("until all accept writes, s", seconds(times, 100), 20)
                            .text());
        }
    }

    private Report measureKills(SharedCluster cluster, FirstWrites writes, String size)
            throws IOException, InterruptedException {
        Report report = new Report("kill -9 until all accept writes, s", server, "");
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
        return report.atMost("median", Spread.of(all, times -> seconds(times, 100)).median(), 2);
    }

    private static double seconds(Latencies times, double percent) {
        return times.millisAt(percent) / 1000;
    }

    /** Creates keyspaces one by one until there are so many, and returns how long each took. */
    private Latencies grow(SharedCluster cluster, int size)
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
                ClosedLoop.fill(endpoints.get(i), 1, data);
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
        return WorkProgress.counting(console, "");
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

package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.compare.GoLoad.Case;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.CtlProgram;
import dev.plinth.lab.tables.ComparisonTable;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.RatioFiles;
import dev.plinth.lab.tables.Ratios;
import dev.plinth.lab.tables.Rounds;
import dev.plinth.lab.tables.RunsTable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code bench go-client}: compares servers, called <em>peers</em>, as users run them: in clusters
 * with TLS, under load from etcd's Go client. A <em>round</em> measures one load once. A
 * <em>run</em> starts new servers, and has all rounds of all loads.
 */
final class GoClientCommand extends PeerMeasurement {
    /** The shortest and the longest period for {@code ctl doctor --since}. */
    private static final int SINCE_SECONDS_MIN = 10;

    private static final int SINCE_SECONDS_MAX = 600;

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad goLoad;
    private final List<Case> cases;
    private final int members;
    private final int rounds;

    /**
     * The number of separate runs of each server; 0 for a single run with all servers up at once.
     */
    private final int runs;

    private final int seconds;
    private final int warmUpSeconds;

    /** Whether each round measures a restart itself, instead of the {@link #cases}. */
    private final boolean measuresRestart;

    /** Whether each round measures an {@link Overload}, instead of the {@link #cases}. */
    private final boolean measuresOverload;

    /** Whether each round of the {@link #cases} begins with a restart, and has no warm-up. */
    private final boolean restartsBeforeRound;

    /** The client that runs {@code ctl doctor}; null without {@code --slow-calls}. */
    private final @Nullable CtlProgram doctor;

    private final RatioFiles ratioFiles;
    private final Ratios ratios = new Ratios();

    /**
     * The results of one round of {@code --restarted}: how a cluster does in its first seconds
     * after a restart.
     */
    private record Restart(
            double readySeconds,
            double cpuSeconds,
            GoLoad.Round pages,
            GoLoad.Round updates,
            double idlePercent) {
        static final List<Figure<Restart>> FIGURES =
                List.of(
                        new Figure<>("until ready, s", Restart::readySeconds),
                        new Figure<>("CPU until ready, s", Restart::cpuSeconds),
                        new Figure<>(
                                "first pages per second",
                                r -> r.pages.perSecond(),
                                /* isHigherBetter= */ true),
                        new Figure<>("their p99, ms", r -> r.pages.p99Millis()),
                        new Figure<>("then 30 updates/s: p99, ms", r -> r.updates.p99Millis()),
                        new Figure<>(
                                "CPU per update, microseconds", r -> r.updates.cpuMicrosPerCall()),
                        new Figure<>("anonymous, MB", r -> r.updates.anonymousMegabytes()),
                        new Figure<>("then idle: CPU, % of a core", Restart::idlePercent));
    }

    /**
     * One round of {@code --overload}: what a cluster serves in time when it is offered twice its
     * capacity, and how fast it responds just afterwards.
     */
    private record Overload(
            double capacityPerSecond, double servedPerSecond, GoLoad.Round afterwards) {
        static final List<Figure<Overload>> FIGURES =
                List.of(
                        new Figure<>(
                                "capacity, puts per second",
                                Overload::capacityPerSecond,
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "served in time, % of it",
                                r -> 100 * r.servedPerSecond / r.capacityPerSecond,
                                /* isHigherBetter= */ true),
                        new Figure<>("then 30 updates/s: p50, ms", r -> r.afterwards.p50Millis()));

        /** Enough clients to fill the batches. */
        private static final String FULL_LOAD = "-work put -clients 384";

        /** Longer than a member's own timeout. */
        private static final int PATIENT_SECONDS = 10;

        private static final int SECONDS_AFTERWARDS_MAX = 5;

        static Overload measure(GoLoad load, PeerCluster peer, int seconds)
                throws IOException, InterruptedException {
            double capacity =
                    load.servedPerSecond(
                            peer, FULL_LOAD, PATIENT_SECONDS, Math.ceilDiv(seconds, 2));
            // A call takes at most a second, so this many clients keep up the rate.
            long rate = Math.max(1, Math.round(2 * capacity));
            String flood = "-work put -clients " + rate + " -rate " + rate;
            double served = load.servedPerSecond(peer, flood, /* deadlineSeconds= */ 1, seconds);
            int secondsAfterwards = Math.min(seconds, SECONDS_AFTERWARDS_MAX);
            return new Overload(
                    capacity, served, load.measure(peer, GoLoad.Case.QUIET, secondsAfterwards));
        }
    }

    private GoClientCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.raiseQuota();
        peerFlags.useKubeadmSnapshotCount();
        goLoad = GoLoad.of(flags, flags.count("val-size", /* min= */ 0));
        cases = flags.choices("case", Case.values(), PeerMeasurement::flagValue);
        members = flags.count("members", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
        runs = flags.count("runs", /* min= */ 0);
        measuresRestart = flags.isOn("restarted");
        restartsBeforeRound = flags.isOn("after-restart");
        if (measuresRestart && restartsBeforeRound) {
            throw new CommandFailure("--restarted and --after-restart exclude each other");
        }
        measuresOverload = flags.isOn("overload");
        if (measuresOverload && (measuresRestart || restartsBeforeRound)) {
            throw new CommandFailure("--overload excludes --restarted and --after-restart");
        }
        doctor = flags.isGiven("slow-calls") ? new CtlProgram(flags.text("slow-calls")) : null;
        ratioFiles = new RatioFiles(flags);
    }

    static Command command(Console console) {
        String words =
                Arrays.stream(Case.values())
                        .map(PeerMeasurement::flagValue)
                        .collect(Collectors.joining(", "));
        Command command =
                commandWithPeerFlags(
                                "go-client",
                                "Compares clusters with TLS under the load of etcd's Go client",
                                """
                                Compares servers as users run them: three members with mutual TLS, 10,000 values of 4 KiB,
                                and etcd's Go client, which spreads its calls over all members. Updates are transactions
                                with a guard, and watchers ask for previous values, as in Kubernetes. Measures the servers in
                                interleaved rounds, and prints medians, (lowest-highest), and ratios to the first peer.

                                With --runs, each run starts new processes with new data, for one server at a time and in
                                alternating order. The last tables have the median and range of the runs and of their ratios.
                                """)
                        .flags(Conditions.flags(/* isTlsDefault= */ true))
                        .flags(
                                GoLoad.PROGRAM,
                                Flag.texts(
                                        "case",
                                        "updates,one-client,light,pages,large",
                                        "Loads to measure: " + words),
                                Flag.count("members", 3, "Members of each server's cluster"),
                                Flag.count("val-size", 4096, "Bytes of a value"),
                                Flag.count("rounds", 5, "Measured rounds"),
                                Flag.count(
                                        "runs",
                                        0,
                                        "Separate runs, each with all rounds; 0 for one in which all servers run at once"),
                                Flag.count("seconds", 2, "Length of a round"),
                                Flag.count("warm-up-seconds", 15, "Updates before the first round"),
                                Flag.bool(
                                        "restarted",
                                        "Instead of --case, restart the cluster for each round and measure its"
                                                + " start, its first pages, a few updates, and then its idle time"),
                                Flag.bool(
                                        "after-restart",
                                        "Restart the cluster before each round of --case, and do not warm it up"),
                                Flag.bool(
                                        "overload",
                                        "Instead of --case, measure the capacity for puts, and then offer twice as"
                                                + " many with deadlines of 1 s. Use it with --cpu-limit"),
                                Flag.text(
                                        "slow-calls",
                                        "",
                                        "Plinth's client, such as './plinth ctl'. After each round of --case, it prints the"
                                                + " causes of the last peer's slowest calls"),
                                RatioFiles.RECORD,
                                RatioFiles.AGAINST);
        return withMeasurement(command, console, GoClientCommand::new);
    }

    /** A load, and its results in all runs. */
    private final class Measurement<T> {
        private final String description;
        private final List<Figure<T>> figures;

        /** The load that runs before the rounds; null for none. */
        private final @Nullable Case warmUpLoad;

        private final PeerAction<T> measureRound;
        private final Map<String, List<T>> currentRun = new HashMap<>();
        private final List<ComparisonTable<T>> finishedRuns = new ArrayList<>();

        Measurement(
                String description,
                List<Figure<T>> figures,
                @Nullable Case warmUpLoad,
                PeerAction<T> measureRound) {
            this.description = description;
            this.figures = figures;
            this.warmUpLoad = warmUpLoad;
            this.measureRound = measureRound;
        }

        void measure(List<PeerCluster> peers) throws IOException, InterruptedException {
            if (warmUpLoad != null) {
                warmUp(peers, warmUpLoad, Math.min(warmUpSeconds, seconds));
            }
            currentRun.putAll(measureInRounds(description, rounds, peers, measureRound));
        }

        /**
         * Ends the run in which all peers have just been measured. Prints its table, and returns
         * it.
         */
        ComparisonTable<T> finishRun(String titleSuffix) {
            Map<String, List<T>> inOrder = new LinkedHashMap<>();
            peerFlags.names().forEach(name -> inOrder.put(name, currentRun.remove(name)));
            finishedRuns.add(print(title(rounds + " rounds" + titleSuffix), figures, inOrder));
            return finishedRuns.getLast();
        }

        RunsTable<T> allRuns() {
            return new RunsTable<>(title(runs + " runs"), finishedRuns);
        }

        private String title(String suffix) {
            return "Go client, %s, %s%s, %s"
                    .formatted(description, membersText(members), conditions.titleSuffix(), suffix);
        }
    }

    @Override
    protected void run() throws IOException, InterruptedException, ToolFailure {
        List<Measurement<?>> measurements = measurements();
        if (runs == 0) {
            measureTogether(measurements);
        } else {
            measureSeparately(measurements);
        }
        ratioFiles.recordAndCompare(ratios, this::print);
    }

    private List<Measurement<?>> measurements() {
        if (measuresRestart) {
            return List.of(
                    new Measurement<>(
                            withValueSize("just restarted"),
                            Restart.FIGURES,
                            /* warmUpLoad= */ null,
                            this::measureRestart));
        }
        if (measuresOverload) {
            return List.of(
                    new Measurement<>(
                            withValueSize("twice the capacity"),
                            Overload.FIGURES,
                            /* warmUpLoad= */ null,
                            peer -> Overload.measure(goLoad, peer, seconds)));
        }
        return cases.stream().<Measurement<?>>map(this::measurement).toList();
    }

    private Measurement<GoLoad.Round> measurement(Case loadCase) {
        // LARGE has its own size of values, which its title names.
        String what = loadCase == Case.LARGE ? loadCase.title : withValueSize(loadCase.title);
        return restartsBeforeRound
                ? new Measurement<>(
                        what + ", after a restart",
                        GoLoad.Round.FIGURES,
                        /* warmUpLoad= */ null,
                        peer -> measureAfterRestart(peer, loadCase))
                : new Measurement<>(
                        what,
                        GoLoad.Round.FIGURES,
                        /* warmUpLoad= */ loadCase,
                        peer -> measureRound(peer, loadCase, seconds));
    }

    private void measureTogether(List<Measurement<?>> measurements)
            throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers running = peerFlags.startAll(members)) {
            prepare(running.peers());
            for (Measurement<?> each : measurements) {
                each.measure(running.peers());
                ratios.add(each.finishRun(/* titleSuffix= */ ""));
            }
        }
    }

    private void measureSeparately(List<Measurement<?>> measurements)
            throws IOException, InterruptedException {
        for (int run = 1; run <= runs; run++) {
            String runLabel = "run " + run + " of " + runs;
            for (String name : Rounds.orderOfRun(peerFlags.names(), run)) {
                progress(runLabel + ": " + name + " starts");
                try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, members)) {
                    prepare(running.peers());
                    for (Measurement<?> each : measurements) {
                        each.measure(running.peers());
                    }
                }
            }
            measurements.forEach(each -> each.finishRun(", " + runLabel));
        }
        for (Measurement<?> each : measurements) {
            print(each.allRuns().text());
            ratios.add(each.allRuns());
        }
    }

    /**
     * Fills the clusters with keys. Then warms them up, or stops them if each round begins with a
     * restart.
     */
    private void prepare(List<PeerCluster> peers) throws IOException, InterruptedException {
        for (PeerCluster peer : peers) {
            progress(peer.name() + " gets its keys");
            goLoad.fill(peer);
        }
        if (measuresRestart || restartsBeforeRound) {
            peers.forEach(PeerCluster::stop);
        } else {
            warmUp(peers, Case.UPDATES, warmUpSeconds);
        }
    }

    private String withValueSize(String title) {
        return title + ", values of " + goLoad.valueBytes() + " bytes";
    }

    private void warmUp(List<PeerCluster> peers, Case loadCase, int forSeconds)
            throws IOException, InterruptedException {
        if (forSeconds > 0) {
            for (PeerCluster peer : peers) {
                progress(loadCase.title + ": " + peer.name() + " warms up");
                var _ = goLoad.measure(peer, loadCase, forSeconds);
            }
        }
    }

    private GoLoad.Round measureAfterRestart(PeerCluster peer, Case loadCase)
            throws IOException, InterruptedException {
        peer.startAgain();
        GoLoad.Round round = measureRound(peer, loadCase, SINCE_SECONDS_MAX);
        peer.stop();
        return round;
    }

    /**
     * Measures one round, and prints the causes of its slow calls if {@code --slow-calls} asks for
     * them.
     *
     * @param sinceSeconds how far {@code ctl doctor} may look back without finding the calls of
     *     other loads
     */
    private GoLoad.Round measureRound(PeerCluster peer, Case loadCase, int sinceSeconds)
            throws IOException, InterruptedException {
        GoLoad.Round round = goLoad.measure(peer, loadCase, seconds);
        if (doctor != null && peer.name().equals(peerFlags.names().getLast())) {
            int since = Math.clamp(sinceSeconds, SINCE_SECONDS_MIN, SINCE_SECONDS_MAX);
            String[] request = {"doctor", "--slow-calls", "--since=" + since + "s"};
            try {
                String causes = doctor.run(peer.clientUrls(), peer.certificate(), request);
                print("slow calls, " + loadCase.title + "\n" + causes);
            } catch (IOException e) {
                // Do not fail: the measurement has taken minutes, and is valid without the
                // diagnosis.
                progress("--slow-calls: " + e.getMessage());
            }
        }
        return round;
    }

    private Restart measureRestart(PeerCluster peer) throws IOException, InterruptedException {
        long start = System.nanoTime();
        peer.startAgain();
        double readySeconds = (System.nanoTime() - start) / 1e9;
        double cpuSeconds = peer.cpuSeconds();
        GoLoad.Round pages = goLoad.measure(peer, Case.PAGES, seconds);
        GoLoad.Round updates = goLoad.measure(peer, Case.QUIET, seconds);
        double beforeIdle = peer.cpuSeconds();
        sleep(Duration.ofSeconds(seconds));
        double idlePercent = 100 * (peer.cpuSeconds() - beforeIdle) / seconds;
        peer.stop();
        return new Restart(readySeconds, cpuSeconds, pages, updates, idlePercent);
    }
}

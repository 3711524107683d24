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
 * {@code bench go-client}: compares servers as users run them: in clusters with TLS, under load
 * from etcd's Go client. A <em>round</em> measures one load once. A <em>run</em> starts new
 * servers, and has all rounds of all loads.
 */
final class GoClientCommand extends PeerMeasurement {
    /** The shortest and the longest time that {@code ctl doctor} looks back. */
    private static final int SINCE_SECONDS_MIN = 10;

    private static final int SINCE_SECONDS_MAX = 600;

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad load;
    private final List<Case> cases;
    private final int members;
    private final int rounds;
    private final int runs;
    private final int seconds;
    private final int warmUpSeconds;

    /** Whether each round measures a restart itself, instead of the {@link #cases}. */
    private final boolean isRestarted;

    /** Whether each round of the {@link #cases} begins with a restart, and has no warm-up. */
    private final boolean isAfterRestart;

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
                                /* isRate= */ true),
                        new Figure<>("their p99, ms", r -> r.pages.p99Millis()),
                        new Figure<>("then 30 updates/s: p99, ms", r -> r.updates.p99Millis()),
                        new Figure<>("CPU per update, microseconds", r -> r.updates.cpuMicros()),
                        new Figure<>("anonymous, MB", r -> r.updates.anonymousMegabytes()),
                        new Figure<>("then idle: CPU, % of a core", Restart::idlePercent));
    }

    private GoClientCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.raiseQuota();
        peerFlags.useKubeadmSnapshotCount();
        load = GoLoad.of(flags, flags.count("val-size", /* min= */ 0));
        cases = flags.choices("case", Case.values(), PeerMeasurement::word);
        members = flags.count("members", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
        runs = flags.count("runs", /* min= */ 0);
        isRestarted = flags.isOn("restarted");
        isAfterRestart = flags.isOn("after-restart");
        if (isRestarted && isAfterRestart) {
            throw new CommandFailure("--restarted and --after-restart exclude each other");
        }
        doctor = flags.isGiven("slow-calls") ? new CtlProgram(flags.text("slow-calls")) : null;
        ratioFiles = new RatioFiles(flags);
    }

    static Command command(Console console) {
        String words =
                Arrays.stream(Case.values())
                        .map(PeerMeasurement::word)
                        .collect(Collectors.joining(", "));
        Command command =
                withPeers(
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
                        .flags(Conditions.flags(/* isSecure= */ true))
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
                                Flag.text(
                                        "slow-calls",
                                        "",
                                        "Plinth's client, such as './plinth ctl'. After each round of --case, it prints the"
                                                + " causes of the last peer's slowest calls"),
                                RatioFiles.RECORD,
                                RatioFiles.AGAINST);
        return runs(command, console, GoClientCommand::new);
    }

    /** A load, and its results in all runs. */
    private final class Measurement<T> {
        private final String what;
        private final List<Figure<T>> figures;

        /** The load that runs before the rounds; null for none. */
        private final @Nullable Case warmUpLoad;

        private final PeerAction<T> round;
        private final Map<String, List<T>> currentRun = new HashMap<>();
        private final List<ComparisonTable<T>> finishedRuns = new ArrayList<>();

        Measurement(
                String what,
                List<Figure<T>> figures,
                @Nullable Case warmUpLoad,
                PeerAction<T> round) {
            this.what = what;
            this.figures = figures;
            this.warmUpLoad = warmUpLoad;
            this.round = round;
        }

        void measure(List<PeerCluster> peers) throws IOException, InterruptedException {
            if (warmUpLoad != null) {
                warmUp(peers, warmUpLoad, Math.min(warmUpSeconds, seconds));
            }
            currentRun.putAll(inRounds(what, rounds, peers, round));
        }

        /**
         * Ends the run in which all peers have just been measured. Prints its table, and returns
         * it.
         */
        ComparisonTable<T> finishRun(String titleEnd) {
            Map<String, List<T>> inOrder = new LinkedHashMap<>();
            peerFlags.names().forEach(name -> inOrder.put(name, currentRun.remove(name)));
            finishedRuns.add(print(title(rounds + " rounds" + titleEnd), figures, inOrder));
            return finishedRuns.getLast();
        }

        RunsTable<T> allRuns() {
            return new RunsTable<>(title(runs + " runs"), finishedRuns);
        }

        private String title(String end) {
            return "Go client, %s, %s%s, %s"
                    .formatted(what, membersText(members), conditions.title(), end);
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
        ratioFiles.process(ratios, this::print);
    }

    private List<Measurement<?>> measurements() {
        if (isRestarted) {
            return List.of(
                    new Measurement<>(
                            withSize("just restarted"),
                            Restart.FIGURES,
                            /* warmUpLoad= */ null,
                            this::restart));
        }
        return cases.stream().<Measurement<?>>map(this::measurement).toList();
    }

    private Measurement<GoLoad.Round> measurement(Case each) {
        // LARGE has its own size of values, which its title names.
        String what = each == Case.LARGE ? each.title : withSize(each.title);
        return isAfterRestart
                ? new Measurement<>(
                        what + ", after a restart",
                        GoLoad.Round.FIGURES,
                        /* warmUpLoad= */ null,
                        peer -> afterRestart(peer, each))
                : new Measurement<>(
                        what,
                        GoLoad.Round.FIGURES,
                        /* warmUpLoad= */ each,
                        peer -> round(peer, each, seconds));
    }

    private void measureTogether(List<Measurement<?>> measurements)
            throws IOException, InterruptedException {
        try (PeerFlags.Running running = peerFlags.startAll(members)) {
            prepare(running.peers());
            for (Measurement<?> each : measurements) {
                each.measure(running.peers());
                ratios.add(each.finishRun(/* titleEnd= */ ""));
            }
        }
    }

    private void measureSeparately(List<Measurement<?>> measurements)
            throws IOException, InterruptedException {
        for (int run = 1; run <= runs; run++) {
            String which = "run " + run + " of " + runs;
            for (String name : Rounds.orderOfRun(peerFlags.names(), run)) {
                progress(which + ": " + name + " starts");
                try (PeerFlags.Running running = peerFlags.startAlone(name, members)) {
                    prepare(running.peers());
                    for (Measurement<?> each : measurements) {
                        each.measure(running.peers());
                    }
                }
            }
            measurements.forEach(each -> each.finishRun(", " + which));
        }
        for (Measurement<?> each : measurements) {
            print(each.allRuns().text());
            ratios.add(each.allRuns());
        }
    }

    /** Fills the clusters, and leaves them warm, or stopped if each round starts them. */
    private void prepare(List<PeerCluster> peers) throws IOException, InterruptedException {
        for (PeerCluster peer : peers) {
            progress(peer.name() + " gets its keys");
            load.fill(peer);
        }
        if (isRestarted || isAfterRestart) {
            peers.forEach(PeerCluster::stop);
        } else {
            warmUp(peers, Case.UPDATES, warmUpSeconds);
        }
    }

    private String withSize(String title) {
        return title + ", values of " + load.valueBytes() + " bytes";
    }

    private void warmUp(List<PeerCluster> peers, Case loadCase, int forSeconds)
            throws IOException, InterruptedException {
        if (forSeconds > 0) {
            for (PeerCluster peer : peers) {
                progress(loadCase.title + ": " + peer.name() + " warms up");
                var _ = load.measure(peer, loadCase, forSeconds);
            }
        }
    }

    private GoLoad.Round afterRestart(PeerCluster peer, Case loadCase)
            throws IOException, InterruptedException {
        peer.startAgain();
        GoLoad.Round round = round(peer, loadCase, SINCE_SECONDS_MAX);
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
    private GoLoad.Round round(PeerCluster peer, Case loadCase, int sinceSeconds)
            throws IOException, InterruptedException {
        GoLoad.Round round = load.measure(peer, loadCase, seconds);
        if (doctor != null && peer.name().equals(peerFlags.names().getLast())) {
            int since = Math.clamp(sinceSeconds, SINCE_SECONDS_MIN, SINCE_SECONDS_MAX);
            String[] request = {"doctor", "--slow-calls", "--since=" + since + "s"};
            try {
                String causes = doctor.run(peer.clientUrls(), peer.certificate(), request);
                print("slow calls, " + loadCase.title + "\n" + causes);
            } catch (IOException e) {
                // The figures have taken minutes, and are right without the causes.
                progress("--slow-calls: " + e.getMessage());
            }
        }
        return round;
    }

    private Restart restart(PeerCluster peer) throws IOException, InterruptedException {
        long start = System.nanoTime();
        peer.startAgain();
        double readySeconds = (System.nanoTime() - start) / 1e9;
        double cpuSeconds = peer.cpuSeconds();
        GoLoad.Round pages = load.measure(peer, Case.PAGES, seconds);
        GoLoad.Round updates = load.measure(peer, Case.QUIET, seconds);
        double beforeIdle = peer.cpuSeconds();
        runFor(Duration.ofSeconds(seconds));
        double idlePercent = 100 * (peer.cpuSeconds() - beforeIdle) / seconds;
        peer.stop();
        return new Restart(readySeconds, cpuSeconds, pages, updates, idlePercent);
    }
}

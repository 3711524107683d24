package dev.plinth.lab.compare;

import dev.plinth.lab.compare.ComparisonTable.Figure;
import dev.plinth.lab.compare.GoLoad.Case;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.CommandFailure;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.text.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Compares servers as users run them: a cluster with TLS, called by etcd's Go client. */
final class GoClientCommand extends PeerMeasurement {
    /** Nothing compacts, and a fast server fills the default quota within seconds. */
    private static final long QUOTA_BYTES = 32L << 30;

    /** What kubeadm sets. */
    private static final int SNAPSHOT_COUNT = 10_000;

    private final Conditions conditions;
    private final Contest contest;
    private final GoLoad load;
    private final List<Case> cases;
    private final int members;
    private final int rounds;
    private final int seconds;
    private final int warmUpSeconds;
    private final boolean isRestarted;
    private final RatioFiles ratioFiles;
    private final Ratios ratios = new Ratios();

    /** What a cluster does in its first seconds after a restart. */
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
                        new Figure<>("first pages per second", r -> r.pages.perSecond(), true),
                        new Figure<>("their p99, ms", r -> r.pages.p99Millis()),
                        new Figure<>("then 30 updates/s: p99, ms", r -> r.updates.p99Millis()),
                        new Figure<>("CPU per update, microseconds", r -> r.updates.cpuMicros()),
                        new Figure<>("anonymous, MB", r -> r.updates.anonymousMegabytes()),
                        new Figure<>("then idle: CPU, % of a core", Restart::idlePercent));
    }

    private GoClientCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        contest = new Contest(flags, conditions);
        contest.addUnlessGiven("--quota-backend-bytes", QUOTA_BYTES);
        contest.addUnlessGiven("--snapshot-count", SNAPSHOT_COUNT);
        Path program = Path.of(flags.text("go-load"));
        if (!Files.isRegularFile(program) || !Files.isExecutable(program)) {
            throw new CommandFailure(
                    "--go-load: there is no program %s. In a checkout, \".ci/get-peers.sh .peers --go-client\" builds it"
                            .formatted(program));
        }
        load = new GoLoad(program, flags.count("val-size", 0));
        cases = flags.choices("case", Case.values(), PeerMeasurement::word);
        members = flags.count("members", 1);
        rounds = flags.count("rounds", 1);
        seconds = flags.count("seconds", 1);
        warmUpSeconds = flags.count("warm-up-seconds", 0);
        isRestarted = flags.isOn("restarted");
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
                                """)
                        .flags(Conditions.flags(true))
                        .flags(
                                Flag.text(
                                        "go-load",
                                        ".peers/bin/go-load",
                                        "The program that makes the calls"),
                                Flag.texts(
                                        "case",
                                        "updates,one-client,light,pages,large",
                                        "Loads to measure: " + words),
                                Flag.count("members", 3, "Members of each server's cluster"),
                                Flag.count("val-size", 4096, "Bytes of a value"),
                                Flag.count("rounds", 5, "Measured rounds"),
                                Flag.count("seconds", 2, "Length of a round"),
                                Flag.count("warm-up-seconds", 15, "Updates before the first round"),
                                Flag.bool(
                                        "restarted",
                                        "Instead of --case, restart the cluster for each round and measure its"
                                                + " start, its first pages, a few updates, and then its idle time"),
                                RatioFiles.RECORD,
                                RatioFiles.AGAINST);
        return runs(command, console, GoClientCommand::new);
    }

    @Override
    void run() throws IOException, InterruptedException, ToolFailure {
        try (Contest.Running running = contest.start(members)) {
            for (PeerCluster peer : running.peers()) {
                progress(peer.name() + " gets its keys");
                load.fill(peer);
            }
            if (isRestarted) {
                running.peers().forEach(PeerCluster::stop);
                measure(
                        withSize("just restarted"),
                        Restart.FIGURES,
                        running.peers(),
                        this::restart);
            } else {
                measureWarm(running.peers());
            }
        }
        ratioFiles.process(ratios, this::print);
    }

    private void measureWarm(List<PeerCluster> peers) throws IOException, InterruptedException {
        warmUp(peers, Case.UPDATES, warmUpSeconds);
        for (Case each : cases) {
            warmUp(peers, each, Math.min(warmUpSeconds, seconds));
            measure(
                    each == Case.LARGE ? each.title : withSize(each.title),
                    GoLoad.Round.FIGURES,
                    peers,
                    peer -> load.measure(peer, each, seconds));
        }
    }

    private String withSize(String title) {
        return title + ", values of " + load.valueBytes() + " bytes";
    }

    private void warmUp(List<PeerCluster> peers, Case with, int forSeconds)
            throws IOException, InterruptedException {
        if (forSeconds > 0) {
            for (PeerCluster peer : peers) {
                progress(with.title + ": " + peer.name() + " warms up");
                var _ = load.measure(peer, with, forSeconds);
            }
        }
    }

    private <T> void measure(
            String what, List<Figure<T>> figures, List<PeerCluster> peers, PeerAction<T> round)
            throws IOException, InterruptedException {
        String title =
                String.format(
                        Locale.ROOT,
                        "Go client, %s, %s%s, %d rounds",
                        what,
                        members == 1 ? "1 member" : members + " members",
                        conditions.title(),
                        rounds);
        ratios.add(print(title, figures, inRounds(what, rounds, peers, round)));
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

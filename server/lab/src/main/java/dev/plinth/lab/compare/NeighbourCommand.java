package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * {@code bench neighbour}: measures how fairly a server treats two clients. The <em>polite</em>
 * client makes 50 updates a second, and the <em>hog</em> makes as many calls as it can. The command
 * measures how much the hog slows down the polite client, and how much of its own rate the hog
 * keeps.
 */
final class NeighbourCommand extends PeerMeasurement {
    /** The flags for the polite client. {@link GoLoad} passes them to its load generator. */
    private static final String POLITE_FLAGS = "-work update -clients 8 -rate 50 -prefix /polite/";

    /** The hog begins this much earlier than the polite client, and ends this much later. */
    private static final int MARGIN_SECONDS = 1;

    // The target has two parts. Beside the hog, the polite client's p99 is at most 15 ms, or at
    // most 5 times as high as without the hog. And the hog keeps 80 % of its rate.
    private static final double P99_MILLIS_MAX = 15;
    private static final double P99_FACTOR_MAX = 5;
    private static final double KEPT_PERCENT_MIN = 80;

    private enum Hog {
        LISTS("64 lists of 500 keys", "-work list -clients 64"),
        LARGE("64 updates of 400 KB", "-work update -clients 64 -size 400000"),
        SMALL("2,000 puts of 256 bytes", "-work put -clients 2000 -size 256");

        final String title;
        final String flags;

        Hog(String title, String flags) {
            this.title = title;
            this.flags = flags;
        }
    }

    /** The results of both clients, each alone and beside the other. */
    private record Round(
            GoLoad.Round politeAlone,
            GoLoad.Round politeWithHog,
            GoLoad.Round hogAlone,
            GoLoad.Round hogWithPolite) {
        static final List<Figure<Round>> FIGURES =
                List.of(
                        new Figure<>("polite alone: p99, ms", r -> r.politeAlone.p99Millis()),
                        new Figure<>("beside the hog: p50, ms", r -> r.politeWithHog.p50Millis()),
                        new Figure<>("beside the hog: p99, ms", r -> r.politeWithHog.p99Millis()),
                        new Figure<>(
                                "hog alone: calls per second",
                                r -> r.hogAlone.perSecond(),
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "hog keeps, %", Round::keptPercent, /* isHigherBetter= */ true));

        double keptPercent() {
            return 100 * hogWithPolite.perSecond() / hogAlone.perSecond();
        }

        boolean meetsTarget() {
            double p99LimitMillis =
                    Math.max(P99_MILLIS_MAX, P99_FACTOR_MAX * politeAlone.p99Millis());
            return politeWithHog.p99Millis() <= p99LimitMillis && keptPercent() >= KEPT_PERCENT_MIN;
        }
    }

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad load;
    private final List<Hog> hogs;
    private final int members;
    private final int rounds;
    private final int seconds;
    private final int warmUpSeconds;

    private NeighbourCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.raiseQuota();
        load = GoLoad.of(flags, /* valueBytes= */ 4096);
        hogs = flags.choices("hog", Hog.values(), PeerMeasurement::flagValue);
        members = flags.count("members", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "neighbour",
                        "Measures how much a greedy client slows down a polite one",
                        """
                        Measures a polite client, which makes 50 updates a second, alone and beside a hog with
                        connections of its own. The hog runs at the lowest priority, as if it were on another
                        machine. Each round starts a new cluster. The target is a p99 of at most 15 ms, or five
                        times the p99 alone, while the hog keeps 80 % of its rate.
                        """);
        command.flags(Conditions.flags(/* isTlsDefault= */ false))
                .flags(
                        GoLoad.PROGRAM,
                        Flag.texts("hog", "lists,large,small", "Hogs to measure"),
                        Flag.count("members", 1, "Members of each server's cluster"),
                        Flag.count("rounds", 3, "Measured rounds"),
                        Flag.count("seconds", 6, "How long the polite client is measured"),
                        Flag.count("warm-up-seconds", 5, "Updates before each round"));
        return withMeasurement(command, console, NeighbourCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        for (Hog hog : hogs) {
            Map<String, List<Round>> results =
                    Rounds.measure(
                            rounds,
                            peerFlags.names(),
                            name -> name,
                            (name, round) -> {
                                progress(hog.title, round, name);
                                try (PeerFlags.RunningPeers running =
                                        peerFlags.startAlone(name, members)) {
                                    return measure(running.onlyPeer(), hog);
                                }
                            });
            print(
                    "beside " + hog.title + ", " + membersText(members) + conditions.titleSuffix(),
                    Round.FIGURES,
                    results);
            results.forEach((name, all) ->
                    print(
                            String.format(
                                    Locale.ROOT,
                                    "%s meets the target in %d of %d rounds",
                                    name,
                                    all.stream().filter(Round::meetsTarget).count(),
                                    rounds)));
        }
    }

    private Round measure(PeerCluster peer, Hog hog) throws IOException, InterruptedException {
        load.fill(peer);
        if (warmUpSeconds > 0) {
            var _ = load.measure(peer, GoLoad.Case.UPDATES, warmUpSeconds);
        }
        GoLoad.Round politeAlone = load.measure(peer, POLITE_FLAGS, seconds);
        GoLoad hogLoad = load.atLowestPriority();
        GoLoad.Round hogAlone = hogLoad.measure(peer, hog.flags, seconds);
        try (ExecutorService thread = Executors.newSingleThreadExecutor()) {
            Future<GoLoad.Round> hogWithPolite =
                    thread.submit(
                            () -> hogLoad.measure(peer, hog.flags, seconds + 2 * MARGIN_SECONDS));
            sleep(Duration.ofSeconds(MARGIN_SECONDS));
            return new Round(
                    politeAlone,
                    load.measure(peer, POLITE_FLAGS, seconds),
                    hogAlone,
                    hogWithPolite.get());
        } catch (ExecutionException e) {
            throw new IOException(e.getCause() == null ? null : e.getCause().getMessage(), e);
        }
    }
}

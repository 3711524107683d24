package dev.plinth.lab.restarts;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.GoLoad;
import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerFlags;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.restarts.SteadyLoad.Calls;
import dev.plinth.lab.tables.ComparisonTable;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.Rounds;
import dev.plinth.lab.tables.RunsTable;
import dev.plinth.lab.torture.cluster.MemberProgram;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * {@code bench restarts}: compares what clients notice when the members of a cluster restart one by
 * one, by a take-over or after SIGTERM.
 */
public final class RestartsCommand extends PeerMeasurement {
    private static final int MEMBERS_MAX = 9;

    /**
     * The load runs for this long before the first restart, so that its connections are in use by
     * then.
     */
    private static final Duration LEAD_TIME = Duration.ofSeconds(2);

    /** The ways to restart a member. */
    private enum Way {
        TAKE_OVER,
        SIGTERM
    }

    /** One run of one server. */
    private record Run(Calls undisturbed, Calls sigterm, Calls takeOver) {
        static final List<Figure<Run>> FIGURES =
                List.of(
                        new Figure<>("undisturbed: p99, ms", r -> r.undisturbed.p99Millis()),
                        new Figure<>(
                                "undisturbed: longest call, ms",
                                r -> r.undisturbed.longestMillis()),
                        new Figure<>("undisturbed: failed calls", r -> r.undisturbed.failed()),
                        new Figure<>("SIGTERM: p99, ms", r -> r.sigterm.p99Millis()),
                        new Figure<>("SIGTERM: longest call, ms", r -> r.sigterm.longestMillis()),
                        new Figure<>("SIGTERM: failed calls", r -> r.sigterm.failed()),
                        new Figure<>("SIGTERM: measured for, s", r -> r.sigterm.seconds()),
                        new Figure<>(
                                "take-over (or undisturbed): p99, ms",
                                r -> r.takeOverOr(r.undisturbed).p99Millis()),
                        new Figure<>(
                                "take-over (or SIGTERM): longest, ms",
                                r -> r.takeOverOr(r.sigterm).longestMillis()),
                        new Figure<>("take-over: failed calls", r -> r.takeOver.failed()),
                        new Figure<>("take-over: measured for, s", r -> r.takeOver.seconds()));

        /** The calls during the take-over; {@code other} if no take-over was measured. */
        private Calls takeOverOr(Calls other) {
            return takeOver.equals(Calls.NONE) ? other : takeOver;
        }
    }

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad load;
    private final List<Integer> sizes;
    private final List<Way> ways;
    private final int runs;
    private final Duration warmUp;
    private final Duration undisturbed;
    private final Duration pause;

    private RestartsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.raiseQuota();
        peerFlags.useKubeadmSnapshotCount();
        load = GoLoad.of(flags, flags.count("val-size", /* min= */ 0));
        sizes = flags.counts("members", /* min= */ 1, MEMBERS_MAX);
        ways = flags.choices("by", Way.values(), PeerMeasurement::word);
        runs = flags.count("runs", /* min= */ 1);
        warmUp = Duration.ofSeconds(flags.count("warm-up-seconds", /* min= */ 0));
        undisturbed = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        pause = Duration.ofSeconds(flags.count("pause-seconds", /* min= */ 0));
    }

    public static Command command(Console console) {
        Command command =
                withPeers(
                                "restarts",
                                "Compares what clients notice when the members restart one by one",
                                """
                                etcd's Go client sends 300 updates per second to all members, beside 3 watchers. Calls are
                                timed from when they were due. After an undisturbed period, each member is replaced in turn by
                                a process with --take-over. Then each gets SIGTERM in turn, and starts again at once.

                                A server without --take-over skips that part. Its column repeats the figure in parentheses,
                                so that the ratios compare the take-over with it.

                                Each run starts new processes with 10,000 values, for one server at a time and in alternating
                                order. The last table of each size has the median and range of the runs and of their ratios.
                                """)
                        .flags(Conditions.flags(/* isSecure= */ true))
                        .flags(
                                GoLoad.PROGRAM,
                                Flag.counts("members", "3,1", "Sizes of the clusters"),
                                Flag.texts("by", "take-over,sigterm", "Ways to restart a member"),
                                Flag.count("runs", 5, "Runs of each server and size"),
                                Flag.count("val-size", 4096, "Bytes of a value"),
                                Flag.count(
                                        "warm-up-seconds",
                                        60,
                                        "Updates before the undisturbed period"),
                                Flag.count("seconds", 20, "Length of the undisturbed period"),
                                Flag.count(
                                        "pause-seconds",
                                        10,
                                        "Wait after each restart by SIGTERM, and after the last take-over"));
        return runs(command, console, RestartsCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        for (int members : sizes) {
            String title =
                    "restarts, %s, values of %s bytes, %s%s, "
                            .formatted(
                                    SteadyLoad.TITLE,
                                    load.valueBytes(),
                                    membersText(members),
                                    conditions.title());
            List<ComparisonTable<Run>> tables = new ArrayList<>();
            for (int number = 1; number <= runs; number++) {
                String which = "run " + number + " of " + runs;
                tables.add(print(title + which, Run.FIGURES, runAll(members, number)));
            }
            if (runs > 1) {
                print(new RunsTable<>(title + runs + " runs", tables).text());
            }
        }
    }

    private Map<String, List<Run>> runAll(int members, int number)
            throws IOException, InterruptedException {
        Map<String, List<Run>> results = new LinkedHashMap<>();
        // Fix the order of the columns first, because the order of the measurements alternates.
        peerFlags.names().forEach(name -> results.put(name, List.of()));
        for (String name : Rounds.orderOfRun(peerFlags.names(), number)) {
            results.put(name, List.of(runOne(name, members)));
        }
        return results;
    }

    private Run runOne(String name, int members) throws IOException, InterruptedException {
        boolean takesOver =
                ways.contains(Way.TAKE_OVER)
                        && MemberProgram.of(name, MemberProgram.words(peerFlags.command(name)))
                                .has("--take-over");
        progress(name + " starts");
        try (PeerFlags.Running running = peerFlags.startAlone(name, members)) {
            PeerCluster peer = running.only();
            load.fill(peer);
            SteadyLoad steady = new SteadyLoad(load, peer);
            if (warmUp.isPositive()) {
                progress(name + " warms up");
                var _ = steady.during(() -> runFor(warmUp));
            }
            progress(name + " is undisturbed");
            Calls calm = steady.during(() -> runFor(undisturbed));
            // The take-over comes before SIGTERM, because only a take-over leaves the members warm.
            Calls takeOver =
                    takesOver ? steady.during(() -> roll(peer, Way.TAKE_OVER)) : Calls.NONE;
            Calls sigterm =
                    ways.contains(Way.SIGTERM)
                            ? steady.during(() -> roll(peer, Way.SIGTERM))
                            : Calls.NONE;
            return new Run(calm, sigterm, takeOver);
        }
    }

    /** Restarts all members, one after the other. */
    private void roll(PeerCluster peer, Way way) throws IOException, InterruptedException {
        runFor(LEAD_TIME);
        for (PeerProcess member : peer.members()) {
            progress(word(way) + ": " + member.memberName());
            switch (way) {
                case TAKE_OVER -> member.takeOver();
                case SIGTERM -> member.restartUntimed();
            }
            // Take-overs need no pause between them: the next process warms up first, and meanwhile
            // the load measures the effects of this one.
            if (way == Way.SIGTERM || member.equals(peer.members().getLast())) {
                runFor(pause);
            }
        }
    }
}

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
import dev.plinth.lab.restarts.SteadyLoad.CallStats;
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
 * one, by a take-over or after SIGTERM. In a <em>take-over</em>, a new process warms up and then
 * gets the old one's listening sockets. A <em>peer</em> is one of the compared servers.
 */
public final class RestartsCommand extends PeerMeasurement {
    private static final int MEMBERS_MAX = 9;

    /**
     * The load runs for this long before the first restart, so that its connections are in use by
     * then.
     */
    private static final Duration LEAD_TIME = Duration.ofSeconds(2);

    private enum RestartMethod {
        TAKE_OVER,
        SIGTERM
    }

    /** One run of one server. */
    private record Run(CallStats undisturbed, CallStats sigterm, CallStats takeOver) {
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
        private CallStats takeOverOr(CallStats other) {
            return takeOver.equals(CallStats.NONE) ? other : takeOver;
        }
    }

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad load;
    private final List<Integer> clusterSizes;
    private final List<RestartMethod> restartMethods;
    private final int runs;
    private final Duration warmUp;
    private final Duration undisturbedTime;
    private final Duration pause;

    private RestartsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.raiseQuota();
        peerFlags.useKubeadmSnapshotCount();
        load = GoLoad.of(flags, flags.count("val-size", /* min= */ 0));
        clusterSizes = flags.counts("members", /* min= */ 1, MEMBERS_MAX);
        restartMethods = flags.choices("by", RestartMethod.values(), PeerMeasurement::flagValue);
        runs = flags.count("runs", /* min= */ 1);
        warmUp = Duration.ofSeconds(flags.count("warm-up-seconds", /* min= */ 0));
        undisturbedTime = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        pause = Duration.ofSeconds(flags.count("pause-seconds", /* min= */ 0));
    }

    public static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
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
                        .flags(Conditions.flags(/* isTlsDefault= */ true))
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
        return withMeasurement(command, console, RestartsCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        for (int members : clusterSizes) {
            String title =
                    "restarts, %s, values of %s bytes, %s%s, "
                            .formatted(
                                    SteadyLoad.TITLE,
                                    load.valueBytes(),
                                    membersText(members),
                                    conditions.titleSuffix());
            List<ComparisonTable<Run>> tables = new ArrayList<>();
            for (int number = 1; number <= runs; number++) {
                String runLabel = "run " + number + " of " + runs;
                tables.add(print(title + runLabel, Run.FIGURES, measureAllPeers(members, number)));
            }
            if (runs > 1) {
                print(new RunsTable<>(title + runs + " runs", tables).text());
            }
        }
    }

    private Map<String, List<Run>> measureAllPeers(int members, int runNumber)
            throws IOException, InterruptedException {
        Map<String, List<Run>> results = new LinkedHashMap<>();
        // Fix the order of the columns first, because the order of the measurements alternates.
        peerFlags.names().forEach(name -> results.put(name, List.of()));
        for (String name : Rounds.orderOfRun(peerFlags.names(), runNumber)) {
            results.put(name, List.of(measurePeer(name, members)));
        }
        return results;
    }

    private Run measurePeer(String name, int members) throws IOException, InterruptedException {
        boolean takesOver =
                restartMethods.contains(RestartMethod.TAKE_OVER)
                        && MemberProgram.of(
                                        name, MemberProgram.splitCommand(peerFlags.command(name)))
                                .hasFlag("--take-over");
        progress(name + " starts");
        try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, members)) {
            PeerCluster peer = running.onlyPeer();
            load.fill(peer);
            SteadyLoad steady = new SteadyLoad(load, peer);
            if (warmUp.isPositive()) {
                progress(name + " warms up");
                var _ = steady.measureDuring(() -> sleep(warmUp));
            }
            progress(name + " is undisturbed");
            CallStats undisturbed = steady.measureDuring(() -> sleep(undisturbedTime));
            // The take-over comes before SIGTERM, because only a take-over leaves the members warm.
            CallStats takeOver =
                    takesOver
                            ? steady.measureDuring(
                                    () -> rollingRestart(peer, RestartMethod.TAKE_OVER))
                            : CallStats.NONE;
            CallStats sigterm =
                    restartMethods.contains(RestartMethod.SIGTERM)
                            ? steady.measureDuring(
                                    () -> rollingRestart(peer, RestartMethod.SIGTERM))
                            : CallStats.NONE;
            return new Run(undisturbed, sigterm, takeOver);
        }
    }

    private void rollingRestart(PeerCluster peer, RestartMethod method)
            throws IOException, InterruptedException {
        sleep(LEAD_TIME);
        for (PeerProcess member : peer.members()) {
            progress(flagValue(method) + ": " + member.memberName());
            switch (method) {
                case TAKE_OVER -> member.takeOver();
                case SIGTERM -> member.restartUntimed();
            }
            // Take-overs need no pause between them. The next member's new process has to warm up
            // first, which leaves time to measure the effects of this take-over.
            if (method == RestartMethod.SIGTERM || member.equals(peer.members().getLast())) {
                sleep(pause);
            }
        }
    }
}

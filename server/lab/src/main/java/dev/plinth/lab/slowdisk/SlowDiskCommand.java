package dev.plinth.lab.slowdisk;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.Bytes;
import dev.plinth.client.Delete;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.compare.GoLoad;
import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerFlags;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.slowdisk.MixedLoad.Outcome;
import dev.plinth.lab.slowdisk.SickMember.Role;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.torture.cluster.FreezableDisk;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * {@code bench slow-disk}: compares what clients notice when the disk of one member of three
 * stutters, pauses or hangs. A <em>case</em> is one fault with one role of that member. A
 * <em>peer</em> is one of the compared servers.
 */
public final class SlowDiskCommand extends PeerMeasurement {
    private static final int MEMBERS = 3;
    private static final String PREFIX = "/slow-disk/";

    /** The load runs for this long before the disk first stops. */
    private static final Duration LEAD_TIME = Duration.ofSeconds(1);

    private static final List<Figure<Outcome>> FIGURES =
            List.of(
                    new Figure<>("puts: slow, %", o -> o.puts().slowPercent()),
                    new Figure<>("puts: failed, %", o -> o.puts().failedPercent()),
                    new Figure<>("puts: longest, ms", o -> o.puts().longestMillis()),
                    new Figure<>("gets: slow, %", o -> o.gets().slowPercent()),
                    new Figure<>("gets: failed, %", o -> o.gets().failedPercent()),
                    new Figure<>("events: slow, %", o -> o.events().slowPercent()),
                    new Figure<>("events: failed, %", o -> o.events().failedPercent()),
                    new Figure<>("renewals: slow, %", o -> o.renewals().slowPercent()),
                    new Figure<>("renewals: failed, %", o -> o.renewals().failedPercent()),
                    new Figure<>("leases of 5 s that ended", Outcome::endedLeases),
                    new Figure<>("watches that reconnected", Outcome::reconnectedWatches));

    private enum DiskFault {
        NONE,
        STUTTER,
        PAUSE,
        HANG
    }

    /** The members that one client knows. */
    private enum Endpoints {
        SICK("only that member", 0, 1),
        ALL("all members", 0, MEMBERS),
        OTHERS("the other two members", 1, MEMBERS);

        private final String title;
        private final int from;
        private final int to;

        Endpoints(String title, int from, int to) {
            this.title = title;
            this.from = from;
            this.to = to;
        }

        List<PeerProcess> of(PeerCluster cluster) {
            return cluster.members().subList(from, to);
        }
    }

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final GoLoad goLoad;
    private final List<DiskFault> faults;
    private final List<Role> roles;
    private final Set<Endpoints> clients;
    private final int ratePerClient;
    private final int rounds;
    private final int seconds;
    private final int pauseSeconds;
    private final int warmUpSeconds;

    private SlowDiskCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions = Conditions.of(flags);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.use(PeerCluster.Option.FREEZABLE_DISK);
        faults = flags.choices("fault", DiskFault.values(), PeerMeasurement::flagValue);
        roles = flags.choices("role", Role.values(), PeerMeasurement::flagValue);
        clients =
                EnumSet.copyOf(
                        flags.choices("clients", Endpoints.values(), PeerMeasurement::flagValue));
        ratePerClient = flags.count("rate", /* min= */ clients.size()) / clients.size();
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 2);
        pauseSeconds = flags.count("pause-seconds", /* min= */ 1);
        if (faults.contains(DiskFault.PAUSE) && pauseSeconds >= seconds) {
            throw new CommandFailure("--pause-seconds must be less than --seconds");
        }
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
        goLoad = GoLoad.of(flags, flags.count("val-size", /* min= */ 0));
    }

    public static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                                "slow-disk",
                                "Compares what clients notice when one member's disk stops. Needs root",
                                """
                                One of three members keeps its data in an image, whose writes stop for 0.3 s in each second
                                (stutter), once (pause), or until the round ends (hang). The fault begins after 1 s. The command
                                freezes no other file system, and the image thaws even if you kill the command. It needs root.

                                Three of etcd's Go clients call at the same time: one knows only the sick member, one all
                                members, and one the other two. They share --rate, and make as many linearizable gets and lease
                                renewals as puts. At each of its endpoints, a client watches its puts and keeps a lease of 5 s.

                                Calls are timed from when they were due, and events from when their put was due. They are slow
                                after 50 ms and fail after 2 s; failed ones count as slow too. The tables have the medians and
                                (lowest-highest) of interleaved rounds. With two servers, the defaults take about 25 minutes.
                                """)
                        .flags(Conditions.flags(/* isTlsDefault= */ false))
                        .flags(
                                GoLoad.PROGRAM,
                                Flag.texts(
                                        "fault",
                                        "stutter,pause,hang",
                                        "What the disk does: none, stutter, pause, hang"),
                                Flag.texts(
                                        "role",
                                        "follower,leader",
                                        "Roles of the sick member when the fault begins"),
                                Flag.texts(
                                        "clients",
                                        "sick,all,others",
                                        "Clients to run, by the members that they know"),
                                Flag.count("rate", 150, "Puts per second of all clients together"),
                                Flag.count("val-size", 4096, "Bytes of a value"),
                                Flag.count("rounds", 5, "Measured rounds of each fault and role"),
                                Flag.count("seconds", 20, "Length of a round"),
                                Flag.count("pause-seconds", 10, "Length of the fault pause"),
                                Flag.count(
                                        "warm-up-seconds",
                                        30,
                                        "Load without a fault before the first round"));
        return withMeasurement(command, console, SlowDiskCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        FreezableDisk.requireRoot();
        try (PeerFlags.RunningPeers running = peerFlags.startAll(MEMBERS)) {
            if (warmUpSeconds > 0) {
                for (PeerCluster peer : running.peers()) {
                    progress(peer.name() + " warms up");
                    var _ = measureRound(peer, DiskFault.NONE, Role.FOLLOWER, warmUpSeconds);
                }
            }
            for (DiskFault fault : faults) {
                for (Role role : roles) {
                    measureCase(running.peers(), fault, role);
                }
            }
        }
    }

    /** Measures all rounds of a case, and prints a table for each client. */
    private void measureCase(List<PeerCluster> peers, DiskFault fault, Role role)
            throws IOException, InterruptedException {
        String what = "a " + flagValue(role) + "'s disk " + describe(fault);
        Map<String, List<Map<Endpoints, Outcome>>> results =
                measureInRounds(
                        what, rounds, peers, peer -> measureRound(peer, fault, role, seconds));
        for (Endpoints client : clients) {
            Map<String, List<Outcome>> outcomes = new LinkedHashMap<>();
            results.forEach((peer, all) ->
                    outcomes.put(peer, all.stream().map(round -> round.get(client)).toList()));
            String title =
                    "%s, client of %s, %s of %s puts/s of %s bytes%s, %s rounds"
                            .formatted(
                                    what,
                                    client.title,
                                    ratePerClient,
                                    ratePerClient * clients.size(),
                                    goLoad.valueBytes(),
                                    conditions.titleSuffix(),
                                    rounds);
            var _ = print(title, FIGURES, outcomes);
        }
    }

    private String describe(DiskFault fault) {
        return switch (fault) {
            case NONE -> "works";
            case STUTTER -> "stutters";
            case PAUSE -> "pauses for " + pauseSeconds + " s";
            case HANG -> "hangs";
        };
    }

    private Map<Endpoints, Outcome> measureRound(
            PeerCluster peer, DiskFault fault, Role role, int forSeconds)
            throws IOException, InterruptedException {
        SickMember sick = new SickMember(peer);
        sick.takeRole(role);
        dropEarlierKeys(sick);
        Map<Endpoints, MixedLoad> loads = new EnumMap<>(Endpoints.class);
        try {
            for (Endpoints client : clients) {
                String prefix = PREFIX + flagValue(client) + "/";
                loads.put(
                        client,
                        new MixedLoad(
                                goLoad, peer, client.of(peer), prefix, ratePerClient, forSeconds));
            }
            for (MixedLoad load : loads.values()) {
                load.awaitStart();
            }
            sleep(LEAD_TIME);
            Duration rest = Duration.ofSeconds(forSeconds).minus(LEAD_TIME);
            switch (fault) {
                case NONE -> {}
                case STUTTER -> sick.stutter(rest);
                case PAUSE -> sick.pause(Duration.ofSeconds(pauseSeconds));
                // The last calls must not succeed because the disk comes back before their
                // deadline.
                case HANG -> sick.pause(rest.plus(MixedLoad.DEADLINE));
            }
            Map<Endpoints, Outcome> outcomes = new EnumMap<>(Endpoints.class);
            for (Map.Entry<Endpoints, MixedLoad> load : loads.entrySet()) {
                outcomes.put(load.getKey(), load.getValue().awaitOutcome());
            }
            // Wait for the recovery now, or it would take CPU time from the next peer's round.
            sick.takeRole(role);
            return outcomes;
        } finally {
            loads.values().forEach(MixedLoad::close);
        }
    }

    /** Deletes and compacts the keys of earlier rounds, so that the default quota suffices. */
    private static void dropEarlierKeys(SickMember sick) {
        try (PlinthClient client = sick.cluster().connect(sick.process())) {
            var deletion = client.kv().delete(Delete.prefix(Bytes.of(PREFIX)));
            if (deletion.deleted() > 0) {
                var _ = client.kv().compact(deletion.header().revision(), /* physical= */ true);
            }
        }
    }
}

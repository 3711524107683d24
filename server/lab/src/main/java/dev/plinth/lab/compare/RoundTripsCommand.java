package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.load.SingleCallTimer;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * {@code bench round-trips}: measures how many round trips between members a call takes. It delays
 * the links between the members so much that other costs hardly count. A <em>peer</em> here is one
 * of the server programs that are compared, such as etcd or Plinth.
 */
final class RoundTripsCommand extends PeerMeasurement {
    /**
     * Heartbeats are rare, because they carry the commit index and so could shorten the wait that
     * is measured.
     */
    private static final int HEARTBEAT_MILLIS = 500;

    private static final int ELECTION_MILLIS = 10 * HEARTBEAT_MILLIS;

    /** The time of one call in round trips, and the line of the table that it belongs to. */
    private record Sample(String line, double trips) {}

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final int memberCount;
    private final int callsPerFigure;
    private final boolean measuresReplica;

    private RoundTripsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        Duration roundTrip = Duration.ofNanos(flags.nanos("round-trip"));
        if (roundTrip.toMillis() < 1 || roundTrip.toMillis() > HEARTBEAT_MILLIS) {
            throw new CommandFailure("--round-trip must be between 1ms and 500ms");
        }
        conditions =
                new Conditions(
                        /* isSecure= */ false,
                        /* milliCores= */ 0,
                        /* diskWritesPerSecond= */ 0,
                        roundTrip);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.addUnlessGiven("--heartbeat-interval", HEARTBEAT_MILLIS);
        peerFlags.addUnlessGiven("--election-timeout", ELECTION_MILLIS);
        memberCount = flags.count("members", /* min= */ 2);
        callsPerFigure = flags.count("calls", /* min= */ 1);
        measuresReplica = flags.isOn("replica");
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "round-trips",
                        "Measures how many round trips between members a call takes",
                        """
                        Puts distance between the members of each server's cluster, but not between them and the clients,
                        and times single calls. The distance is so long that processor and disk hardly count, and so all
                        servers are measured at once. "Busy" is beside four readers at the same member and a writer at the
                        leader. An event counts from the start of a put at the leader. Prints medians in round trips,
                        (lowest-highest), and ratios to the first peer.
                        """);
        command.flags(
                Flag.count("members", 3, "Voters of each server's cluster"),
                Flag.duration("round-trip", "80ms", "Time of a round trip between two members"),
                Flag.count("calls", 11, "Calls for each figure; twice as many for the busy ones"),
                Flag.bool(
                        "replica",
                        "Add a replica, and measure it instead of a follower. Only Plinth has replicas"));
        return withMeasurement(command, console, RoundTripsCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<Sample>> samples = new LinkedHashMap<>();
        progress("starting the clusters");
        try (PeerFlags.RunningPeers running = peerFlags.startAll(memberCount);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Map<String, Future<List<Sample>>> measured = new LinkedHashMap<>();
            for (PeerCluster peer : running.peers()) {
                measured.put(peer.name(), threads.submit(() -> measure(peer)));
            }
            for (Map.Entry<String, Future<List<Sample>>> peer : measured.entrySet()) {
                try {
                    samples.put(peer.getKey(), peer.getValue().get());
                } catch (ExecutionException e) {
                    threads.shutdownNow();
                    throw new IOException(peer.getKey() + ": " + e.getCause(), e);
                }
            }
        }
        // Make one figure for each line of the table. A figure returns NaN for the samples of other
        // lines, and the table ignores NaN.
        List<Figure<Sample>> figures =
                samples.values().stream()
                        .flatMap(List::stream)
                        .map(Sample::line)
                        .distinct()
                        .map(line ->
                                new Figure<Sample>(
                                        line,
                                        each -> each.line.equals(line) ? each.trips : Double.NaN))
                        .toList();
        print(
                String.format(
                        Locale.ROOT,
                        "round trips, %d members%s",
                        memberCount,
                        conditions.titleSuffix()),
                figures,
                samples);
    }

    private List<Sample> measure(PeerCluster peer) throws IOException, InterruptedException {
        PeerProcess leaderProcess = peer.leadingMember();
        PeerProcess followerOrReplica = measuresReplica ? peer.addReplica() : peer.follower();
        String location = measuresReplica ? " at a replica" : " at a follower";
        List<Sample> samples = new ArrayList<>();
        try (PlinthClient leader = peer.connect(leaderProcess);
                PlinthClient follower = peer.connect(followerOrReplica)) {
            progress(peer.name() + " warms up");
            SingleCallTimer.warmUp(leader);
            SingleCallTimer.warmUp(follower);
            SingleCallTimer timer =
                    new SingleCallTimer(leader, conditions.roundTrip(), callsPerFigure);
            // Drop the first results, because the members go on compiling after the warm-up.
            var _ = timer.timePuts(follower);
            var _ = timer.timeGets(follower);
            progress(peer.name() + " is measured");
            add(samples, "put" + location, timer.timePuts(follower));
            add(samples, "get" + location, timer.timeGets(follower));
            add(samples, "get" + location + ", busy", timer.timeBusyGets(follower));
            add(samples, "get at the leader, busy", timer.timeBusyGets(leader));
            add(samples, "event" + location, timer.timeEvents(follower));
            add(samples, "put at the leader", timer.timePuts(leader));
        } catch (EtcdException e) {
            throw new IOException("a call failed: " + e.getMessage(), e);
        }
        peer.requireLeader(leaderProcess);
        return samples;
    }

    private static void add(List<Sample> samples, String line, List<Double> times) {
        times.forEach(trips -> samples.add(new Sample(line, trips)));
    }
}

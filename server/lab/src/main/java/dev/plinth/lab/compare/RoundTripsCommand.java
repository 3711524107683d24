package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.load.SingleCalls;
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
 * the links between the members so much that other costs hardly count.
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
    private final int members;
    private final int calls;
    private final boolean isAtReplica;

    private RoundTripsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        Duration roundTrip = Duration.ofNanos(flags.nanos("round-trip"));
        if (roundTrip.toMillis() < 1 || roundTrip.toMillis() > HEARTBEAT_MILLIS) {
            throw new CommandFailure("--round-trip must be between 1ms and 500ms");
        }
        conditions =
                new Conditions(
                        /* isSecure= */ false, /* milliCores= */ 0, /* diskWrites= */ 0, roundTrip);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.addUnlessGiven("--heartbeat-interval", HEARTBEAT_MILLIS);
        peerFlags.addUnlessGiven("--election-timeout", ELECTION_MILLIS);
        members = flags.count("members", /* min= */ 2);
        calls = flags.count("calls", /* min= */ 1);
        isAtReplica = flags.isOn("replica");
    }

    static Command command(Console console) {
        Command command =
                withPeers(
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
        return runs(command, console, RoundTripsCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<Sample>> samples = new LinkedHashMap<>();
        progress("starting the clusters");
        try (PeerFlags.Running running = peerFlags.startAll(members);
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
        // Each line of the table takes only its own samples. It gives NaN for the others, which the
        // table leaves out.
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
                        Locale.ROOT, "round trips, %d members%s", members, conditions.title()),
                figures,
                samples);
    }

    private List<Sample> measure(PeerCluster peer) throws IOException, InterruptedException {
        PeerProcess leading = peer.leadingMember();
        PeerProcess other = isAtReplica ? peer.addReplica() : peer.follower();
        String at = isAtReplica ? " at a replica" : " at a follower";
        List<Sample> samples = new ArrayList<>();
        try (PlinthClient leader = peer.connect(leading);
                PlinthClient follower = peer.connect(other)) {
            progress(peer.name() + " warms up");
            SingleCalls.warmUp(leader);
            SingleCalls.warmUp(follower);
            SingleCalls timed = new SingleCalls(leader, conditions.roundTrip(), calls);
            // Drop the first results, because the members go on compiling after the warm-up.
            var _ = timed.puts(follower);
            var _ = timed.gets(follower);
            progress(peer.name() + " is measured");
            add(samples, "put" + at, timed.puts(follower));
            add(samples, "get" + at, timed.gets(follower));
            add(samples, "get" + at + ", busy", timed.busyGets(follower));
            add(samples, "get at the leader, busy", timed.busyGets(leader));
            add(samples, "event" + at, timed.events(follower));
            add(samples, "put at the leader", timed.puts(leader));
        } catch (EtcdException e) {
            throw new IOException("a call failed: " + e.getMessage(), e);
        }
        peer.requireLeader(leading);
        return samples;
    }

    private static void add(List<Sample> samples, String line, List<Double> times) {
        times.forEach(trips -> samples.add(new Sample(line, trips)));
    }
}

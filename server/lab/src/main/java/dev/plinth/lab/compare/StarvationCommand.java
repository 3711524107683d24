package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.WatchUnderLists.RoundResult;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.Rounds;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench starvation}: measures how late watch events arrive while other clients list all keys
 * over and over. {@link WatchUnderLists} is the load. A <em>peer</em> is one of the servers that
 * are compared.
 */
final class StarvationCommand extends PeerMeasurement {
    private final PeerFlags peerFlags;
    private final int keys;
    private final int valueSize;
    private final int grpcLists;
    private final int httpLists;
    private final int rate;
    private final int rounds;
    private final int seconds;

    private StarvationCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        keys = flags.count("keys", /* min= */ 1);
        valueSize = flags.count("val-size", /* min= */ 0);
        grpcLists = flags.count("lists", /* min= */ 0);
        httpLists = flags.count("http-lists", /* min= */ 0);
        rate = flags.count("rate", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "starvation",
                        "Measures how late watch events arrive while others list all keys",
                        """
                        Measures how late watch events arrive while other clients list all keys over and over,
                        through gRPC on the watcher's connection, and through HTTP with JSON on the same port.
                        Measures the servers in turn, round by round. Prints medians, (lowest-highest), and
                        ratios to the first peer.
                        """);
        command.flags(
                Flag.count("keys", 10_000, "Number of keys in a list"),
                Flag.count("val-size", 1024, "Bytes of a value"),
                Flag.count("lists", 4, "Concurrent lists on the watcher's connection"),
                Flag.count("http-lists", 2, "Concurrent lists through HTTP"),
                Flag.count("rate", 100, "Puts of the watched key per second"),
                Flag.count("rounds", 3, "Measured rounds; one more warms up"),
                Flag.count("seconds", 8, "How long a round takes"));
        return withMeasurement(command, console, StarvationCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<RoundResult>> results;
        try (PeerFlags.RunningPeers running = peerFlags.startAll(/* members= */ 1)) {
            // Store the keys that the lists will return.
            for (PeerCluster peer : running.peers()) {
                ClosedLoop.put(
                        peer.leaderEndpoint(),
                        /* connections= */ 16,
                        Workload.Requests.of(keys, valueSize),
                        /* clients= */ 64,
                        keys);
            }
            results =
                    Rounds.measureAfterWarmUp(
                            rounds, running.peers(), PeerCluster::name, (peer, _) -> measure(peer));
        }
        print(
                String.format(
                        Locale.ROOT,
                        "%,d keys of %d bytes; %d lists by gRPC and %d by HTTP at once; %d puts/s",
                        keys,
                        valueSize,
                        grpcLists,
                        httpLists,
                        rate),
                RoundResult.FIGURES,
                results);
    }

    private RoundResult measure(PeerCluster peer) throws IOException, InterruptedException {
        String endpoint = peer.leaderEndpoint();
        try (WatchUnderLists load = new WatchUnderLists(endpoint, endpoint)) {
            return load.run(grpcLists, httpLists, rate, seconds);
        }
    }
}

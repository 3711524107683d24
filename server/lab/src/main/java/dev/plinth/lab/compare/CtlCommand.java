package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.CtlProgram;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * {@code bench ctl}: measures how long command line clients take for a get, from their start to
 * their exit. A <em>peer</em> here is one of the servers under test, such as etcd or Plinth.
 */
final class CtlCommand extends PeerMeasurement {
    private static final Flag CLIENT =
            Flag.repeated(
                    "client",
                    "A client that takes etcdctl's commands, as NAME=COMMAND. Repeatable; ratios refer to the first");
    private static final List<Figure<Double>> FIGURES =
            List.of(new Figure<>("wall time, ms", Double::doubleValue));
    private static final String KEY = "greeting";
    private static final String VALUE = "hello";

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final Map<String, String> clients;
    private final int rounds;

    private CtlCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions =
                new Conditions(
                        flags.isOn("tls"),
                        /* milliCores= */ 0,
                        /* diskWritesPerSecond= */ 0,
                        Duration.ZERO);
        peerFlags = new PeerFlags(flags, conditions);
        clients = PeerFlags.parseCommands(flags, CLIENT);
        rounds = flags.count("rounds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                new Command("ctl", "Compares how long command line clients take for a get")
                        .describe(
                                """
                                Starts one member of each server, and lets the clients get a key from it in turn. Prints the
                                median time from a client's start to its exit, (lowest-highest), and ratios to the first client.

                                Example:
                                  plinth bench ctl --peer etcd=/usr/bin/etcd --client etcdctl=/usr/bin/etcdctl --client 'plinth=./plinth ctl'\
                                """)
                        .flags(
                                PeerFlags.PEER.required(),
                                CLIENT.required(),
                                PeerFlags.DIR,
                                Flag.bool("tls", "Use mutual TLS"),
                                Flag.count("rounds", 21, "Measured gets of each client"));
        return withMeasurement(command, console, CtlCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        for (String name : peerFlags.names()) {
            progress(name + " starts");
            try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, /* members= */ 1)) {
                String title = "ctl get from " + name + conditions.titleSuffix();
                print(title + ", " + rounds + " rounds", FIGURES, measure(running.onlyPeer()));
            }
        }
    }

    private Map<String, List<Double>> measure(PeerCluster peer)
            throws IOException, InterruptedException {
        for (String client : clients.values()) {
            // This also brings the client's files into the page cache.
            var _ = runAndTimeMillis(client, peer, /* expected= */ "OK", "put", KEY, VALUE);
        }
        return Rounds.measure(
                rounds,
                List.copyOf(clients.entrySet()),
                Map.Entry::getKey,
                (client, _) ->
                        runAndTimeMillis(
                                client.getValue(), peer, /* expected= */ VALUE, "get", KEY));
    }

    /**
     * Runs a client, which must print {@code expected}, and returns how many milliseconds it took.
     */
    private static double runAndTimeMillis(
            String client, PeerCluster peer, String expected, String... request)
            throws IOException, InterruptedException {
        long start = System.nanoTime();
        String output = new CtlProgram(client).run(peer.clientUrls(), peer.certificate(), request);
        double millis = (System.nanoTime() - start) / 1e6;
        if (!output.contains(expected)) {
            throw new IOException(
                    "%s %s did not print \"%s\", but \"%s\""
                            .formatted(client, request[0], expected, output.strip()));
        }
        return millis;
    }
}

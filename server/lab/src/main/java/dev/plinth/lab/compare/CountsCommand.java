package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.EtcdException;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.counts.CountingAgentClient;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench counts}: counts how often a put copies its value, how many objects it allocates and
 * how many context switches it causes, and compares these counts with limits. A <em>peer</em> is
 * one of the servers that are measured.
 */
final class CountsCommand extends PeerMeasurement {
    private static final int MEMBERS = 3;
    private static final String JAVA_OPTIONS = "PLINTH_JAVA_OPTS";

    /** Counting slows a member down, which must not cause an election. */
    private static final int ELECTION_MILLIS = 3000;

    private record Limit(String flag, Figure<PutCounts> figure, double max) {}

    private final Conditions conditions;
    private final PeerFlags peerFlags;
    private final int puts;
    private final boolean printsCallSites;
    private final List<Limit> limits = new ArrayList<>();

    private CountsCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        conditions =
                new Conditions(
                        flags.isOn("tls"),
                        /* milliCores= */ 0,
                        /* diskWritesPerSecond= */ 0,
                        Duration.ZERO);
        peerFlags = new PeerFlags(flags, conditions);
        peerFlags.addUnlessGiven("--election-timeout", ELECTION_MILLIS);
        // Flush after a fixed number of puts and not by time, so that the counts do not depend on
        // speed.
        peerFlags.addUnlessGiven("--backend-batch-limit", PutCounts.PUTS_PER_FLUSH);
        peerFlags.addUnlessGiven("--backend-batch-interval", "1h");
        puts = flags.count("puts", /* min= */ 1);
        printsCallSites = flags.isOn("sites");
        addLimit(flags, "max-copies", PutCounts.COPIES);
        addLimit(flags, "max-objects", PutCounts.OBJECTS);
        addLimit(flags, "max-switches", PutCounts.VOLUNTARY_SWITCHES);
    }

    private void addLimit(ParsedFlags flags, String flag, Figure<PutCounts> figure)
            throws CommandFailure {
        if (flags.isGiven(flag)) {
            String text = flags.text(flag);
            if (!text.matches("\\d+(\\.\\d+)?")) {
                throw new CommandFailure(
                        "--%s takes a number such as 12 or 12.5, not \"%s\"".formatted(flag, text));
            }
            limits.add(new Limit(flag, figure, Double.parseDouble(text)));
        }
    }

    static Command command(Console console) {
        Command command =
                new Command("counts", "Counts the copies, objects and context switches of a put")
                        .describe(
                                """
                                Starts three members of Plinth with a Java agent, and makes puts of 4 KiB at the leader, one at
                                a time and at most 300 per second. Members flush every 30 puts, as they do at that rate. What
                                idle members do in the same time is subtracted.

                                Copies are the bytes of a value that Java code copies in bulk, also in libraries, until the value
                                is in a page. Those of the kernel and of TLS's native code do not count. Objects are all that the
                                JVM allocates with the optimizing compiler off; its escape analysis would remove some. Those that
                                explain slow calls do not count, because their number depends on the machine. A context switch
                                is voluntary if the thread waits; a busy machine adds mostly others.

                                Exits with 1 if a count of the last peer is above its limit.

                                Example:
                                  plinth bench counts --peer 'plinth=./plinth server' --sites\
                                """)
                        .flags(
                                PeerFlags.PEER.required(),
                                PeerFlags.DIR,
                                Flag.bool("tls", "Use mutual TLS for clients and peers"),
                                Flag.count("puts", 600, "Puts for each count"),
                                Flag.bool("sites", "List the methods or threads behind each count"),
                                Flag.text("max-copies", "", "Limit for the copies of all members"),
                                Flag.text("max-objects", "", "Limit for the leader's objects"),
                                Flag.text(
                                        "max-switches",
                                        "",
                                        "Limit for the voluntary context switches of all members"));
        return withMeasurement(command, console, CountsCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException, ToolFailure {
        Map<String, List<PutCounts>> results = new LinkedHashMap<>();
        try (CountingAgentClient counters =
                new CountingAgentClient(System.getenv().getOrDefault(JAVA_OPTIONS, ""))) {
            peerFlags.setEnvironmentVariable(JAVA_OPTIONS, counters.javaOption());
            for (String name : peerFlags.names()) {
                progress(name + " starts");
                try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, MEMBERS)) {
                    progress(name + " is counted");
                    results.put(
                            name, List.of(PutCounts.measure(running.onlyPeer(), counters, puts)));
                } catch (EtcdException e) {
                    throw new IOException(name + ": a put failed: " + e.getMessage(), e);
                }
            }
        }
        print(
                "per put of 4 KiB at the leader, 3 members" + conditions.titleSuffix(),
                PutCounts.FIGURES,
                results);
        if (printsCallSites) {
            results.forEach((name, counts) -> print(counts.getFirst().breakdown(name)));
        }
        // The limits apply to the last peer, which has only one result.
        checkLimits(List.copyOf(results.values()).getLast().getFirst());
    }

    private void checkLimits(PutCounts counts) throws ToolFailure {
        boolean isAbove = false;
        for (Limit limit : limits) {
            double count = limit.figure.extractor().applyAsDouble(counts);
            if (count > limit.max) {
                isAbove = true;
                print(
                        String.format(
                                Locale.ROOT,
                                "above --%s=%s: %s: %.2f",
                                limit.flag,
                                limit.max,
                                limit.figure.name(),
                                count));
            }
        }
        if (isAbove) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }
}

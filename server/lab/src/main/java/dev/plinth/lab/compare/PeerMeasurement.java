package dev.plinth.lab.compare;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.IoAction;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.tables.ComparisonTable;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.lab.tables.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The base class of the commands of {@code plinth bench} that start servers and compare them. Each
 * of these servers is called a <em>peer</em>. A command prints tables to the standard output and
 * progress to the standard error.
 */
public abstract class PeerMeasurement {
    private final Console console;

    protected PeerMeasurement(Console console) {
        this.console = console;
    }

    /** Creates a measurement from the flags of its command. */
    @FunctionalInterface
    public interface Factory {
        PeerMeasurement create(Console console, ParsedFlags flags) throws CommandFailure;
    }

    /**
     * Creates a command with the flags {@code --peer} and {@code --dir}, and adds an example to its
     * help.
     */
    public static Command commandWithPeerFlags(String name, String summary, String help) {
        String peers = " --peer etcd=/usr/bin/etcd --peer 'plinth=./plinth server'";
        return new Command(name, summary)
                .describe(help + "\nExample:\n  plinth bench " + name + peers)
                .flags(PeerFlags.PEER.required(), PeerFlags.DIR);
    }

    /**
     * Makes the command run the measurement that {@code factory} creates. The exit code is 1 after
     * an I/O error, and 2 after wrong usage. The command has none of the flags of the other
     * benchmarks.
     */
    public static Command withMeasurement(Command command, Console console, Factory factory) {
        return command.plinthVersion()
                .ownFlagsOnly()
                .strict()
                .arguments(ArgumentCount.exactly(0))
                .does(
                        IoAction.withErrorReporting(
                                "plinth bench",
                                ToolFailure.ERROR,
                                console,
                                flags -> factory.create(console, flags).run()));
    }

    protected abstract void run()
            throws IOException, InterruptedException, ToolFailure, CommandFailure;

    @FunctionalInterface
    protected interface PeerAction<T> {
        T apply(PeerCluster peer) throws IOException, InterruptedException;
    }

    /**
     * Measures the peers in turn, round by round. Returns the results of all rounds, by the peers'
     * names.
     *
     * @param what names the measurement in progress messages
     */
    protected final <T> Map<String, List<T>> measureInRounds(
            String what, int rounds, List<PeerCluster> peers, PeerAction<T> measure)
            throws IOException, InterruptedException {
        return Rounds.measure(
                rounds,
                peers,
                PeerCluster::name,
                (peer, round) -> {
                    progress(what, round, peer.name());
                    return measure.apply(peer);
                });
    }

    /** Waits while the servers and their load continue. */
    public static void sleep(Duration time) throws InterruptedException {
        Thread.sleep(time);
    }

    /** Returns an enum constant as the command line spells it: in lower case, with hyphens. */
    public static String flagValue(Enum<?> choice) {
        return choice.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** The size of a cluster, for the title of a table. */
    protected static String membersText(int members) {
        return members == 1 ? "1 member" : members + " members";
    }

    /** Prints each peer's results from all rounds as a table, and returns the table. */
    protected final <T> ComparisonTable<T> print(
            String title, List<Figure<T>> figures, Map<String, List<T>> resultsByPeer) {
        ComparisonTable<T> table = new ComparisonTable<>(title, figures, resultsByPeer);
        print(table.text());
        return table;
    }

    protected final void print(String text) {
        console.println(text);
        console.flush();
    }

    protected final void progress(String text) {
        console.error(text);
    }

    /** Says which round of which peer begins. */
    final void progress(String what, Rounds.Round round, String peer) {
        progress(what + ": " + round.text() + ", " + peer);
    }
}

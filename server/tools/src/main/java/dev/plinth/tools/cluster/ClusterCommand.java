package dev.plinth.tools.cluster;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.HelpCommand;
import dev.plinth.cli.IoAction;
import dev.plinth.cli.ManualCommand;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.cli.ToolFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code plinth cluster}: starts, shows and stops a {@link LocalCluster}. It starts the members
 * with the {@code plinth} script, which passes its own path in the variable PLINTH_LAUNCHER.
 */
public final class ClusterCommand {
    private static final int PORT_MAX = 65_535;
    private static final Flag FOLDER =
            Flag.text("folder", "plinth-cluster", "Folder for data, logs and process ids");

    private final Console console;
    private final Map<String, String> environment;

    private ClusterCommand(Console console, Map<String, String> environment) {
        this.console = console;
        this.environment = environment;
    }

    /** Runs the command. The exit code is 0, 1 for an error, or 2 for incorrect usage. */
    public static void main(String[] words) {
        ClusterCommand cluster = new ClusterCommand(Console.ofProcess(), System.getenv());
        System.exit(cluster.run(RawProcessInput.arguments(words)));
    }

    private int run(List<String> words) {
        return new CommandLine(commands(), console, /* repeatsErrors= */ false).execute(words);
    }

    private Command commands() {
        Command root =
                new Command(
                                "cluster",
                                "A cluster of several members on this machine, for development")
                        .plinthVersion();
        // This parent is never run. It puts "plinth" before the command in usage lines, and its
        // subcommands inherit its rules: no abbreviations, and exit code 2 for wrong usage.
        new Command("plinth", "").refuseAbbreviatedCommands().strict().add(root);
        root.add(
                upCommand(),
                new Command("status", "Shows the members")
                        .plinthVersion()
                        .describe(
                                """
                                Shows the members. The exit code is 0 if all run and have the same leader.\
                                """)
                        .flags(FOLDER)
                        .arguments(ArgumentCount.exactly(0))
                        .does(
                                reportingIoErrors(flags ->
                                        printAndRequireHealthy(LocalCluster.open(folder(flags))))),
                new Command("down", "Stops the members and keeps their data")
                        .plinthVersion()
                        .flags(FOLDER)
                        .arguments(ArgumentCount.exactly(0))
                        .does(reportingIoErrors(this::stop)),
                new ManualCommand(root, console).command(),
                new HelpCommand(root, console).command());
        return root;
    }

    private Command upCommand() {
        return new Command("up N", "Starts the members and shows them")
                .plinthVersion()
                .describe(
                        """
                        Starts the members that are not running, waits until all serve, and shows them. The
                        members continue in the background. Stopping them keeps their data.

                        N is the number of members, 1 to 9. Flags for each member can follow at the end, after --.

                        Examples:
                          plinth cluster up 3
                          plinth cluster up 5 --port 23790 -- --snapshot-count=1000\
                        """)
                .flags(
                        FOLDER,
                        Flag.count(
                                "port",
                                2379,
                                "Client port of the first member. The next port is for peers. The ports of"
                                        + " each further member are ten higher"))
                .arguments(ArgumentCount.atLeast(1))
                .does(reportingIoErrors(this::start));
    }

    /** Wraps an action, so that an I/O error is printed and ends the command with exit code 1. */
    private Command.Action reportingIoErrors(IoAction action) {
        return IoAction.withErrorReporting("plinth cluster", ToolFailure.ERROR, console, action);
    }

    private static Path folder(ParsedFlags flags) {
        return Path.of(flags.text(FOLDER.name()));
    }

    private void start(ParsedFlags flags)
            throws IOException, InterruptedException, ToolFailure, CommandFailure {
        List<String> words = flags.arguments();
        if (!words.getFirst().matches("[1-" + LocalCluster.MEMBERS_MAX + "]")) {
            throw new CommandFailure(
                    "the number of members must be 1 to "
                            + LocalCluster.MEMBERS_MAX
                            + ", not "
                            + words.getFirst());
        }
        int count = Integer.parseInt(words.getFirst());
        int port = flags.count("port", 1, PORT_MAX);
        // The highest port is the last member's peer port, which is one above its client port.
        if (port > PORT_MAX - (count - 1) * LocalCluster.PORT_STEP - 1) {
            throw new CommandFailure("--port leaves no room for the members' ports");
        }
        String launcher = environment.get("PLINTH_LAUNCHER");
        if (launcher == null) {
            throw new IOException("start this command with the launcher, plinth");
        }
        LocalCluster cluster = LocalCluster.openOrCreate(folder(flags), count, port);
        cluster.up(launcher, words.subList(1, words.size()));
        printAndRequireHealthy(cluster);
    }

    /** Prints the state of the members. Fails unless all run and agree on the leader. */
    private void printAndRequireHealthy(LocalCluster cluster) throws ToolFailure {
        if (!cluster.printAndCheckStatus(console)) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    private void stop(ParsedFlags flags) throws IOException {
        LocalCluster cluster = LocalCluster.open(folder(flags));
        console.println(
                String.format(
                        Locale.ROOT,
                        "stopped %d of %d members",
                        cluster.down(),
                        cluster.members().size()));
    }
}

package dev.plinth.tools.ctl;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.CompletionCommand;
import dev.plinth.cli.Console;
import dev.plinth.cli.HelpCommand;
import dev.plinth.cli.HelpText;
import dev.plinth.cli.ManualCommand;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.handshake.JdkSettings;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The main class of {@code plinth ctl}, which also runs under the name {@code etcdctl}. It puts all
 * commands together, and runs the one that the command line names.
 */
public final class CtlTool {
    private static final String KEYS = "Key-value commands";
    private static final String CLUSTER = "Cluster maintenance commands";
    private static final String CONCURRENCY = "Concurrency commands";
    private static final String AUTHENTICATION = "Authentication commands";
    private static final String PLINTH_ONLY = "Commands that etcdctl does not have";
    private static final String UTILITY = "Utility commands";
    private static final String FOOTER =
            "Use \"etcdctl options\" for a list of global command-line options (applies to all"
                    + " commands).";

    private CtlTool() {}

    public static void main(String[] words) {
        JdkSettings.apply();
        Console console = Console.ofProcess();
        int code =
                run(
                        console,
                        RawProcessInput.environment(),
                        Path.of(""),
                        new ProcessSignals(),
                        RawProcessInput.arguments(words));
        // Skip the orderly shutdown, which would wait for the threads of connections.
        Runtime.getRuntime().halt(code);
    }

    /**
     * Runs a command line.
     *
     * @param environment the environment variables; those that start with {@code ETCDCTL_} set
     *     flags
     * @param directory base of relative paths
     * @param signals tells a command that the user wants to end it
     */
    public static int run(
            Console console,
            Map<String, String> environment,
            Path directory,
            EndSignals signals,
            List<String> words) {
        CtlContext context = new CtlContext(console, environment, directory, signals);
        return new CommandLine(commands(context), console, /* repeatsErrors= */ false)
                .execute(words);
    }

    private static Command commands(CtlContext context) {
        KeyCommands keys = new KeyCommands(context);
        MaintenanceCommands maintenance = new MaintenanceCommands(context);
        InsightCommands insight = new InsightCommands(context);
        Command root =
                new Command("etcdctl", "A simple command line client for etcd3.")
                        .inheritableFlags(GlobalFlags.ALL)
                        .footer(FOOTER);
        return root.add(
                keys.getCommand().inGroup(KEYS),
                keys.putCommand().inGroup(KEYS),
                keys.delCommand().inGroup(KEYS),
                new TxnCommand(context).command().inGroup(KEYS),
                keys.compactionCommand().inGroup(KEYS),
                new WatchCommand(context).command().inGroup(KEYS),
                new LeaseCommands(context).command().inGroup(KEYS),
                maintenance.alarm().inGroup(CLUSTER),
                maintenance.defrag().inGroup(CLUSTER),
                new EndpointCommands(context).command().inGroup(CLUSTER),
                maintenance.moveLeader().inGroup(CLUSTER),
                new MemberCommands(context).command().inGroup(CLUSTER),
                new SnapshotCommand(context).command().inGroup(CLUSTER),
                maintenance.downgrade().inGroup(CLUSTER),
                maintenance.upgrade().inGroup(CLUSTER),
                new BackupCommand(context).command().inGroup(CLUSTER),
                new AutopilotCommand(context).command().inGroup(CLUSTER),
                new LockCommand(context).command().inGroup(CONCURRENCY),
                new ElectCommand(context).command().inGroup(CONCURRENCY),
                new AuthCommand(context).command().inGroup(AUTHENTICATION),
                new UserCommand(context).command().inGroup(AUTHENTICATION),
                new RoleCommand(context).command().inGroup(AUTHENTICATION),
                new KeyspaceCommand(context).command().inGroup(PLINTH_ONLY),
                insight.du().inGroup(PLINTH_ONLY),
                insight.top().inGroup(PLINTH_ONLY),
                insight.doctor().inGroup(PLINTH_ONLY),
                insight.console().inGroup(PLINTH_ONLY),
                version(context.console()).inGroup(UTILITY),
                new MirrorCommand(context).command().inGroup(UTILITY),
                new LoadCheckCommands(context).command().inGroup(UTILITY),
                new CompletionCommand(root, context.console()).command().inGroup(UTILITY),
                new ManualCommand(root, context.console()).command().inGroup(UTILITY),
                options(context.console()).inGroup(UTILITY),
                new HelpCommand(root, context.console()).command().inGroup(UTILITY));
    }

    private static Command version(Console console) {
        return new Command("version", "Prints the version of etcdctl")
                .does(_ -> {
                    console.println("etcdctl version: " + CompatVersion.V3_7.release());
                    console.println("API version: " + CompatVersion.V3_7.majorMinor());
                });
    }

    private static Command options(Console console) {
        return new Command("options", "Prints the global command-line options")
                .does(_ -> {
                    console.println("The following options can be passed to any command:\n");
                    console.print(HelpText.flags(GlobalFlags.ALL));
                });
    }
}

package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.CompletionCommand;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.HelpCommand;
import dev.plinth.cli.ManualCommand;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.handshake.JdkSettings;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The main class of {@code plinth util}, which also runs under the name {@code etcdutl}. Its
 * commands work on files and backups, without a running member.
 */
public final class UtilTool {
    private static final List<Flag> GLOBAL_FLAGS =
            List.of(
                    Flag.text(
                                    "write-out",
                                    "simple",
                                    "set the output format (fields, json, protobuf, simple, table)")
                            .withShorthand("w"),
                    Flag.goDuration(
                            "timeout",
                            "10s",
                            "time to wait for the lock of the database file; 0 waits forever"),
                    Flag.text(
                            UtilContext.COMPAT_VERSION,
                            CompatVersion.V3_7.majorMinor(),
                            "version of etcdutl to emulate: 3.5, 3.6 or 3.7. Determines how snapshot"
                                    + " restore writes the log, and what snapshot status counts and"
                                    + " prints (not a flag of etcdutl)"));

    private UtilTool() {}

    /** Runs the command and ends the process. */
    public static void main(String[] words) {
        JdkSettings.apply();
        Console console = Console.ofProcess();
        int code =
                run(
                        new LinuxDisk(),
                        new SystemClock(),
                        Path.of(""),
                        console,
                        RawProcessInput.environment(),
                        RawProcessInput.arguments(words));
        Runtime.getRuntime().halt(code);
    }

    /**
     * Runs a command line without environment variables, and returns the exit code.
     *
     * @param clock times the waits for file locks, and dates the log lines
     * @param directory the directory against which relative paths are resolved
     */
    public static int run(
            Disk disk, Clock clock, Path directory, Console console, List<String> words) {
        return run(disk, clock, directory, console, /* environment= */ Map.of(), words);
    }

    private static int run(
            Disk disk,
            Clock clock,
            Path directory,
            Console console,
            Map<String, String> environment,
            List<String> words) {
        UtilContext context = new UtilContext(disk, clock, directory, console);
        Command root = commands(context, environment);
        RestoreMarker.placeIfRestore(context, root, words);
        return new CommandLine(root, console, /* repeatsErrors= */ true)
                .execute(CertsCommand.withFlagsAsArguments(words));
    }

    private static Command commands(UtilContext context, Map<String, String> environment) {
        DatabaseCommands database = new DatabaseCommands(context);
        Command root =
                new Command("etcdutl", "An administrative command line tool for etcd3.")
                        .inheritableFlags(GLOBAL_FLAGS);
        return root.add(
                new BackupCommands(context, environment).command(),
                new CertsCommand(context, environment).command(),
                new CompletionCommand(root, context.console()).command(),
                new DecodeCommand(context).command(),
                database.defrag(),
                database.hashKv(),
                new HelpCommand(root, context.console()).command(),
                new ManualCommand(root, context.console()).command(),
                new MigrateCommand(context).command(),
                new RecoverCommand(context, environment).command(),
                new Command("snapshot <subcommand>", "Manages etcd node snapshots")
                        .add(
                                new SnapshotRestore(context).command(),
                                new SnapshotSummary(context).command()),
                new VerifyCommand(context).command(),
                version(context.console()));
    }

    private static Command version(Console console) {
        return new Command("version", "Prints the version of etcdutl")
                .does(_ -> {
                    console.println("etcdutl version: " + CompatVersion.V3_7.release());
                    console.println("API version: " + CompatVersion.V3_7.majorMinor());
                });
    }
}

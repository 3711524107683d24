package dev.plinth.lab.bench;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.CompletionCommand;
import dev.plinth.cli.Console;
import dev.plinth.cli.HelpCommand;
import dev.plinth.cli.ManualCommand;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.lab.compare.PeerCommands;
import dev.plinth.lab.keyspaces.KeyspacesCommand;
import dev.plinth.lab.restarts.RestartsCommand;
import dev.plinth.lab.slowdisk.SlowDiskCommand;
import dev.plinth.server.handshake.JdkSettings;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.nio.file.Path;
import java.util.List;

/**
 * The main class of {@code plinth bench}, which also runs under the name of etcd's tool, {@code
 * benchmark}. It lists the commands and runs the chosen one.
 */
public final class BenchTool {
    private BenchTool() {}

    /** Runs the command and ends the process. */
    public static void main(String[] words) {
        JdkSettings.apply();
        BenchContext context =
                new BenchContext(
                        Console.ofProcess(),
                        new SystemClock(),
                        System.getenv(),
                        Path.of(""),
                        Runtime.getRuntime().availableProcessors());
        // An orderly shutdown would wait for the threads of connections.
        Runtime.getRuntime().halt(run(context, RawProcessInput.arguments(words)));
    }

    static int run(BenchContext context, List<String> words) {
        boolean repeatsErrors = false; // Print an error only before the usage, not again after it.
        return new CommandLine(commands(context), context.console(), repeatsErrors).execute(words);
    }

    private static Command commands(BenchContext context) {
        Console console = context.console();
        WatchCommands watches = new WatchCommands(context);
        TxnCommands txn = new TxnCommands(context);
        Command root =
                new Command(
                                "benchmark",
                                "A low-level benchmark tool for servers that speak etcd's protocol.")
                        .inheritableFlags(BenchFlags.ALL);
        root.add(
                new PutCommand(context).command(),
                new RangeCommand(context).command(),
                txn.putCommand(),
                txn.mixedCommand(),
                new LeaseCommand(context).command(),
                new StmCommand(context).command(),
                watches.watchCommand(),
                watches.latencyCommand(),
                watches.watchGetCommand(),
                new StoreCommand(context, new LinuxDisk()).command());
        return root.add(PeerCommands.of(console))
                .add(KeyspacesCommand.command(console))
                .add(RestartsCommand.command(console))
                .add(SlowDiskCommand.command(console))
                .add(
                        new CompletionCommand(root, console).command(),
                        new ManualCommand(root, console).command(),
                        new HelpCommand(root, console).command());
    }
}

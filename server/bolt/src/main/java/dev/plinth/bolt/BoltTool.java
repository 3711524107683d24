package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The main class of {@code plinth bolt}, which also runs under the name {@code bbolt}. Its commands
 * inspect and repair database files in bbolt's format.
 */
public final class BoltTool {
    private static final int OUTPUT_BUFFER_BYTES = 1 << 16;

    private BoltTool() {}

    /** Runs the command and ends the process with exit code 0, or 1 after an error. */
    public static void main(String[] words) {
        PrintStream out =
                new PrintStream(
                        new BufferedOutputStream(
                                new FileOutputStream(FileDescriptor.out), OUTPUT_BUFFER_BYTES),
                        /* autoFlush= */ false,
                        StandardCharsets.UTF_8);
        PrintStream err =
                new PrintStream(
                        new FileOutputStream(FileDescriptor.err),
                        /* autoFlush= */ true,
                        StandardCharsets.UTF_8);
        BoltContext context =
                new BoltContext(
                        new LinuxDisk(),
                        Path.of(""),
                        Path.of(System.getProperty("java.io.tmpdir")),
                        out,
                        err,
                        new SystemClock(),
                        RandomGenerator.getDefault());
        System.exit(run(context, RawProcessInput.arguments(words)));
    }

    /** Runs the command that the words name, and returns its exit code. */
    public static int run(BoltContext context, List<String> words) {
        Console console = Console.of(InputStream.nullInputStream(), context.out(), context.err());
        boolean repeatsErrors = false; // Print an error only before the usage, not again after it.
        return new CommandLine(commands(context), console, repeatsErrors).execute(words);
    }

    private static Command commands(BoltContext context) {
        return new Command("bbolt", "A simple command line tool for inspecting bbolt databases")
                .version("bbolt version dev")
                .refuseAbbreviatedCommands()
                .add(
                        new BoltBenchCommand(context).command(),
                        new BucketsCommand(context).command(),
                        new BoltCheckCommand(context).command(),
                        new CompactCommand(context).command(),
                        new DumpCommand(context).command(),
                        new GetCommand(context).command(),
                        new BoltHelpCommand(context).command(),
                        new InfoCommand(context).command(),
                        new InspectCommand(context).command(),
                        new KeysCommand(context).command(),
                        new MapCommand(context).command(),
                        new PageCommand(context).command(),
                        new PageItemCommand(context).command(),
                        new PagesCommand(context).command(),
                        new StatsCommand(context).command(),
                        surgery(context),
                        new VersionCommand(context).command());
    }

    private static Command surgery(BoltContext context) {
        Command freelist =
                new Command("freelist <subcommand>", "freelist related surgery commands")
                        .add(
                                new FreelistAbandonCommand(context).command(),
                                new FreelistRebuildCommand(context).command());
        Command meta =
                new Command("meta <subcommand>", "meta page related surgery commands")
                        .add(
                                new MetaUpdateCommand(context).command(),
                                new MetaValidateCommand(context).command());
        return new Command("surgery <subcommand>", "surgery related commands")
                .add(
                        new ClearPageCommand(context).command(),
                        new ClearPageElementsCommand(context).command(),
                        new CopyPageCommand(context).command(),
                        freelist,
                        meta,
                        new RevertMetaPageCommand(context).command());
    }
}

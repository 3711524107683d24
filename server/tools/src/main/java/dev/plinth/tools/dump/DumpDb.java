package dev.plinth.tools.dump;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.RawProcessInput;
import java.io.InputStream;
import java.util.List;

/**
 * {@code plinth dump-db}: prints a database as text, in the format of {@code etcd-dump-db}. It
 * changes nothing.
 */
public final class DumpDb {
    private DumpDb() {}

    /** Runs the command and ends the process with exit code 0, or 1 after an error. */
    public static void main(String[] words) {
        System.exit(run(DumpContext.ofProcess(), RawProcessInput.arguments(words)));
    }

    public static int run(DumpContext context, List<String> words) {
        Command root =
                new Command(
                                "dump-db",
                                "Prints the contents of a database file, given by its path or its"
                                        + " data directory.")
                        .refuseAbbreviatedCommands()
                        .add(
                                new HashCommand(context).command(),
                                new IterateBucketCommand(context).command(),
                                new ListBucketCommand(context).command(),
                                new ScanKeysCommand(context).command());
        Console console = Console.of(InputStream.nullInputStream(), context.out(), context.err());
        return new CommandLine(root, console, /* repeatsErrors= */ false).execute(words);
    }
}

package dev.plinth.nativebench;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.HelpCommand;
import dev.plinth.cli.ManualCommand;
import dev.plinth.cli.RawProcessInput;
import java.util.List;

/** {@code plinth disk}: checks and measures this machine's storage for a member's log. */
public final class DiskMain {
    private DiskMain() {}

    public static void main(String[] words) {
        System.exit(run(Console.ofProcess(), RawProcessInput.arguments(words)));
    }

    static int run(Console console, List<String> words) {
        return new CommandLine(commands(console), console, /* repeatsErrors= */ false)
                .execute(words);
    }

    private static Command commands(Console console) {
        Command root =
                new Command("disk", "Checks and measures the storage for a member of a cluster")
                        .describe(
                                """
                                Checks and measures the storage for a member of a cluster.

                                Examples:
                                  plinth disk check /var/lib/plinth
                                  plinth disk bench /var/lib/plinth --html report.html
                                  plinth disk calls\
                                """);
        // This parent is never run. It puts "plinth" before the command's name in usage texts, and
        // passes on its settings: no abbreviated subcommands, and exit code 2 for wrong usage.
        new Command("plinth", "").refuseAbbreviatedCommands().strict().add(root);
        root.add(
                DiskCheckCommand.command(console),
                DiskBenchCommand.command(console),
                CallsCommand.command(console),
                new ManualCommand(root, console).command(),
                new HelpCommand(root, console).command());
        return root;
    }
}

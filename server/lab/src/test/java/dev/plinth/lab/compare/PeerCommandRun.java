package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.lab.restarts.RestartsCommand;
import dev.plinth.lab.slowdisk.SlowDiskCommand;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A run of one of {@link PeerCommands}, of {@link RestartsCommand} or {@link SlowDiskCommand}, in
 * this process.
 *
 * @param exitCode what the process would return
 * @param out the standard output
 * @param err the standard error
 */
record PeerCommandRun(int exitCode, String out, String err) {
    static PeerCommandRun of(List<String> words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), out, err);
        Command root =
                new Command("bench", "Measures servers")
                        .add(PeerCommands.of(console))
                        .add(RestartsCommand.command(console))
                        .add(SlowDiskCommand.command(console));
        int exitCode = new CommandLine(root, console, false).execute(words);
        return new PeerCommandRun(
                exitCode,
                out.toString(StandardCharsets.UTF_8),
                err.toString(StandardCharsets.UTF_8));
    }
}

package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import java.util.ArrayList;
import java.util.List;

/**
 * {@code plinth bolt help}: prints a command's help, by running that command with {@code --help}.
 */
final class BoltHelpCommand extends BoltCommand {
    BoltHelpCommand(BoltContext context) {
        super(
                context,
                new Command("help [command]", "Help about any command")
                        .describe("Help provides help for any command in the application."));
    }

    @Override
    void execute() throws CommandFailure {
        List<String> words = new ArrayList<>(arguments());
        words.add("--help");
        int code = BoltTool.run(context(), words);
        if (code != 0) {
            throw new CommandFailure("unknown help topic: " + String.join(" ", arguments()));
        }
    }
}

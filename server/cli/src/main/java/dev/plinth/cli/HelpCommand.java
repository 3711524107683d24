package dev.plinth.cli;

import java.util.ArrayList;
import java.util.List;

/** The command {@code help}: prints the help text of any command. */
public final class HelpCommand {
    private final Command root;
    private final Console console;

    /** Creates the help for {@code root} and all commands below it. */
    public HelpCommand(Command root, Console console) {
        this.root = root;
        this.console = console;
    }

    /** Returns the command {@code help}, for the caller to add to its tool. */
    public Command command() {
        return new Command("help [command]", "Help about any command")
                .describe(
                        """
                        Help provides help for any command in the application.
                        Simply type %s help [path to command] for full details.\
                        """
                                .formatted(root.path()))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws CommandFailure {
        List<String> words = new ArrayList<>(flags.arguments());
        // consumeCommand removes the command names from the list, and leaves any unknown words.
        Command command = CommandLine.consumeCommand(root, words);
        boolean isUnknown = !words.isEmpty() && command == root;
        if (isUnknown && root.isStrict()) {
            throw new CommandFailure("unknown command " + GoText.quote(words.getFirst()));
        }
        if (isUnknown) {
            console.println("Unknown help topic [" + String.join(" ", words) + "]");
        }
        console.print(HelpText.help(command));
    }
}

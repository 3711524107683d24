package dev.plinth.cli;

import dev.plinth.text.FileErrors;
import dev.plinth.text.Secrets;
import java.nio.file.InvalidPathException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Finds and runs the command that the arguments name. Errors go to the error stream as one line
 * after {@code Error:}. If the arguments are wrong, the usage of the command follows.
 */
public final class CommandLine {
    /** What a shell reports for a program that SIGPIPE has ended, as it ends etcd's tools. */
    private static final int READER_GONE = 141;

    private static final int SUGGESTION_DISTANCE_MAX = 2;

    /** Neither the name of a command nor a flag with a value. */
    private static final Set<String> IGNORED_BEFORE_COMMANDS = Set.of("-", "-h", "--help");

    private final Command root;
    private final Console console;
    private final boolean repeatsErrors;

    /**
     * Creates a tool.
     *
     * @param repeatsErrors whether to print errors in the arguments again after the usage
     */
    public CommandLine(Command root, Console console, boolean repeatsErrors) {
        this.root = root;
        this.console = console;
        this.repeatsErrors = repeatsErrors;
    }

    /** Runs a command line. Returns the exit code. */
    public int execute(List<String> words) {
        try {
            return dispatch(words);
        } catch (Console.WriteFailure e) {
            if (e.isReaderGone()) {
                return READER_GONE;
            }
            try {
                console.error("Error: " + e.getMessage());
            } catch (Console.WriteFailure _) {
                // Only the exit code is left to report it.
            }
            return ToolFailure.ERROR;
        }
    }

    private int dispatch(List<String> words) {
        List<String> rest = new ArrayList<>(words);
        Command command = find(root, rest);
        try {
            if (command == root && hasUnknownCommand(rest)) {
                return unknownCommand(firstWord(rest));
            }
            ParsedFlags flags;
            try {
                flags = ParsedFlags.parse(command, rest);
            } catch (ToolFailure e) {
                return refused(command, new CommandFailure(e.text()));
            }
            run(command, flags);
            return 0;
        } catch (ToolFailure e) {
            return failed(e);
        } catch (CommandFailure e) {
            return refused(command, e);
        } catch (InvalidPathException e) {
            return failed(ToolFailure.error(FileErrors.notUtf8(e.getInput())));
        } finally {
            console.flush();
        }
    }

    private void run(Command command, ParsedFlags flags) throws ToolFailure, CommandFailure {
        Command.Action action = command.action();
        if (flags.isHelpAsked()) {
            console.print(HelpText.help(command));
        } else if (!command.version().isEmpty() && flags.isOn("version")) {
            console.println(command.version());
        } else if (action == null && command.isStrict()) {
            throw new CommandFailure("a command is missing");
        } else if (action == null) {
            console.print(HelpText.help(command));
        } else {
            command.argumentCount().require(flags.arguments().size());
            requireFlags(flags);
            action.run(flags);
        }
    }

    private int failed(ToolFailure failure) {
        console.flush();
        if (!failure.isSilent()) {
            console.error("Error: " + Secrets.inText(failure.text()));
        }
        return failure.code();
    }

    /** Prints an error with the command's usage, and returns the exit code. */
    private int refused(Command command, CommandFailure failure) {
        console.flush();
        String error = "Error: " + Secrets.inText(String.valueOf(failure.getMessage()));
        console.error(error);
        failure.details().forEach(console::error);
        console.error(HelpText.usage(command));
        if (repeatsErrors) {
            console.error(error);
        }
        return wrongUsage(command);
    }

    private static int wrongUsage(Command command) {
        return command.isStrict() ? ToolFailure.WRONG_USAGE : ToolFailure.ERROR;
    }

    private static void requireFlags(ParsedFlags flags) throws CommandFailure {
        List<String> missing =
                flags.command().ownFlags().stream()
                        .filter(flag -> flag.isRequired() && !flags.isGiven(flag.name()))
                        .map(Flag::name)
                        .sorted()
                        .toList();
        if (!missing.isEmpty()) {
            throw new CommandFailure(
                    "required flag(s) \"" + String.join("\", \"", missing) + "\" not set");
        }
    }

    // ---------------------------------------------------------------- which command

    /** Finds the command that the arguments name, and removes its names from them. */
    public static Command find(Command from, List<String> words) {
        int at = subcommandIndex(from, words, true);
        if (at < 0) {
            at = subcommandIndex(from, words, false);
        }
        if (at < 0) {
            return from;
        }
        Command sub = from.subcommand(words.remove(at));
        return sub == null ? from : find(sub, words);
    }

    private static int subcommandIndex(
            Command command, List<String> words, boolean unknownFlagsHaveValues) {
        int at = firstWordIndex(command, words, unknownFlagsHaveValues);
        return at >= 0 && command.subcommand(words.get(at)) != null ? at : -1;
    }

    /**
     * Index of the first argument that is neither a flag nor the value of a flag; -1 if there is
     * none.
     *
     * @param unknownFlagsHaveValues what to assume about flags of a subcommand that follows. Like
     *     etcdctl, first try it with values, as in {@code --limit 3 get}. A switch such as {@code
     *     --prefix get} has none, and etcdctl does not find the command then.
     */
    private static int firstWordIndex(
            Command command, List<String> words, boolean unknownFlagsHaveValues) {
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            if (word.equals("--")) {
                return -1;
            }
            if (word.isEmpty() || IGNORED_BEFORE_COMMANDS.contains(word)) {
                continue;
            }
            if (!word.startsWith("-")) {
                return i;
            }
            boolean isLong = word.startsWith("--");
            if (word.indexOf('=') >= 0 || (!isLong && word.length() > 2)) {
                // The value, if any, is in the same argument: --rev=3, -wjson.
                continue;
            }
            Flag flag =
                    isLong ? command.flag(word.substring(2)) : command.flagOfLetter(word.charAt(1));
            if (flag == null ? unknownFlagsHaveValues : flag.type() != FlagType.BOOL) {
                i++;
            }
        }
        return -1;
    }

    private boolean hasUnknownCommand(List<String> words) {
        return firstWordIndex(root, words, true) >= 0;
    }

    private String firstWord(List<String> words) {
        return words.get(firstWordIndex(root, words, true));
    }

    private int unknownCommand(String word) {
        StringBuilder message =
                new StringBuilder("unknown command ")
                        .append(GoText.quote(word))
                        .append(" for ")
                        .append(GoText.quote(root.path()));
        List<String> similar = similar(word);
        if (!similar.isEmpty()) {
            message.append("\n\nDid you mean this?\n");
            similar.forEach(name -> message.append('\t').append(name).append('\n'));
        }
        console.error("Error: " + message);
        console.error("Run '" + root.path() + " --help' for usage.");
        if (repeatsErrors) {
            console.error("Error: " + message);
        }
        return wrongUsage(root);
    }

    private List<String> similar(String word) {
        String typed = word.toLowerCase(Locale.ROOT);
        List<String> similar = new ArrayList<>();
        for (Command each : root.subcommands()) {
            String name = each.name().toLowerCase(Locale.ROOT);
            // A command that etcd's tool lacks is suggested only if it starts with the typed word
            // of three or more letters. Short names such as du are similar to almost any word.
            if (each.needsFullName()
                    ? typed.length() > 2 && name.startsWith(typed)
                    : name.startsWith(typed)
                            || EditDistance.between(name, typed) <= SUGGESTION_DISTANCE_MAX) {
                similar.add(each.name());
            }
        }
        return similar;
    }
}

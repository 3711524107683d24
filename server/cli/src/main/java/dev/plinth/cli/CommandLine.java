package dev.plinth.cli;

import dev.plinth.text.EditDistance;
import dev.plinth.text.FileErrors;
import dev.plinth.text.Secrets;
import java.nio.file.InvalidPathException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Finds and runs the command that the arguments name. Errors go to the error stream as one line
 * after {@code Error:}. If the arguments are wrong, the usage of the command follows. A {@linkplain
 * Command#strict strict} command then exits with 2 instead of 1, and also treats a missing
 * subcommand as wrong.
 */
public final class CommandLine {
    /**
     * The exit code if nobody reads the output any more. etcd's tools then die of SIGPIPE, which a
     * shell reports as 141.
     */
    private static final int EXIT_BROKEN_PIPE = 141;

    private static final int SUGGESTION_DISTANCE_MAX = 2;

    /**
     * The words that the search for a command's name skips. They are not names, and no value
     * follows them.
     */
    private static final Set<String> IGNORED_BEFORE_COMMANDS = Set.of("-", "-h", "--help");

    private final Command root;
    private final Console console;
    private final boolean repeatsErrors;

    /**
     * Creates the command line of a tool whose top command is {@code root}.
     *
     * @param repeatsErrors whether to print an error in the arguments a second time, after the
     *     usage, as some of etcd's tools do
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
                return EXIT_BROKEN_PIPE;
            }
            try {
                console.error("Error: " + e.getMessage());
            } catch (Console.WriteFailure _) {
                // The error stream fails too, so only the exit code reports the failure.
            }
            return ToolFailure.ERROR;
        }
    }

    private int dispatch(List<String> words) {
        List<String> rest = new ArrayList<>(words);
        Command command = consumeCommand(root, rest);
        try {
            if (command == root && hasUnknownCommand(rest)) {
                return reportUnknownCommand(firstPositional(rest));
            }
            ParsedFlags flags;
            try {
                flags = ParsedFlags.parse(command, rest);
            } catch (ToolFailure e) {
                return reportWrongUsage(command, new CommandFailure(e.text()));
            }
            run(command, flags);
            return 0;
        } catch (ToolFailure e) {
            return reportFailure(e);
        } catch (CommandFailure e) {
            return reportWrongUsage(command, e);
        } catch (InvalidPathException e) {
            return reportFailure(ToolFailure.error(FileErrors.explainNotUtf8(e.getInput())));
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

    private int reportFailure(ToolFailure failure) {
        console.flush();
        if (!failure.isSilent()) {
            console.error("Error: " + Secrets.hideInText(failure.text()));
        }
        return failure.code();
    }

    /** Prints an error with the command's usage, and returns the exit code. */
    private int reportWrongUsage(Command command, CommandFailure failure) {
        console.flush();
        String error = "Error: " + Secrets.hideInText(String.valueOf(failure.getMessage()));
        console.error(error);
        failure.details().forEach(console::error);
        console.error(HelpText.usage(command));
        if (repeatsErrors) {
            console.error(error);
        }
        return wrongUsageExitCode(command);
    }

    private static int wrongUsageExitCode(Command command) {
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

    /**
     * Returns the command below {@code from} that {@code words} name, or {@code from} if they name
     * none. Removes the names of the commands that it finds from {@code words}.
     */
    public static Command consumeCommand(Command from, List<String> words) {
        int at = subcommandIndex(from, words, /* unknownFlagsHaveValues= */ true);
        if (at < 0) {
            at = subcommandIndex(from, words, /* unknownFlagsHaveValues= */ false);
        }
        if (at < 0) {
            return from;
        }
        Command sub = from.subcommand(words.remove(at));
        // Never null, because subcommandIndex has found this subcommand.
        return sub == null ? from : consumeCommand(sub, words);
    }

    private static int subcommandIndex(
            Command command, List<String> words, boolean unknownFlagsHaveValues) {
        int at = firstPositionalIndex(command, words, unknownFlagsHaveValues);
        return at >= 0 && command.subcommand(words.get(at)) != null ? at : -1;
    }

    /**
     * Index of the first argument that is neither a flag nor the value of a flag; -1 if there is
     * none.
     *
     * @param unknownFlagsHaveValues whether to assume that a value follows a flag that {@code
     *     command} does not know. Such a flag may belong to a subcommand that is named later. With
     *     true, this finds {@code get} in {@code --limit 3 get}; etcdctl only tries that. With
     *     false, it finds {@code get} in {@code --prefix get}.
     */
    private static int firstPositionalIndex(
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
                    isLong
                            ? command.flag(word.substring(2))
                            : command.flagByShorthand(word.charAt(1));
            if (flag == null ? unknownFlagsHaveValues : flag.type() != FlagType.BOOL) {
                i++;
            }
        }
        return -1;
    }

    /**
     * Whether a word other than flags and their values is left after {@link #consumeCommand} has
     * found no command.
     */
    private boolean hasUnknownCommand(List<String> words) {
        return firstPositionalIndex(root, words, /* unknownFlagsHaveValues= */ true) >= 0;
    }

    private String firstPositional(List<String> words) {
        return words.get(firstPositionalIndex(root, words, /* unknownFlagsHaveValues= */ true));
    }

    private int reportUnknownCommand(String word) {
        StringBuilder message =
                new StringBuilder("unknown command ")
                        .append(GoText.quote(word))
                        .append(" for ")
                        .append(GoText.quote(root.path()));
        List<String> similar = similarCommandNames(word);
        if (!similar.isEmpty()) {
            message.append("\n\nDid you mean this?\n");
            similar.forEach(name -> message.append('\t').append(name).append('\n'));
        }
        console.error("Error: " + message);
        console.error("Run '" + root.path() + " --help' for usage.");
        if (repeatsErrors) {
            console.error("Error: " + message);
        }
        return wrongUsageExitCode(root);
    }

    private List<String> similarCommandNames(String word) {
        String typed = word.toLowerCase(Locale.ROOT);
        List<String> similar = new ArrayList<>();
        for (Command each : root.visibleSubcommands()) {
            String name = each.name().toLowerCase(Locale.ROOT);
            // needsFullName marks the commands that etcd's tool lacks. Their short names, such as
            // "du", are similar to almost any word. So they are suggested only for a typed prefix
            // of at least three letters.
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

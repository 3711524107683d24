package dev.plinth.cli;

import dev.plinth.text.GoDuration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The flags and arguments from a command line. They may be in any order; {@code --} ends the flags.
 * Use this from one thread.
 */
public final class ParsedFlags {
    private final Command command;
    private final Map<String, List<String>> givenValues = new HashMap<>();
    private final Map<String, String> fallbacks = new HashMap<>();
    private final List<String> arguments = new ArrayList<>();
    private int argumentsBeforeSeparator = -1;
    private boolean isHelpAsked;

    private ParsedFlags(Command command) {
        this.command = command;
    }

    /**
     * Parses a command line.
     *
     * @throws ToolFailure with code 1 if a flag is unknown, or its value is missing or invalid
     */
    public static ParsedFlags parse(Command command, List<String> words) throws ToolFailure {
        ParsedFlags parsed = new ParsedFlags(command);
        int at = 0;
        while (at < words.size()) {
            String word = words.get(at++);
            if (word.equals("--")) {
                parsed.argumentsBeforeSeparator = parsed.arguments.size();
                parsed.arguments.addAll(words.subList(at, words.size()));
                break;
            }
            if (word.startsWith("--")) {
                at = parsed.parseLongFlag(word, words, at);
            } else if (word.length() > 1 && word.charAt(0) == '-') {
                at = parsed.parseShorthands(word, words, at);
            } else {
                parsed.arguments.add(word);
            }
        }
        return parsed;
    }

    /**
     * Parses {@code --name=value}, {@code --name value} or {@code --name}.
     *
     * @param next index of the following word
     * @return index of the first word that is not part of this flag
     */
    private int parseLongFlag(String word, List<String> words, int next) throws ToolFailure {
        int equals = word.indexOf('=');
        String name = equals < 0 ? word.substring(2) : word.substring(2, equals);
        if (name.isEmpty() || name.startsWith("-")) {
            throw ToolFailure.error("bad flag syntax: " + word);
        }
        Flag flag = command.flag(name);
        if (flag == null) {
            if (name.equals("help")) {
                isHelpAsked = true;
                return next;
            }
            throw ToolFailure.error("unknown flag: --" + name);
        }
        if (equals >= 0) {
            set(flag, word.substring(equals + 1));
            return next;
        }
        if (flag.type() == FlagType.BOOL) {
            set(flag, "true");
            return next;
        }
        if (next == words.size()) {
            throw ToolFailure.error("flag needs an argument: --" + name);
        }
        set(flag, words.get(next));
        return next + 1;
    }

    /**
     * Parses {@code -w=json}, {@code -w json}, {@code -wjson}, or several flags that are on or off,
     * such as {@code -li}. Parameters and result are those of {@link #parseLongFlag}.
     */
    private int parseShorthands(String word, List<String> words, int next) throws ToolFailure {
        for (int i = 1; i < word.length(); i++) {
            char letter = word.charAt(i);
            Flag flag = command.flagByShorthand(letter);
            if (flag == null) {
                if (letter == 'h') {
                    isHelpAsked = true;
                    continue;
                }
                throw ToolFailure.error(
                        "unknown shorthand flag: '" + letter + "' in -" + word.substring(i));
            }
            boolean isLast = i + 1 == word.length();
            if (!isLast && word.charAt(i + 1) == '=') {
                set(flag, word.substring(i + 2));
                return next;
            }
            if (flag.type() == FlagType.BOOL) {
                set(flag, "true");
            } else if (!isLast) {
                set(flag, word.substring(i + 1));
                return next;
            } else if (next == words.size()) {
                throw ToolFailure.error("flag needs an argument: '" + letter + "' in " + word);
            } else {
                set(flag, words.get(next));
                return next + 1;
            }
        }
        return next;
    }

    private void set(Flag flag, String value) throws ToolFailure {
        String refusal = flag.type().validationError(value);
        if (!refusal.isEmpty()) {
            throw ToolFailure.error(invalidValueMessage(flag, value, refusal));
        }
        givenValues.computeIfAbsent(flag.name(), _ -> new ArrayList<>()).add(value);
    }

    private static String invalidValueMessage(Flag flag, String value, String reason) {
        return "invalid argument %s for \"%s\" flag: %s"
                .formatted(GoText.quote(value), flag.displayName(), reason);
    }

    /**
     * Sets the value that a flag has if it is not on the command line. An invalid value is ignored.
     */
    public void setFallback(Flag flag, String value) {
        if (flag.type().validationError(value).isEmpty()) {
            fallbacks.put(flag.name(), value);
        }
    }

    public Command command() {
        return command;
    }

    /** Whether the command line has {@code --help} or {@code -h}. */
    public boolean isHelpAsked() {
        return isHelpAsked;
    }

    /** Whether the flag is on the command line. */
    public boolean isGiven(String name) {
        return givenValues.containsKey(name);
    }

    /** Whether the flag has a value from the command line or from {@link #setFallback}. */
    public boolean isSet(String name) {
        return lastValue(name) != null;
    }

    /** Returns the flag's last value on the command line, or else its fallback, or else null. */
    private @Nullable String lastValue(String name) {
        List<String> values = givenValues.get(name);
        return values == null ? fallbacks.get(name) : values.getLast();
    }

    /** The value of a flag, or its default. */
    public String text(String name) {
        String value = lastValue(name);
        return value != null ? value : flag(name).defaultValue();
    }

    private Flag flag(String name) {
        Flag flag = command.flag(name);
        if (flag == null) {
            throw new IllegalArgumentException(name);
        }
        return flag;
    }

    /** The value of a flag for a file or folder; null if there is none. */
    public @Nullable Path path(String name) {
        String value = text(name);
        return value.isEmpty() ? null : Path.of(value);
    }

    public boolean isOn(String name) {
        return FlagType.parseBool(text(name));
    }

    public long number(String name) {
        try {
            return flag(name).type() == FlagType.UINT64
                    ? GoNumbers.parseUint(text(name))
                    : GoNumbers.parseInt(text(name));
        } catch (CommandFailure e) {
            throw new IllegalStateException("checked when it was taken in", e);
        }
    }

    /**
     * The value of a flag for a number of things.
     *
     * @throws CommandFailure if it is below {@code min} or does not fit into an int
     */
    public int count(String name, int min) throws CommandFailure {
        return count(name, min, Integer.MAX_VALUE);
    }

    /**
     * The value of a flag for a number of things.
     *
     * @throws CommandFailure if it is below {@code min} or above {@code max}
     */
    public int count(String name, int min, int max) throws CommandFailure {
        return parseCount(name, text(name), min, max);
    }

    /** The values of a flag for a list of numbers, with the same limits as {@link #count}. */
    public List<Integer> counts(String name, int min, int max) throws CommandFailure {
        List<Integer> counts = new ArrayList<>();
        for (String word : texts(name)) {
            counts.add(parseCount(name, word, min, max));
        }
        return counts;
    }

    private int parseCount(String name, String word, int min, int max) throws CommandFailure {
        long value = GoNumbers.parseInt(word, /* base= */ 10);
        if (value < min || value > max) {
            String reason = "expected " + min + " to " + max;
            throw new CommandFailure(invalidValueMessage(flag(name), word, reason));
        }
        return (int) value;
    }

    /**
     * Returns the choice that the flag's value names, ignoring case.
     *
     * @param all the choices
     * @param nameOf returns the name of a choice
     * @throws CommandFailure if no choice has that name. The message lists all names.
     */
    public <T> T choice(String name, T[] all, Function<T, String> nameOf) throws CommandFailure {
        return parseChoice(name, text(name), all, nameOf);
    }

    /**
     * Returns a choice for each word in a list flag, as {@link #choice} does for one word. An empty
     * list is refused.
     */
    public <T> List<T> choices(String name, T[] all, Function<T, String> nameOf)
            throws CommandFailure {
        List<String> words = texts(name);
        List<T> chosen = new ArrayList<>();
        // An empty list counts as one empty word, so that it gets the error for an unknown choice.
        for (String each : words.isEmpty() ? List.of("") : words) {
            chosen.add(parseChoice(name, each, all, nameOf));
        }
        return chosen;
    }

    private <T> T parseChoice(String name, String typed, T[] all, Function<T, String> nameOf)
            throws CommandFailure {
        StringJoiner words = new StringJoiner(", ");
        for (T each : all) {
            if (nameOf.apply(each).equalsIgnoreCase(typed)) {
                return each;
            }
            words.add(nameOf.apply(each));
        }
        throw new CommandFailure(
                invalidValueMessage(flag(name), typed, "expected one of " + words));
    }

    /** The value of a flag for a duration, in nanoseconds. */
    public long nanos(String name) {
        return GoDuration.parseNanos(GoDuration.withoutSpaces(text(name)));
    }

    /**
     * The value of each occurrence of a flag on the command line, not split at commas. The list is
     * empty if the flag is not given.
     */
    public List<String> occurrences(String name) {
        return givenValues.getOrDefault(name, List.of());
    }

    /** The values of a flag for a list, without surrounding spaces. */
    public List<String> texts(String name) {
        List<String> values = givenValues.get(name);
        List<String> parts = new ArrayList<>();
        for (String value : values == null ? List.of(text(name)) : values) {
            for (String part : CsvWords.parse(value)) {
                if (!part.isBlank()) {
                    parts.add(part.strip());
                }
            }
        }
        return parts;
    }

    /** All arguments that are not flags. */
    public List<String> arguments() {
        return arguments;
    }

    /**
     * Returns the only argument. If there are more or none, the command fails with {@code
     * complaint} as its message.
     */
    public String onlyArgument(String complaint) throws ToolFailure {
        if (arguments.size() != 1) {
            throw ToolFailure.badArguments(complaint);
        }
        return arguments.getFirst();
    }

    public void requireNoArguments(String complaint) throws ToolFailure {
        if (!arguments.isEmpty()) {
            throw ToolFailure.badArguments(complaint);
        }
    }

    /** The number of arguments before {@code --}; -1 if the command line has no {@code --}. */
    public int argumentsBeforeSeparator() {
        return argumentsBeforeSeparator;
    }
}

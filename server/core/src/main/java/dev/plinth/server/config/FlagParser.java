package dev.plinth.server.config;

import dev.plinth.text.EditDistance;
import java.util.List;
import java.util.Locale;

/**
 * Parses a command line like Go's flag package. Flags have one or two dashes. Their value follows
 * as {@code --name value} or {@code --name=value}; for booleans, only the latter works. The first
 * word that is not a flag ends the flags.
 */
public final class FlagParser {
    /**
     * The parsed command line.
     *
     * @param values the flags
     * @param rest the words after the flags
     * @param isHelpAsked whether it contains {@code -h} or {@code --help}
     */
    public record Result(FlagValues values, List<String> rest, boolean isHelpAsked) {}

    private static final int LONG_NAME_LETTERS = 16;

    private final FlagTable table;

    /** Creates a parser for the flags in a table. */
    public FlagParser(FlagTable table) {
        this.table = table;
    }

    /**
     * Parses the arguments.
     *
     * @throws FlagException with Go's text for an unknown flag or an invalid value
     */
    public Result parse(List<String> arguments) throws FlagException {
        FlagValues values = new FlagValues(table);
        int at = 0;
        while (at < arguments.size()) {
            String argument = arguments.get(at);
            if (argument.length() < 2 || argument.charAt(0) != '-') {
                break;
            }
            at++;
            if (argument.equals("--")) {
                break;
            }
            String body = argument.substring(argument.charAt(1) == '-' ? 2 : 1);
            if (body.isEmpty() || body.charAt(0) == '-' || body.charAt(0) == '=') {
                throw new FlagException("bad flag syntax: " + argument);
            }
            int equals = body.indexOf('=');
            String name = equals < 0 ? body : body.substring(0, equals);
            GoFlag flag = table.find(name);
            if (flag == null) {
                if (name.equals("help") || name.equals("h")) {
                    return new Result(values, List.of(), /* isHelpAsked= */ true);
                }
                throw new FlagException(
                        "flag provided but not defined: -" + name + suggestion(name));
            }
            if (equals >= 0) {
                set(values, flag, body.substring(equals + 1));
            } else if (flag.isBool()) {
                set(values, flag, "true");
            } else if (at < arguments.size()) {
                set(values, flag, arguments.get(at++));
            } else {
                throw new FlagException("flag needs an argument: -" + name);
            }
        }
        return new Result(
                values,
                List.copyOf(arguments.subList(at, arguments.size())),
                /* isHelpAsked= */ false);
    }

    /** A further line with the most similar flag, or nothing. The first line stays etcd's. */
    private String suggestion(String typed) {
        String spelling = typed.replace('_', '-').toLowerCase(Locale.ROOT);
        String line = "";
        // Short names that differ in two letters are often different flags.
        int distanceMin = (typed.length() < LONG_NAME_LETTERS ? 1 : 2) + 1;
        for (GoFlag flag : table.all()) {
            int distance = EditDistance.between(spelling, flag.name());
            if (distance < distanceMin && flag.group() != GoFlag.Group.HIDDEN) {
                distanceMin = distance;
                line = "\nDid you mean --" + flag.name() + "?";
            }
        }
        return line;
    }

    private static void set(FlagValues values, GoFlag flag, String text) throws FlagException {
        try {
            values.set(flag, text);
        } catch (IllegalArgumentException e) {
            String what = flag.isBool() ? "boolean value %s for" : "value %s for flag";
            throw new FlagException(
                    ("invalid " + what + " -%s: %s")
                            .formatted(quoted(text), flag.name(), e.getMessage()));
        }
    }

    static String quoted(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }
}

package dev.plinth.tools.ctl;

import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import java.util.List;
import java.util.Map;

/**
 * The arguments of {@code plinth ctl watch}, from the command line and the environment.
 *
 * @param keys a key, or a key and the end of a range
 * @param program the program to run for each event, with its arguments; may be empty
 */
record WatchArguments(List<String> keys, List<String> program) {
    private static final String KEY_VARIABLE = "ETCDCTL_WATCH_KEY";
    private static final String RANGE_END_VARIABLE = "ETCDCTL_WATCH_RANGE_END";

    /**
     * Splits the arguments of a watch. Environment variables may set the keys.
     *
     * @throws ToolFailure if there is no key, or both the arguments and the environment have keys
     */
    static WatchArguments of(ParsedFlags flags, Map<String, String> environment)
            throws ToolFailure {
        String envKey = environment.getOrDefault(KEY_VARIABLE, "");
        String envEnd = environment.getOrDefault(RANGE_END_VARIABLE, "");
        if (envKey.isEmpty() && !envEnd.isEmpty()) {
            throw ToolFailure.badArguments(
                    KEY_VARIABLE
                            + " is empty but got "
                            + RANGE_END_VARIABLE
                            + "="
                            + GoText.quote(envEnd));
        }
        List<String> words = flags.arguments();
        // The number of arguments before "--"; negative if there is no "--".
        int separator = flags.argumentsBeforeSeparator();
        List<String> keys = separator < 0 ? words : words.subList(0, separator);
        List<String> program = separator < 0 ? List.of() : words.subList(separator, words.size());
        if (!envKey.isEmpty()) {
            if (!keys.isEmpty()) {
                throw ToolFailure.badArguments(
                        "bad number of arguments (found conflicting environment key)");
            }
            keys = envEnd.isEmpty() ? List.of(envKey) : List.of(envKey, envEnd);
        }
        if (keys.isEmpty()) {
            throw ToolFailure.badArguments("bad number of arguments");
        }
        if (separator >= 0 && program.isEmpty()) {
            throw ToolFailure.badArguments(
                    "bad number of arguments (found separator --, but no commands)");
        }
        return new WatchArguments(keys, program);
    }

    static boolean isKeyInEnvironment(Map<String, String> environment) {
        return !environment.getOrDefault(KEY_VARIABLE, "").isEmpty();
    }
}

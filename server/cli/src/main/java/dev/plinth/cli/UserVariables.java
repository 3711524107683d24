package dev.plinth.cli;

import java.util.List;
import java.util.Map;

/**
 * Restores the user's environment variables for programs that a command starts. The script that
 * launches Plinth changes some variables for the JVM, and saves the user's values. For example, it
 * saves {@code LC_ALL} in {@code PLINTH_USER_LC_ALL}. An empty saved value means that the variable
 * was not set.
 */
public final class UserVariables {
    private static final List<String> CHANGED =
            List.of(
                    "LC_ALL",
                    "MALLOC_ARENA_MAX",
                    "JAVA_TOOL_OPTIONS",
                    "JDK_JAVA_OPTIONS",
                    "_JAVA_OPTIONS");

    private UserVariables() {}

    /**
     * Puts the user's values back into {@code environment}, which is that of a new process, and
     * removes the saved copies.
     */
    public static void restore(Map<String, String> environment) {
        for (String name : CHANGED) {
            String former = environment.remove("PLINTH_USER_" + name);
            if (former != null && former.isEmpty()) {
                environment.remove(name);
            } else if (former != null) {
                environment.put(name, former);
            }
        }
    }
}

package dev.plinth.cli;

import java.util.List;
import java.util.Map;

/**
 * Restores the user's variables for programs that a command starts. The launcher changes some for
 * the virtual machine, such as {@code LC_ALL}, and keeps the user's value in {@code
 * PLINTH_USER_LC_ALL}. An empty value means that the variable was not set.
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

    /** Restores them in the environment of a new process. */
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

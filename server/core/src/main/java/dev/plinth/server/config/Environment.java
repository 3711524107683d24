package dev.plinth.server.config;

import dev.plinth.text.Secrets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Sets flags from {@code ETCD_} environment variables. If a setting is given both as a flag and as
 * a variable, the start fails. An empty variable counts as not set.
 */
public final class Environment {
    private static final String PREFIX = "ETCD_";

    /**
     * etcd's variables that set no flag. The caller reads ETCD_CONFIG_FILE; we do not need the
     * others.
     */
    private static final Set<String> NON_FLAG_VARIABLES =
            Set.of("ETCD_UNSUPPORTED_ARCH", "ETCD_VERIFY", "ETCD_VERSION", "ETCD_CONFIG_FILE");

    /**
     * A line to log later, because the log is not open yet while the variables are read.
     *
     * @param fields alternating names and values
     */
    public record LogLine(boolean isWarning, String message, List<String> fields) {}

    private Environment() {}

    /**
     * Sets flags from the variables.
     *
     * @return lines for the log
     * @throws ConfigException if a variable is invalid, or its flag is given too
     */
    public static List<LogLine> apply(Map<String, String> variables, FlagValues values)
            throws ConfigException {
        List<LogLine> logLines = new ArrayList<>();
        Set<String> givenAsFlags = Set.copyOf(values.givenNames());
        Set<String> givenUnderOldName = new HashSet<>();
        Map<String, GoFlag> flagsByVariable = new TreeMap<>();
        for (GoFlag flag : values.table().all()) {
            flagsByVariable.put(flag.variable(), flag);
            if (flag.status() instanceof GoFlag.Status.Alias(String current)
                    && values.formerNames().contains(flag.name())) {
                givenUnderOldName.add(current);
            }
        }
        if (!variables.getOrDefault("ETCD_VERSION", "").isEmpty()) {
            logLines.add(
                    new LogLine(
                            /* isWarning= */ true,
                            "cannot set special environment variable",
                            List.of(
                                    "key",
                                    "ETCD_VERSION",
                                    "value",
                                    variables.get("ETCD_VERSION"))));
        }
        for (Map.Entry<String, String> variable : new TreeMap<>(variables).entrySet()) {
            String key = variable.getKey();
            String value = variable.getValue();
            if (!key.startsWith(PREFIX) || NON_FLAG_VARIABLES.contains(key) || value.isEmpty()) {
                continue;
            }
            // ETCD_CHECK may be a variable of the user's scripts, and must not end the member.
            GoFlag flag = key.equals("ETCD_CHECK") ? null : flagsByVariable.get(key);
            if (flag == null) {
                // Hide the value. It may be anything, such as the ETCD_ROOT_PASSWORD of a container
                // image.
                logLines.add(
                        new LogLine(
                                /* isWarning= */ true,
                                "unrecognized environment variable",
                                List.of("environment-variable", key + "=" + Secrets.HIDDEN)));
                continue;
            }
            if (givenUnderOldName.contains(flag.name())) {
                // The flag was given under its old name. Only warn: etcd 3.5 starts with this
                // combination, because it does not know the variable.
                logLines.add(
                        new LogLine(
                                /* isWarning= */ true,
                                "environment variable is shadowed by a flag's former spelling",
                                List.of("variable-name", key)));
                continue;
            }
            if (givenAsFlags.contains(flag.name())) {
                // etcd's text, including its extra parenthesis.
                throw new ConfigException(
                        "conflicting environment variable is shadowed by corresponding command-line"
                                + " flag (either unset environment variable or disable flag))"
                                + ": "
                                + key);
            }
            set(values, flag, value);
            logLines.add(
                    new LogLine(
                            /* isWarning= */ false,
                            "recognized and used environment variable",
                            List.of(
                                    "variable-name",
                                    key,
                                    "variable-value",
                                    Secrets.hideInValue(flag.name(), value))));
        }
        return logLines;
    }

    private static void set(FlagValues values, GoFlag flag, String value) throws ConfigException {
        try {
            values.set(flag, value);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(
                    "invalid value %s for %s: %s"
                            .formatted(FlagParser.quoted(value), flag.variable(), e.getMessage()));
        }
    }
}

package dev.plinth.server.backup.archive;

import dev.plinth.server.config.PathEncoding;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Looks up the settings for S3 by name: the parameters in the query of an S3 URL, and environment
 * variables such as {@code AWS_REGION}. No error message quotes a value, because people put secrets
 * in the wrong place.
 */
final class S3Settings {
    private static final List<String> PARAMETERS =
            List.of("endpoint", "region", "style", "credentials", "credentials-file", "ca-file");

    private final Map<String, String> parameters = new HashMap<>();
    private final Map<String, String> environment;

    S3Settings(String query, Map<String, String> environment) throws IOException {
        this.environment = environment;
        for (String parameter : query.split("&")) {
            String[] pair = parameter.split("=", 2);
            if (pair.length == 2 && PARAMETERS.contains(pair[0])) {
                parameters.put(pair[0], PathEncoding.decode(pair[1]));
            } else if (!parameter.isEmpty()) {
                // Quote only what looks like a name, because anything else may be a secret.
                boolean isName =
                        pair.length == 2
                                ? pair[0].matches("[\\w-]{1,30}")
                                : PARAMETERS.contains(pair[0]);
                throw new IOException(
                        "unknown parameter%s; expected NAME=VALUE with one of %s"
                                .formatted(
                                        isName ? " \"" + pair[0] + "\"" : "",
                                        String.join(", ", PARAMETERS)));
            }
        }
    }

    /**
     * Returns the name, not the value, of the first of these settings that has a value; empty if
     * none has.
     */
    String firstGivenName(String... names) {
        for (String name : names) {
            if (!value(name).isEmpty()) {
                return name;
            }
        }
        return "";
    }

    /** Returns the value of the first of these settings that has one; empty if none has. */
    String firstValue(String... names) {
        return value(firstGivenName(names));
    }

    Path path(String name) throws IOException {
        try {
            return Path.of(value(name));
        } catch (InvalidPathException e) {
            throw new IOException(name + ": " + e.getReason());
        }
    }

    S3Endpoint endpoint(String name) throws IOException {
        return S3Endpoint.parse(PARAMETERS.contains(name) ? "the " + name : name, value(name));
    }

    /**
     * Returns a parameter or variable without surrounding white space. Secrets that were made from
     * files often end with a newline.
     */
    private String value(String name) {
        return (PARAMETERS.contains(name) ? parameters : environment)
                .getOrDefault(name, "")
                .strip();
    }
}

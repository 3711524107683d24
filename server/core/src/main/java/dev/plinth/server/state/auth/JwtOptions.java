package dev.plinth.server.state.auth;

import dev.plinth.walio.io.Clock;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The options in {@code --auth-token jwt,…}: {@code sign-method} (required), {@code pub-key} and
 * {@code priv-key} (files), {@code ttl} (5 minutes by default). Every start of a member parses
 * them, even with another type of token, so parsing must not load Nimbus, the JWT library.
 */
public record JwtOptions(Map<String, String> values) {
    private static final String INVALID = "auth: invalid auth options";
    private static final long TTL_DEFAULT_MILLIS = 300_000;
    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final String SIGN_METHOD = "sign-method";
    private static final String PUBLIC_KEY = "pub-key";
    private static final String PRIVATE_KEY = "priv-key";
    private static final String TTL = "ttl";
    private static final Set<String> KNOWN = Set.of(SIGN_METHOD, PUBLIC_KEY, PRIVATE_KEY, TTL);

    /** Reads a key file. */
    public interface KeyFileReader {
        /**
         * Reads the whole file.
         *
         * @throws JwtException if it cannot be read
         */
        byte[] read(String path) throws JwtException;
    }

    /** Parses a duration in Go's format, such as {@code 10m}. */
    public interface DurationParser {
        /**
         * Returns nanoseconds.
         *
         * @throws JwtException if the text is invalid
         */
        long nanos(String text) throws JwtException;
    }

    /**
     * Parses the flag's value.
     *
     * @param value everything after the type of token; each option starts with a comma
     * @throws JwtException if an option is not {@code name=value} or appears twice
     */
    public static JwtOptions parse(String value) throws JwtException {
        Map<String, String> values = new HashMap<>();
        String[] options = value.split(",", -1);
        // options[0] is the empty text before the first comma.
        for (int i = 1; i < options.length; i++) {
            String[] pair = options[i].split("=", -1);
            if (pair.length != 2 || values.put(pair[0], pair[1]) != null) {
                throw new JwtException(INVALID);
            }
        }
        return new JwtOptions(Map.copyOf(values));
    }

    /** The names of the unknown options. The caller should warn about them. */
    public Set<String> unknownOptions() {
        Set<String> unknown = new TreeSet<>(values.keySet());
        unknown.removeAll(KNOWN);
        return unknown;
    }

    /**
     * Reads the key files, and creates the object that signs and verifies tokens with these
     * options.
     *
     * @throws JwtException if a key is missing or does not match
     */
    public JwtTokens createTokens(KeyFileReader files, DurationParser durations, Clock clock)
            throws JwtException {
        String method = values.getOrDefault(SIGN_METHOD, "");
        if (!method.matches("(RS|PS|ES|HS)(256|384|512)|EdDSA")) {
            throw new JwtException(INVALID);
        }
        String ttl = values.getOrDefault(TTL, "");
        long ttlMillis =
                ttl.isEmpty() ? TTL_DEFAULT_MILLIS : durations.nanos(ttl) / NANOS_PER_MILLI;
        JwtKeys keys =
                JwtKeys.read(
                        method, readKeyFile(PUBLIC_KEY, files), readKeyFile(PRIVATE_KEY, files));
        return new JwtTokens(keys, ttlMillis, clock, /* keyspace= */ null);
    }

    private byte @Nullable [] readKeyFile(String option, KeyFileReader files) throws JwtException {
        String path = values.getOrDefault(option, "");
        return path.isEmpty() ? null : files.read(path);
    }
}

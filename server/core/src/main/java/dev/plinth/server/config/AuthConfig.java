package dev.plinth.server.config;

import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The settings for authentication: tokens, password hashes and the initial root password.
 *
 * @param tokenSpec the type of tokens and its options, as in {@code --auth-token}
 * @param tokenTtlNanos how long an unused simple token is valid
 * @param rootPasswordFile the file with root's password, with which the member switches
 *     authentication on at its start; null for none
 * @param keyFiles the content of the key files in {@code tokenSpec} that were read already, by path
 */
public record AuthConfig(
        String tokenSpec,
        long tokenTtlNanos,
        long bcryptCost,
        @Nullable Path rootPasswordFile,
        Map<String, byte[]> keyFiles) {
    private static final long DEFAULT_TOKEN_SECONDS = 300;

    static AuthConfig of(FlagValues flags) {
        long seconds = flags.number("auth-token-ttl");
        return new AuthConfig(
                flags.text("auth-token"),
                TimeUnit.SECONDS.toNanos(seconds == 0 ? DEFAULT_TOKEN_SECONDS : seconds),
                flags.number("bcrypt-cost"),
                flags.path("root-password-file"),
                /* keyFiles= */ Map.of());
    }

    public AuthConfig withKeyFiles(Map<String, byte[]> contents) {
        return new AuthConfig(
                tokenSpec, tokenTtlNanos, bcryptCost, rootPasswordFile, Map.copyOf(contents));
    }
}

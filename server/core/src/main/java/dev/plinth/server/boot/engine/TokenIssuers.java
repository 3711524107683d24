package dev.plinth.server.boot.engine;

import dev.plinth.server.config.AuthConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.state.auth.JwtException;
import dev.plinth.server.state.auth.JwtOptions;
import dev.plinth.server.state.auth.JwtTokens;
import dev.plinth.server.state.auth.NoTokens;
import dev.plinth.server.state.auth.Tokens;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/** Creates the issuer of the kind of authentication token that {@code --auth-token} asks for. */
public final class TokenIssuers {
    private static final long KEY_BYTES_MAX = 1 << 20;

    private TokenIssuers() {}

    /**
     * Checks {@code --auth-token}, and returns the settings with the content of its key files. So
     * all stores of the process use the keys that it has started with.
     */
    public static AuthConfig readKeys(AuthConfig auth, Clock clock) throws StartException {
        Map<String, byte[]> keyFiles = new HashMap<>();
        JwtOptions.KeyFileReader recording =
                path -> {
                    byte[] content = readKeyFile(path);
                    keyFiles.put(path, content);
                    return content;
                };
        // The member's start logs the warnings.
        var _ =
                newIssuer(
                        auth.tokenSpec(),
                        recording,
                        StorePolicy.MAIN,
                        NoTokens::new,
                        clock,
                        Log.silent());
        return auth.withKeyFiles(keyFiles);
    }

    /**
     * Creates the tokens' issuer.
     *
     * @param simple creates the issuer for type {@code simple}
     */
    static Tokens newIssuer(
            AuthConfig auth,
            StorePolicy policy,
            Supplier<? extends Tokens> simple,
            Clock clock,
            Log log)
            throws StartException {
        JwtOptions.KeyFileReader keys =
                path -> {
                    byte[] content = auth.keyFiles().get(path);
                    return content != null ? content : readKeyFile(path);
                };
        return newIssuer(auth.tokenSpec(), keys, policy, simple, clock, log);
    }

    /**
     * @param flag type of token, then its options: {@code jwt,sign-method=RS256,ttl=10m}
     */
    private static Tokens newIssuer(
            String flag,
            JwtOptions.KeyFileReader keys,
            StorePolicy policy,
            Supplier<? extends Tokens> simple,
            Clock clock,
            Log log)
            throws StartException {
        Log warnings = policy.flagWarningLog(log);
        int comma = flag.indexOf(',');
        String kind = comma < 0 ? flag : flag.substring(0, comma);
        try {
            JwtOptions options = JwtOptions.parse(comma < 0 ? "" : flag.substring(comma));
            return switch (kind) {
                case "simple" -> {
                    warnings.warn(
                            "simple token is not cryptographically signed",
                            "remedy",
                            "--auth-token=jwt with keys, where tokens may be guessed or survive a"
                                    + " restart");
                    yield simple.get();
                }
                case "jwt" -> {
                    for (String option : options.unknownOptions()) {
                        warnings.warn("unknown JWT options", "option", option);
                    }
                    JwtTokens tokens = options.createTokens(keys, TokenIssuers::parseNanos, clock);
                    yield policy.scope(tokens);
                }
                case "" -> new NoTokens();
                default -> {
                    log.warn("unknown token type", "type", kind);
                    throw new JwtException("auth: invalid auth options");
                }
            };
        } catch (JwtException e) {
            throw new StartException("failed to create token provider: " + e.getMessage(), e);
        }
    }

    private static byte[] readKeyFile(String path) throws JwtException {
        try {
            Path file = Path.of(path);
            if (Files.size(file) > KEY_BYTES_MAX) {
                throw new JwtException("key file " + path + " is larger than a key can be");
            }
            return CredentialFiles.read(file);
        } catch (IOException | InvalidPathException e) {
            throw new JwtException("key file " + path + " cannot be read: " + e.getMessage(), e);
        }
    }

    private static long parseNanos(String text) throws JwtException {
        try {
            return GoDuration.parseNanos(text);
        } catch (IllegalArgumentException e) {
            throw new JwtException("auth: invalid auth options: " + e.getMessage(), e);
        }
    }
}

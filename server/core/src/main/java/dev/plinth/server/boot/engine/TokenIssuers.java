package dev.plinth.server.boot.engine;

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
import java.util.function.Supplier;

/** Creates the issuer of the kind of authentication token that {@code --auth-token} asks for. */
public final class TokenIssuers {
    private static final long KEY_BYTES_MAX = 1 << 20;

    private TokenIssuers() {}

    /** Fails if a start would fail because of {@code --auth-token}. */
    public static void check(String flag, Clock clock, Log log) throws StartException {
        var _ = newIssuer(flag, StorePolicy.MAIN, NoTokens::new, clock, log);
    }

    /**
     * Creates the tokens' issuer.
     *
     * @param flag type of token, then its options: {@code jwt,sign-method=RS256,ttl=10m}
     * @param simple creates the issuer for type {@code simple}
     */
    static Tokens newIssuer(
            String flag,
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
                    JwtTokens tokens =
                            options.createTokens(
                                    TokenIssuers::readKeyFile, TokenIssuers::parseNanos, clock);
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

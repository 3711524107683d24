package dev.plinth.server.state.auth;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSObject;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.Payload;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jose.util.JSONObjectUtils;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.text.ParseException;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Signed tokens (RFC 7519), which contain the user, the revision of the auth store and an expiry
 * time. Members do not have to store them, but cannot revoke a single one either. Any change of
 * users or permissions makes the revision outdated, and the token is then rejected for requests on
 * keys.
 *
 * <p>Only the member that responds to the login signs the token, and it does so outside the apply
 * thread. A signature takes a millisecond of CPU time, and the other members do not need it. Each
 * call verifies its token's signature.
 *
 * <p>All keyspaces (further stores on the same members) sign with the member's key, so their tokens
 * name the keyspace. They also put the user in the claim {@code keyspace-username} instead of
 * {@code username}. Otherwise etcd and older releases, which ignore claims that they do not know,
 * would accept such a token for the main store.
 */
public final class JwtTokens implements Tokens {
    /**
     * The form of a token: three parts in base64url. It is checked here because Nimbus, the JWT
     * library, skips invalid characters when it decodes base64.
     */
    private static final Pattern TOKEN_FORMAT = Pattern.compile("[\\w-]+\\.[\\w-]+\\.[\\w-]+");

    private static final String USER_CLAIM = "username";
    private static final String KEYSPACE_CLAIM = "keyspace";
    private static final String KEYSPACE_USER_CLAIM = "keyspace-username";
    private static final String REVISION_CLAIM = "revision";
    private static final int MILLIS_PER_SECOND = 1000;

    private final JwtKeys keys;
    private final long ttlMillis;
    private final Clock clock;
    private final @Nullable String keyspace;

    JwtTokens(JwtKeys keys, long ttlMillis, Clock clock, @Nullable String keyspace) {
        this.keyspace = keyspace;
        this.keys = keys;
        this.ttlMillis = ttlMillis;
        this.clock = clock;
    }

    /** Returns tokens with the same keys that are valid only in the keyspace with this ID. */
    public JwtTokens forKeyspace(long keyspaceId) {
        return new JwtTokens(keys, ttlMillis, clock, Long.toHexString(keyspaceId));
    }

    /** Empty, because the log contains no part of the token. */
    @Override
    public String newPrefix() {
        return "";
    }

    /** Empty, because applying the entry creates no token. {@link #complete} does. */
    @Override
    public String assign(String prefix, String user, long index) {
        return "";
    }

    /** Creates and signs a token. */
    @Override
    public String complete(String assigned, String user, long authRevision)
            throws RefusedException {
        JWSSigner signer = keys.signer();
        if (signer == null) {
            throw RefusedException.withUnknownStatus(
                    "auth: token signing attempted with verify-only key");
        }
        long expiry = (clock.wallMillis() + ttlMillis) / MILLIS_PER_SECOND;
        Base64URL header = encoded(Map.of("alg", keys.method().getName(), "typ", "JWT"));
        Map<String, Object> fields =
                new HashMap<>(Map.of("exp", expiry, REVISION_CLAIM, authRevision));
        fields.putAll(
                keyspace == null
                        ? Map.of(USER_CLAIM, user)
                        : Map.of(KEYSPACE_CLAIM, keyspace, KEYSPACE_USER_CLAIM, user));
        Base64URL claims = encoded(fields);
        try {
            JWSObject token = new JWSObject(JWSHeader.parse(header), new Payload(claims));
            token.sign(signer);
            return token.serialize();
        } catch (JOSEException | ParseException e) {
            throw RefusedException.withUnknownStatus("token cannot be signed: " + e.getMessage());
        }
    }

    /** Encodes fields as JSON in base64url, sorted by name like in etcd. */
    private static Base64URL encoded(Map<String, ?> fields) {
        return Base64URL.encode(JSONObjectUtils.toJSONString(new TreeMap<>(fields)));
    }

    /** 0, because a token can be checked without any entry of the log. */
    @Override
    public long requiredIndex(String token) {
        return 0;
    }

    @Override
    public Caller callerOf(String token, long authRevision) throws RefusedException {
        try {
            Caller caller =
                    TOKEN_FORMAT.matcher(token).matches()
                            ? callerIfValid(SignedJWT.parse(token))
                            : null;
            if (caller != null) {
                return caller;
            }
        } catch (ParseException | JOSEException | RuntimeException _) {
            // Nimbus rejects some malformed headers with unchecked exceptions.
        }
        throw RefusedException.of(EtcdError.INVALID_AUTH_TOKEN);
    }

    /** The user and revision in a valid token; null for any other. */
    private @Nullable Caller callerIfValid(SignedJWT token) throws ParseException, JOSEException {
        if (!keys.method().equals(token.getHeader().getAlgorithm())
                || !token.verify(keys.verifier())) {
            return null;
        }
        JWTClaimsSet claims = token.getJWTClaimsSet();
        if (keyspace != null && !keyspace.equals(claims.getStringClaim(KEYSPACE_CLAIM))) {
            return null;
        }
        Instant now = Instant.ofEpochMilli(clock.wallMillis());
        String user = claims.getStringClaim(keyspace == null ? USER_CLAIM : KEYSPACE_USER_CLAIM);
        Long revision = claims.getLongClaim(REVISION_CLAIM);
        boolean isExpired =
                claims.getExpirationTime() != null
                        && !claims.getExpirationTime().toInstant().isAfter(now);
        boolean isNotYetValid =
                claims.getNotBeforeTime() != null
                        && claims.getNotBeforeTime().toInstant().isAfter(now);
        return user == null || revision == null || isExpired || isNotYetValid
                ? null
                : new Caller(user, revision);
    }

    @Override
    public void forgetUser(String user) {}

    @Override
    public void forgetAll() {}

    @Override
    public void removeExpired() {}
}

package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.TestClock;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.RSAKeyGenParameterSpec;
import java.util.Base64;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class JwtTokensTest {
    private static final Map<JwtMethod, KeyPair> PAIRS = new EnumMap<>(JwtMethod.class);
    private static final Base64.Encoder URL = Base64.getUrlEncoder().withoutPadding();

    private final AtomicLong nowMillis = new AtomicLong(1_700_000_000_000L);
    private final Map<String, byte[]> files = new HashMap<>();

    /** The methods of RFC 7518 and RFC 8037 that etcd has. */
    enum JwtMethod {
        RS256,
        RS384,
        RS512,
        PS256,
        PS384,
        PS512,
        ES256,
        ES384,
        ES512,
        EdDSA,
        HS256,
        HS384,
        HS512
    }

    /** The tests share their keys, because RSA keys take long to make. */
    private static KeyPair sharedPair(JwtMethod method) throws GeneralSecurityException {
        KeyPair pair = PAIRS.get(method);
        if (pair == null) {
            pair = pair(method);
            PAIRS.put(method, pair);
        }
        return pair;
    }

    private static KeyPair pair(JwtMethod method) throws GeneralSecurityException {
        return switch (method) {
            case ES256 -> pair("EC", new ECGenParameterSpec("secp256r1"));
            case ES384 -> pair("EC", new ECGenParameterSpec("secp384r1"));
            case ES512 -> pair("EC", new ECGenParameterSpec("secp521r1"));
            case EdDSA -> pair("Ed25519", NamedParameterSpec.ED25519);
            // Below Nimbus's usual minimum, which etcd does not have. Enough for PS512.
            default -> pair("RSA", new RSAKeyGenParameterSpec(1088, RSAKeyGenParameterSpec.F4));
        };
    }

    private static KeyPair pair(String type, AlgorithmParameterSpec size)
            throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(type);
        generator.initialize(size);
        return generator.generateKeyPair();
    }

    private void writeKeys(JwtMethod method) throws GeneralSecurityException {
        if (method.name().startsWith("HS")) {
            files.put("priv", "a secret of some length, in raw bytes".getBytes(UTF_8));
        } else {
            KeyPair pair = sharedPair(method);
            files.put("priv", pem("PRIVATE KEY", pair.getPrivate()));
            files.put("pub", pem("PUBLIC KEY", pair.getPublic()));
        }
    }

    private static byte[] pem(String label, Key key) {
        return ("-----BEGIN "
                        + label
                        + "-----\n"
                        + Base64.getMimeEncoder().encodeToString(key.getEncoded())
                        + "\n-----END "
                        + label
                        + "-----\n")
                .getBytes(UTF_8);
    }

    private JwtTokens tokens(String options) throws JwtException {
        return JwtOptions.parse(options)
                .createTokens(
                        path -> {
                            byte[] file = files.get(path);
                            if (file == null) {
                                throw new JwtException("no file " + path);
                            }
                            return file;
                        },
                        text -> Long.parseLong(text) * 1_000_000_000L,
                        TestClock.ofMillis(nowMillis::get));
    }

    @ParameterizedTest
    @EnumSource(JwtMethod.class)
    void everyMethodVerifiesItsOwnTokens(JwtMethod method) throws Exception {
        writeKeys(method);
        JwtTokens tokens = tokens(",priv-key=priv,sign-method=" + method);
        String token = tokens.complete("", "alice", 7);
        assertThat(tokens.callerOf(token, 9)).isEqualTo(new Caller("alice", 7));
        assertThat(tokens.requiredIndex(token)).isZero();

        int point = token.lastIndexOf('.');
        String otherClaims =
                token.substring(0, token.indexOf('.') + 1)
                        + URL.encodeToString(
                                "{\"username\":\"root\",\"revision\":7}".getBytes(UTF_8))
                        + token.substring(point);
        assertInvalid(tokens, otherClaims);
        assertInvalid(tokens, token.substring(0, point));
        assertInvalid(tokens, token.substring(0, point + 1));
        assertInvalid(tokens, token + "!");
        assertInvalid(tokens, URL.encodeToString("null".getBytes(UTF_8)) + ".e30.AA");
        assertInvalid(tokens, "");
        assertInvalid(tokens, "..");
    }

    private static void assertInvalid(Tokens tokens, String token) {
        assertThatThrownBy(() -> tokens.callerOf(token, 1))
                .isInstanceOf(RefusedException.class)
                .hasMessage("INVALID_AUTH_TOKEN");
    }

    @ParameterizedTest
    @EnumSource(value = JwtMethod.class, names = "HS.*", mode = EnumSource.Mode.MATCH_NONE)
    void publicKeyAloneCanOnlyVerify(JwtMethod method) throws Exception {
        writeKeys(method);
        String token = tokens(",priv-key=priv,sign-method=" + method).complete("", "bob", 1);
        JwtTokens verifier = tokens(",pub-key=pub,sign-method=" + method);
        assertThat(verifier.callerOf(token, 1).user()).isEqualTo("bob");
        assertThatThrownBy(() -> verifier.complete("", "bob", 1))
                .hasMessage("auth: token signing attempted with verify-only key");
    }

    private static String signedByHand(String bits, String claims) throws GeneralSecurityException {
        String header = "{\"alg\":\"HS" + bits + "\",\"typ\":\"JWT\"}";
        String signed =
                URL.encodeToString(header.getBytes(UTF_8))
                        + "."
                        + URL.encodeToString(claims.getBytes(UTF_8));
        Mac mac = Mac.getInstance("HmacSHA" + bits);
        mac.init(new SecretKeySpec("short".getBytes(UTF_8), "RAW"));
        return signed + "." + URL.encodeToString(mac.doFinal(signed.getBytes(UTF_8)));
    }

    @ParameterizedTest
    @CsvSource({"256", "384", "512"})
    void tokenHasEtcdsFieldsAlsoWithAShortSecret(String bits) throws Exception {
        files.put("priv", "short".getBytes(UTF_8));
        assertThat(tokens(",priv-key=priv,sign-method=HS" + bits).complete("", "alice", 7))
                .isEqualTo(
                        signedByHand(
                                bits,
                                "{\"exp\":1700000300,\"revision\":7,\"username\":\"alice\"}"));
    }

    @Test
    void claimsOfAnotherIssuerAreChecked() throws Exception {
        files.put("priv", "short".getBytes(UTF_8));
        JwtTokens tokens = tokens(",priv-key=priv,sign-method=HS256");
        String claims = "{\"username\":\"u\",\"revision\":2,";
        assertThat(tokens.callerOf(signedByHand("256", claims + "\"nbf\":1700000000}"), 1))
                .isEqualTo(new Caller("u", 2));
        assertInvalid(tokens, signedByHand("256", claims + "\"nbf\":1700000001}"));
        assertInvalid(tokens, signedByHand("256", claims + "\"exp\":1700000000}"));
        assertInvalid(tokens, signedByHand("256", claims + "\"exp\":\"never\"}"));
        assertInvalid(tokens, signedByHand("256", "{\"username\":\"u\"}"));
    }

    @Test
    void tokenExpiresAfterItsTtl() throws Exception {
        writeKeys(JwtMethod.HS256);
        JwtTokens tokens = tokens(",priv-key=priv,sign-method=HS256,ttl=10");
        String token = tokens.complete("", "alice", 1);
        nowMillis.addAndGet(9_000);
        assertThat(tokens.callerOf(token, 1).user()).isEqualTo("alice");
        nowMillis.addAndGet(2_000);
        assertInvalid(tokens, token);
    }

    @Test
    void tokenOfAnotherMethodIsRefused() throws Exception {
        writeKeys(JwtMethod.HS256);
        String none =
                URL.encodeToString("{\"alg\":\"none\"}".getBytes(UTF_8))
                        + "."
                        + URL.encodeToString(
                                "{\"username\":\"root\",\"revision\":1}".getBytes(UTF_8))
                        + ".";
        assertInvalid(tokens(",priv-key=priv,sign-method=HS256"), none);
        String signed = tokens(",priv-key=priv,sign-method=HS512").complete("", "alice", 1);
        assertInvalid(tokens(",priv-key=priv,sign-method=HS256"), signed);
    }

    /** The classic algorithm confusion: an attacker uses the public key as an HMAC secret. */
    @Test
    void tokenSignedWithThePublicKeyIsRefused() throws Exception {
        writeKeys(JwtMethod.RS256);
        JwtTokens verifier = tokens(",pub-key=pub,sign-method=RS256");
        files.put("priv", files.get("pub"));
        assertInvalid(verifier, tokens(",priv-key=priv,sign-method=HS256").complete("", "root", 1));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ",priv-key=priv | auth: invalid auth options",
                ",priv-key=priv,sign-method=none | auth: invalid auth options",
                ",priv-key=priv,sign-method=RS257 | auth: invalid auth options",
                ",priv-key=priv,priv-key=priv,sign-method=HS256 | auth: invalid auth options",
                ",priv-key,sign-method=HS256 | auth: invalid auth options",
                ",sign-method=a=b | auth: invalid auth options",
                ",sign-method=HS256 | auth: missing key data",
                ",sign-method=RS256 | auth: missing key data",
                ",pub-key=pub,sign-method=HS256 | auth: missing key data",
                ",priv-key=priv,pub-key=other,sign-method=RS256"
                        + " | auth: public and private keys don't match",
                ",priv-key=nothing,sign-method=RS256 | no file nothing",
                ",priv-key=text,sign-method=RS256 | no PEM block",
                ",priv-key=pub,sign-method=RS256 | not a private key: PUBLIC KEY",
                ",priv-key=priv,sign-method=ES256 | not a valid EC private key",
            })
    void invalidOptionsAreRefused(String options, String message) throws Exception {
        writeKeys(JwtMethod.RS256);
        files.put("other", pem("PUBLIC KEY", sharedPair(JwtMethod.RS384).getPublic()));
        files.put("text", "nothing of the kind".getBytes(UTF_8));
        assertThatThrownBy(() -> tokens(options))
                .isInstanceOf(JwtException.class)
                .hasMessage(message);
    }

    @Test
    void curveOfAnotherSizeIsRefused() throws Exception {
        writeKeys(JwtMethod.ES384);
        assertThatThrownBy(() -> tokens(",priv-key=priv,sign-method=ES256"))
                .hasMessage("key of 384 bits for the signing method ES256");
    }

    /**
     * OpenSSL's older commands write keys as PKCS #1 and SEC 1. The keys here were made for this
     * test.
     */
    @Test
    void readsOlderPrivateKeyFormats() throws Exception {
        for (JwtMethod method : new JwtMethod[] {JwtMethod.RS256, JwtMethod.ES256}) {
            KeyPair pair = pair(method);
            String label = method == JwtMethod.RS256 ? "RSA PRIVATE KEY" : "EC PRIVATE KEY";
            byte[] inner = innermost(pair.getPrivate().getEncoded(), method);
            files.put(
                    "old",
                    ("-----BEGIN "
                                    + label
                                    + "-----\n"
                                    + Base64.getMimeEncoder().encodeToString(inner)
                                    + "\n-----END "
                                    + label
                                    + "-----\n")
                            .getBytes(UTF_8));
            files.put("pub", pem("PUBLIC KEY", pair.getPublic()));
            JwtTokens tokens = tokens(",priv-key=old,pub-key=pub,sign-method=" + method);
            assertThat(tokens.callerOf(tokens.complete("", "u", 3), 3).authRevision()).isEqualTo(3);
        }
    }

    /**
     * The octet string at the end of a PKCS #8 key. For elliptic curves, adds the curve's name,
     * which the older format contains and the JDK omits.
     */
    private static byte[] innermost(byte[] pkcs8, JwtMethod method) {
        if (method == JwtMethod.RS256) {
            // SEQUENCE, version, algorithm (15 bytes), OCTET STRING with a length of two bytes.
            return java.util.Arrays.copyOfRange(pkcs8, 4 + 3 + 15 + 4, pkcs8.length);
        }
        byte[] secret = new byte[32];
        int at = indexOf(pkcs8, new byte[] {0x04, 0x20});
        System.arraycopy(pkcs8, at + 2, secret, 0, 32);
        byte[] prime256 = {
            (byte) 0xA0, 0x0A, 0x06, 0x08, 0x2A, (byte) 0x86, 0x48, (byte) 0xCE, 0x3D, 0x03, 0x01, 7
        };
        byte[] sec1 = new byte[2 + 3 + 2 + 32 + prime256.length];
        sec1[0] = 0x30;
        sec1[1] = (byte) (sec1.length - 2);
        System.arraycopy(new byte[] {2, 1, 1, 4, 0x20}, 0, sec1, 2, 5);
        System.arraycopy(secret, 0, sec1, 7, 32);
        System.arraycopy(prime256, 0, sec1, 39, prime256.length);
        return sec1;
    }

    private static int indexOf(byte[] bytes, byte[] wanted) {
        for (int i = 0; i + wanted.length <= bytes.length; i++) {
            if (java.util.Arrays.mismatch(bytes, i, i + wanted.length, wanted, 0, wanted.length)
                    < 0) {
                return i;
            }
        }
        throw new AssertionError("not found");
    }
}

package dev.plinth.server.state.auth;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.JWSVerifier;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.ECDSAVerifier;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.crypto.MACVerifier;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.crypto.RSASSAVerifier;
import com.nimbusds.jose.crypto.opts.AllowWeakRSAKey;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPrivateKey;
import java.security.interfaces.RSAPublicKey;
import java.util.Arrays;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The signing method for JSON web tokens, with its keys as objects of the Nimbus library.
 *
 * @param signer null if tokens can only be verified
 */
record JwtKeys(JWSAlgorithm method, @Nullable JWSSigner signer, JWSVerifier verifier) {
    private static final String MISSING_KEY_MESSAGE = "auth: missing key data";

    /** Arbitrary data that is signed and verified, to find out whether two keys belong together. */
    private static final byte[] PROBE = {'p', 'l', 'i', 'n', 't', 'h'};

    private static final int HMAC_BLOCK_BYTES_MIN = 64;

    /**
     * Reads the keys for a method. The arguments are the contents of the key files, of which one
     * may be null.
     *
     * @throws JwtException if there is no key, or it does not match the method
     */
    static JwtKeys read(String method, byte @Nullable [] publicFile, byte @Nullable [] privateFile)
            throws JwtException {
        JWSAlgorithm algorithm = JWSAlgorithm.parse(method);
        try {
            return switch (method.substring(0, 2)) {
                case "HS" -> ofSecret(algorithm, privateFile);
                case "RS", "PS" -> ofPair(algorithm, "RSA", publicFile, privateFile);
                case "ES" -> ofPair(algorithm, "EC", publicFile, privateFile);
                default -> ofPair(algorithm, "Ed25519", publicFile, privateFile);
            };
        } catch (PemException | JOSEException e) {
            throw new JwtException(String.valueOf(e.getMessage()), e);
        } catch (GeneralSecurityException e) {
            throw new JwtException("the public key cannot be had from the private one", e);
        }
    }

    private static JwtKeys ofSecret(JWSAlgorithm method, byte @Nullable [] file)
            throws JwtException, JOSEException {
        if (file == null || file.length == 0) {
            throw new JwtException(MISSING_KEY_MESSAGE);
        }
        // etcd accepts short secrets and Nimbus does not. HMAC pads them with zeros anyway.
        byte[] secret = Arrays.copyOf(file, Math.max(file.length, HMAC_BLOCK_BYTES_MIN));
        return new JwtKeys(method, new MACSigner(secret), new MACVerifier(secret));
    }

    private static JwtKeys ofPair(
            JWSAlgorithm method,
            String type,
            byte @Nullable [] publicFile,
            byte @Nullable [] privateFile)
            throws JwtException, PemException, JOSEException, GeneralSecurityException {
        PrivateKey privateKey = privateFile == null ? null : PemKeys.privateKey(privateFile, type);
        PublicKey publicKey = publicFile == null ? null : PemKeys.publicKey(publicFile, type);
        if (privateKey == null) {
            if (publicKey == null) {
                throw new JwtException(MISSING_KEY_MESSAGE);
            }
            return new JwtKeys(method, /* signer= */ null, verifier(method, publicKey));
        }
        JWSSigner signer =
                switch (privateKey) {
                    case RSAPrivateKey rsa ->
                            new RSASSASigner(rsa, Set.of(AllowWeakRSAKey.getInstance()));
                    case ECPrivateKey curve -> new ECDSASigner(curve);
                    default -> new JdkEd25519(privateKey);
                };
        JWSVerifier verifier =
                verifier(method, publicKey == null ? PublicKeys.of(privateKey) : publicKey);
        if (publicKey != null && !isKeyPair(new JWSHeader(method), signer, verifier)) {
            throw new JwtException("auth: public and private keys don't match");
        }
        return new JwtKeys(method, signer, verifier);
    }

    private static JWSVerifier verifier(JWSAlgorithm method, PublicKey key)
            throws JwtException, JOSEException {
        JWSVerifier verifier =
                switch (key) {
                    case RSAPublicKey rsa -> new RSASSAVerifier(rsa);
                    case ECPublicKey curve -> new ECDSAVerifier(curve);
                    default -> new JdkEd25519(key);
                };
        if (key instanceof ECPublicKey curve
                && !verifier.supportedJWSAlgorithms().contains(method)) {
            int bits = curve.getParams().getCurve().getField().getFieldSize();
            throw new JwtException("key of " + bits + " bits for the signing method " + method);
        }
        return verifier;
    }

    private static boolean isKeyPair(JWSHeader header, JWSSigner signer, JWSVerifier verifier) {
        try {
            return verifier.verify(header, PROBE, signer.sign(header, PROBE));
        } catch (JOSEException _) {
            return false;
        }
    }
}

package dev.plinth.server.state.auth;

import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.EdECPrivateKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.RSAPublicKeySpec;
import java.util.Arrays;

/**
 * Finds the public key for a private key. For elliptic curves, the JDK has no method for this. But
 * its key generators create the same pair again if their random source returns the private key's
 * secret.
 */
final class PublicKeys {
    private PublicKeys() {}

    static PublicKey of(PrivateKey key) throws GeneralSecurityException {
        return switch (key) {
            case RSAPrivateCrtKey rsa ->
                    KeyFactory.getInstance("RSA")
                            .generatePublic(
                                    new RSAPublicKeySpec(
                                            rsa.getModulus(), rsa.getPublicExponent()));
            case ECPrivateKey ec -> regenerated(key, ec.getParams(), littleEndian(ec.getS()));
            case EdECPrivateKey ed -> regenerated(key, ed.getParams(), ed.getBytes().orElseThrow());
            default -> throw new InvalidKeySpecException("the private key is incomplete");
        };
    }

    private static PublicKey regenerated(
            PrivateKey key, AlgorithmParameterSpec curve, byte[] secret)
            throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(key.getAlgorithm());
        generator.initialize(curve, new GivenBytes(secret));
        KeyPair pair = generator.generateKeyPair();
        // No standard says how a generator turns random bytes into the secret number S, so check
        // that it has made the same key.
        if (key instanceof ECPrivateKey ec
                && !ec.getS().equals(((ECPrivateKey) pair.getPrivate()).getS())) {
            throw new InvalidKeySpecException("the key generator made another key");
        }
        return pair.getPublic();
    }

    private static byte[] littleEndian(BigInteger number) {
        byte[] bytes = new byte[number.bitLength() / Byte.SIZE + 1];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = number.shiftRight(i * Byte.SIZE).byteValue();
        }
        return bytes;
    }

    /**
     * A "random" source that always returns the given bytes, cut or padded with zeros to the
     * requested length.
     */
    private static final class GivenBytes extends SecureRandom {
        private static final long serialVersionUID = 1L;
        private final byte[] bytes;

        GivenBytes(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public void nextBytes(byte[] target) {
            System.arraycopy(Arrays.copyOf(bytes, target.length), 0, target, 0, target.length);
        }
    }
}

package dev.plinth.server.x509;

import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * A certificate with its private key.
 *
 * @param file the file from which the certificates were read
 * @param chain the certificate, followed by the file's other certificates in their order
 */
public record Identity(Path file, List<X509Certificate> chain, PrivateKey key) {
    private static final Set<String> KEY_TYPES = Set.of("RSA", "EC", "EdDSA");

    /**
     * Parses the content of a certificate file and of its key file.
     *
     * @throws GeneralSecurityException if a file is unusable; the message names it
     */
    public static Identity parse(Path file, byte[] certificates, Path keyFile, byte[] key)
            throws GeneralSecurityException {
        return parse(file, certificates, keyFile, key, /* fastKeyCheck= */ _ -> false);
    }

    /**
     * Parses the files like the other {@code parse}, with a faster test of whether the key belongs
     * to the certificate.
     *
     * @param fastKeyCheck returns true only if the key belongs to the certificate; if it returns
     *     false, this method runs its own slower test
     */
    public static Identity parse(
            Path file,
            byte[] certificates,
            Path keyFile,
            byte[] key,
            Predicate<Identity> fastKeyCheck)
            throws GeneralSecurityException {
        List<X509Certificate> chain;
        try {
            chain = PemKeys.certificates(certificates);
        } catch (PemException e) {
            throw new GeneralSecurityException(file + ": " + e.getMessage(), e);
        }
        PublicKey publicKey = chain.getFirst().getPublicKey();
        String certificateName =
                "%s, the first certificate in %s"
                        .formatted(CertificateNames.subject(chain.getFirst()), file);
        if (!KEY_TYPES.contains(publicKey.getAlgorithm())) {
            throw new GeneralSecurityException(
                    "%s: keys of type %s are not supported; it is for %s"
                            .formatted(keyFile, publicKey.getAlgorithm(), certificateName));
        }
        try {
            PrivateKey privateKey = PemKeys.privateKey(key, publicKey.getAlgorithm());
            Identity identity = new Identity(file, chain, privateKey);
            if (!fastKeyCheck.test(identity) && !isKeyPair(publicKey, privateKey)) {
                throw new GeneralSecurityException(
                        "tls: private key does not match public key: %s is not the key of %s"
                                .formatted(keyFile, certificateName));
            }
            return identity;
        } catch (PemException e) {
            throw new GeneralSecurityException(
                    keyFile + ": " + e.getMessage() + "; it is for " + certificateName, e);
        }
    }

    private static boolean isKeyPair(PublicKey publicKey, PrivateKey privateKey) {
        if (publicKey instanceof RSAKey one && privateKey instanceof RSAKey other) {
            // Comparing the moduli is enough. A test signature would take a new process a tenth of
            // a second.
            return one.getModulus().equals(other.getModulus());
        }
        try {
            Signature signature =
                    Signature.getInstance(
                            publicKey.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "EdDSA");
            signature.initSign(privateKey);
            byte[] signed = signature.sign();
            signature.initVerify(publicKey);
            return signature.verify(signed);
        } catch (GeneralSecurityException _) {
            return false;
        }
    }

    public X509Certificate certificate() {
        return chain.getFirst();
    }

    /** Returns the subject and the file, for messages. It never includes the key. */
    @Override
    public String toString() {
        return CertificateNames.subject(certificate()) + " in " + file;
    }
}

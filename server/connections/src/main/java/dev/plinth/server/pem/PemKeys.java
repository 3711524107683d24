package dev.plinth.server.pem;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * Reads keys and certificates from PEM. Private keys may be in PKCS #8, PKCS #1 or SEC 1, and
 * public keys in X.509, PKCS #1 or a certificate. One file may contain both keys and certificates.
 */
public final class PemKeys {
    private PemKeys() {}

    /**
     * Reads the first private key. As in Go, its format does not have to match its label.
     *
     * @param algorithm RSA, EC or Ed25519
     */
    public static PrivateKey privateKey(byte[] pem, String algorithm) throws PemException {
        byte[] key = privateBlock(pem).content();
        try {
            KeyFactory factory = KeyFactory.getInstance(algorithm);
            try {
                return factory.generatePrivate(new PKCS8EncodedKeySpec(key));
            } catch (InvalidKeySpecException e) {
                return switch (algorithm) {
                    case "RSA" -> LegacyKeyFormats.rsaPrivate(key);
                    case "EC" -> LegacyKeyFormats.ecPrivate(key);
                    default -> throw e;
                };
            }
        } catch (GeneralSecurityException | RuntimeException e) {
            // The JDK lets unchecked exceptions escape for some damaged keys.
            throw new PemException("not a valid " + algorithm + " private key", e);
        }
    }

    /**
     * Reads a public key.
     *
     * @param algorithm RSA, EC or Ed25519
     */
    public static PublicKey publicKey(byte[] pem, String algorithm) throws PemException {
        PemBlock block = publicBlock(pem);
        try {
            byte[] x509 =
                    switch (block.label()) {
                        case "PUBLIC KEY" -> block.content();
                        case "RSA PUBLIC KEY" ->
                                LegacyKeyFormats.rsaPublic(block.content()).getEncoded();
                        case "CERTIFICATE" ->
                                certificate(block.content()).getPublicKey().getEncoded();
                        default -> throw new PemException("not a public key: " + block.label());
                    };
            return KeyFactory.getInstance(algorithm).generatePublic(new X509EncodedKeySpec(x509));
        } catch (GeneralSecurityException | RuntimeException e) {
            throw new PemException("not a valid " + algorithm + " public key", e);
        }
    }

    private static PemBlock privateBlock(byte[] pem) throws PemException {
        List<PemBlock> blocks = PemBlock.parseAll(pem);
        for (PemBlock block : blocks) {
            if (block.label().endsWith("PRIVATE KEY")) {
                if (block.isEncrypted()) {
                    throw new PemException(
                            "the private key is encrypted: take its password away, as with \"openssl pkey\"");
                }
                return block;
            }
        }
        throw new PemException(
                blocks.isEmpty()
                        ? "no PEM block" + noBlockHint(pem)
                        : "not a private key: " + blocks.getFirst().label());
    }

    /**
     * Returns the first block other than the curve parameters that openssl may write before a key.
     */
    private static PemBlock publicBlock(byte[] pem) throws PemException {
        for (PemBlock block : PemBlock.parseAll(pem)) {
            if (!block.label().equals("EC PARAMETERS")) {
                return block;
            }
        }
        throw new PemException("no PEM block" + noBlockHint(pem));
    }

    /**
     * Reads the certificates of a file, and skips those that cannot be parsed. One such certificate
     * in the system's bundle must not cost all the others.
     */
    public static List<X509Certificate> validCertificates(byte[] pem) {
        List<X509Certificate> found = new ArrayList<>();
        for (PemBlock block : PemBlock.parseAll(pem)) {
            try {
                if (block.label().equals("CERTIFICATE")) {
                    found.add(certificate(block.content()));
                }
            } catch (CertificateException _) {
                // Go skips it too.
            }
        }
        return found;
    }

    /** Reads all certificates of a file. Fails if there are none. */
    public static List<X509Certificate> certificates(byte[] pem) throws PemException {
        List<X509Certificate> found = new ArrayList<>();
        List<PemBlock> blocks = PemBlock.parseAll(pem);
        for (PemBlock block : blocks) {
            if (block.label().equals("CERTIFICATE") || block.label().equals("X509 CERTIFICATE")) {
                try {
                    found.add(certificate(block.content()));
                } catch (CertificateException e) {
                    throw new PemException(
                            "not a valid certificate (number %s in the file): %s"
                                    .formatted(found.size() + 1, e.getMessage()),
                            e);
                }
            }
        }
        if (found.isEmpty()) {
            throw new PemException(
                    "no certificate in it"
                            + (blocks.isEmpty()
                                    ? noBlockHint(pem)
                                    : ", only " + blocks.getFirst().label()));
        }
        return List.copyOf(found);
    }

    /** Reads a certificate from DER. Nothing may follow it. */
    public static X509Certificate certificate(byte[] der) throws CertificateException {
        ByteArrayInputStream in = new ByteArrayInputStream(der);
        try {
            var read = CertificateFactory.getInstance("X.509").generateCertificate(in);
            if (in.available() > 0) {
                throw new CertificateException("x509: trailing data");
            }
            return (X509Certificate) read;
        } catch (RuntimeException e) {
            throw new CertificateException("x509: malformed certificate", e);
        }
    }

    /** Explains why a file that looks like PEM has no blocks. */
    private static String noBlockHint(byte[] pem) {
        return new String(pem, ISO_8859_1).contains("-----BEGIN ")
                ? ": its block is damaged, or BEGIN and END are not on unindented lines of their own"
                : "";
    }

    /**
     * Writes a PEM block.
     *
     * @param label type of the content, for example {@code CERTIFICATE}
     */
    public static String encode(String label, byte[] content) {
        return "-----BEGIN "
                + label
                + "-----\n"
                + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content)
                + "\n-----END "
                + label
                + "-----\n";
    }
}

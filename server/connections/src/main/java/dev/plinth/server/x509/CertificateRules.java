package dev.plinth.server.x509;

import java.io.IOException;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.EdECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks a single X.509 certificate, or a certificate and its issuer, by the same rules as Go. A
 * check throws {@link RefusedCertificate} if a rule is broken. Like Go, the rules ignore two
 * extensions: the keyUsage of a leaf certificate, and Netscape's certificate type.
 */
public final class CertificateRules {
    private static final String KEY_USAGE = "2.5.29.15";
    private static final String EXTENDED_KEY_USAGE = "2.5.29.37";
    private static final String ANY_PURPOSE = "2.5.29.37.0";
    private static final int KEY_CERT_SIGN_INDEX = 5;
    private static final int RSA_BITS_MIN = 1024;
    private static final int RSA_BITS_MAX = 8192;

    private static final Set<String> KNOWN_EXTENSIONS =
            Set.of(
                    KEY_USAGE,
                    EXTENDED_KEY_USAGE,
                    CertificateNames.ALTERNATIVE_NAMES,
                    "2.5.29.19", // basic constraints
                    "2.5.29.30", // name constraints
                    "2.5.29.31", // where revocation lists are published
                    "2.5.29.32", // policies
                    "2.5.29.33", // policy mappings
                    "2.5.29.36", // policy constraints
                    "2.5.29.54"); // limit for "any policy"

    private static final Set<String> SIGNATURE_ALGORITHMS =
            Set.of(
                    "SHA256withRSA",
                    "SHA384withRSA",
                    "SHA512withRSA",
                    "SHA256withECDSA",
                    "SHA384withECDSA",
                    "SHA512withECDSA",
                    "Ed25519");

    /** The hashes for RSA-PSS, with their sizes in bytes. The salt must be as long as the hash. */
    private static final Map<String, Integer> PSS_HASHES =
            Map.of("SHA-256", 32, "SHA-384", 48, "SHA-512", 64);

    private CertificateRules() {}

    /** Checks everything that does not depend on a CA or on a host name. */
    public static void checkLeaf(X509Certificate certificate, Purpose purpose, Instant now)
            throws RefusedCertificate {
        checkValid(certificate, now);
        checkPurpose(certificate, purpose);
    }

    /** Checks the form of a certificate, its key and its validity period. */
    public static void checkValid(X509Certificate certificate, Instant now)
            throws RefusedCertificate {
        checkKey(certificate);

        // Throws if the names are malformed.
        var _ = CertificateNames.of(certificate);
        Set<String> critical = certificate.getCriticalExtensionOIDs();
        for (String extension : critical == null ? Set.<String>of() : critical) {
            if (!KNOWN_EXTENSIONS.contains(extension)) {
                throw new RefusedCertificate(
                        "x509: unhandled critical extension " + extension, certificate);
            }
        }
        Instant from = certificate.getNotBefore().toInstant();
        Instant until = certificate.getNotAfter().toInstant();
        if (now.isBefore(from) || now.isAfter(until)) {
            throw new RefusedCertificate(
                    RefusedCertificate.EXPIRED
                            + ": current time %s is %s"
                                    .formatted(
                                            now.truncatedTo(ChronoUnit.SECONDS),
                                            now.isBefore(from)
                                                    ? "before " + from
                                                    : "after " + until),
                    certificate);
        }
    }

    private static void checkKey(X509Certificate certificate) throws RefusedCertificate {
        PublicKey key = certificate.getPublicKey();
        boolean isUsable =
                switch (key) {
                    case RSAPublicKey rsa ->
                            key.getAlgorithm().equals("RSA")
                                    && rsa.getModulus().bitLength() >= RSA_BITS_MIN
                                    && rsa.getModulus().bitLength() <= RSA_BITS_MAX;
                    // The curve needs no check here. If Go does not know a curve, the JDK cannot
                    // verify signatures on it either.
                    case ECPublicKey _ -> true;
                    case EdECPublicKey edwards -> edwards.getParams().getName().equals("Ed25519");
                    default -> false;
                };
        if (!isUsable) {
            throw new RefusedCertificate(
                    "x509: unsupported %s key: use RSA of %s to %s bits, ECDSA or Ed25519"
                            .formatted(key.getAlgorithm(), RSA_BITS_MIN, RSA_BITS_MAX),
                    certificate);
        }
    }

    /**
     * Checks that the extended key usages of a certificate or a CA allow the purpose. A certificate
     * without any is good for every purpose.
     */
    static void checkPurpose(X509Certificate certificate, Purpose purpose)
            throws RefusedCertificate {
        if (certificate.getExtensionValue(EXTENDED_KEY_USAGE) == null) {
            return;
        }
        try {
            List<String> usages = certificate.getExtendedKeyUsage();
            if (usages != null
                    && (usages.isEmpty()
                            || usages.contains(ANY_PURPOSE)
                            || usages.contains(purpose.oid))) {
                return;
            }
        } catch (CertificateParsingException _) {
            // Unreadable usages allow nothing.
        }
        throw new RefusedCertificate(
                "x509: certificate specifies an incompatible key usage: its extendedKeyUsage lacks "
                        + purpose.usage,
                certificate);
    }

    /**
     * Checks that a certificate may issue others.
     *
     * @param isRoot whether it is a trusted CA. Such a CA may have an X.509 version before 3, which
     *     has no basicConstraints
     * @param intermediates number of CAs between it and the certificate that is being verified
     */
    static void checkIssuer(X509Certificate issuer, boolean isRoot, int intermediates)
            throws RefusedCertificate {
        boolean isOldRoot = isRoot && issuer.getVersion() < 3;
        // getBasicConstraints() is the number of intermediates allowed, or -1 if this is no CA.
        if (!isOldRoot && issuer.getBasicConstraints() < 0) {
            throw notAuthorized("its basicConstraints lack CA:TRUE", issuer);
        }
        if (issuer.getExtensionValue(KEY_USAGE) != null && !allowsSigning(issuer.getKeyUsage())) {
            throw notAuthorized("its keyUsage lacks keyCertSign", issuer);
        }
        if (!isOldRoot && intermediates > issuer.getBasicConstraints()) {
            throw new RefusedCertificate(
                    "x509: too many intermediates for path length constraint "
                            + issuer.getBasicConstraints(),
                    issuer);
        }
    }

    /**
     * Whether the key usages allow signing certificates. An extension in which no usage is set
     * restricts nothing. Null stands for an unreadable extension.
     */
    private static boolean allowsSigning(boolean @Nullable [] usages) {
        if (usages == null) {
            return false;
        }
        // If any usage is set, keyCertSign must be among them.
        for (boolean isSet : usages) {
            if (isSet) {
                return usages[KEY_CERT_SIGN_INDEX];
            }
        }
        return true;
    }

    private static RefusedCertificate notAuthorized(String why, X509Certificate issuer) {
        return new RefusedCertificate(
                "x509: certificate is not authorized to sign other certificates: " + why, issuer);
    }

    /** Whether the issuer's key has signed the certificate. Throws if the algorithm is weak. */
    static boolean isSignedBy(X509Certificate certificate, X509Certificate issuer)
            throws RefusedCertificate {
        if (!SIGNATURE_ALGORITHMS.contains(certificate.getSigAlgName())
                && !isAcceptedPss(certificate)) {
            throw new RefusedCertificate(
                    "x509: cannot verify signature: insecure algorithm "
                            + certificate.getSigAlgName(),
                    certificate);
        }
        try {
            certificate.verify(issuer.getPublicKey());
            return true;
        } catch (GeneralSecurityException _) {
            return false;
        }
    }

    /**
     * Whether the signature is RSA-PSS in a form that Go accepts: the mask uses the same hash, and
     * the salt has that hash's size.
     */
    private static boolean isAcceptedPss(X509Certificate certificate) {
        byte[] encoded = certificate.getSigAlgParams();
        if (!certificate.getSigAlgName().equals("RSASSA-PSS") || encoded == null) {
            return false;
        }
        try {
            AlgorithmParameters parameters = AlgorithmParameters.getInstance("RSASSA-PSS");
            parameters.init(encoded);
            PSSParameterSpec pss = parameters.getParameterSpec(PSSParameterSpec.class);
            return pss.getSaltLength() == PSS_HASHES.getOrDefault(pss.getDigestAlgorithm(), -1)
                    && pss.getMGFParameters() instanceof MGF1ParameterSpec mask
                    && mask.getDigestAlgorithm().equals(pss.getDigestAlgorithm());
        } catch (GeneralSecurityException | IOException _) {
            return false;
        }
    }
}

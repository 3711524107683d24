package dev.plinth.server.x509;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Date;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Searches for a valid chain from one certificate to a trusted CA, which is called a root here. The
 * other certificates that the peer has sent may be in any order, repeated or unrelated. {@link
 * CertificateRules} apply to the root too.
 */
final class ChainSearch {
    /** Bounds the work that a stranger can cause with certificates that sign each other. */
    private static final int SIGNATURES_MAX = 100;

    static final String NAME_CONSTRAINTS = "2.5.29.30";
    private static final String POLICY_MAPPINGS = "2.5.29.33";
    private static final String POLICY_CONSTRAINTS = "2.5.29.36";

    private final List<X509Certificate> roots;
    private final List<X509Certificate> intermediates;
    private final Purpose purpose;
    private final Instant now;
    private int signaturesChecked;

    /** The first broken rule that the search has found. */
    private @Nullable RefusedCertificate refusal;

    /** The longest path so far. The issuer of its last certificate is the one that is missing. */
    private List<X509Certificate> longest = List.of();

    ChainSearch(
            List<X509Certificate> roots,
            List<X509Certificate> intermediates,
            Purpose purpose,
            Instant now) {
        this.roots = roots;
        this.intermediates = intermediates;
        this.purpose = purpose;
        this.now = now;
    }

    /** Fails unless there is a path on which every rule holds. */
    void verify(X509Certificate leaf) throws RefusedCertificate {
        CertificateRules.checkLeaf(leaf, purpose, now);
        if (roots.contains(leaf) || canReachRoot(List.of(leaf))) {
            return;
        }
        if (refusal != null) {
            throw refusal.withDetails(", in the chain of " + CertificateNames.subject(leaf));
        }
        throw new RefusedCertificate(
                RefusedCertificate.UNKNOWN_AUTHORITY
                        + " \"%s\"".formatted(longest.getLast().getIssuerX500Principal().getName()),
                leaf);
    }

    /** Whether a path, which begins with the leaf, can be extended to a root. */
    private boolean canReachRoot(List<X509Certificate> path) {
        if (path.size() > longest.size()) {
            longest = path;
        }
        for (X509Certificate root : roots) {
            if (canExtendWith(path, root, /* isRoot= */ true)) {
                return true;
            }
        }
        for (X509Certificate intermediate : intermediates) {
            if (canExtendWith(path, intermediate, /* isRoot= */ false)) {
                List<X509Certificate> longer = new ArrayList<>(path);
                longer.add(intermediate);
                if (canReachRoot(longer)) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Whether the issuer has signed the path's last certificate, and may be the next one on the
     * path. If a rule forbids that, this records the {@link #refusal}.
     */
    private boolean canExtendWith(
            List<X509Certificate> path, X509Certificate issuer, boolean isRoot) {
        X509Certificate last = path.getLast();
        // Go compares bytes. X500Principal.equals would ignore case and the type of string.
        if (!Arrays.equals(
                        last.getIssuerX500Principal().getEncoded(),
                        issuer.getSubjectX500Principal().getEncoded())
                || path.stream().anyMatch(used -> isSame(used, issuer))) {
            return false;
        }
        try {
            signaturesChecked++;
            if (signaturesChecked > SIGNATURES_MAX) {
                throw new RefusedCertificate("x509: signature check attempts limit reached", last);
            }
            // Check the issuer before the signature, because checkValid limits the size of the
            // issuer's key.
            CertificateRules.checkValid(issuer, now);
            if (!CertificateRules.isSignedBy(last, issuer)) {
                return false;
            }
            CertificateRules.checkIssuer(issuer, isRoot, /* intermediates= */ path.size() - 1);
            CertificateRules.checkPurpose(issuer, purpose);
            checkNameConstraints(path, issuer);
            if (isRoot) {
                checkPolicies(path, issuer);
            }
            return true;
        } catch (RefusedCertificate e) {
            refusal = refusal == null ? e : refusal;
            return false;
        }
    }

    /**
     * Whether two certificates are for the same subject, key and names, so that a path with both
     * would be a loop.
     */
    private static boolean isSame(X509Certificate one, X509Certificate other) {
        return one.getSubjectX500Principal().equals(other.getSubjectX500Principal())
                && one.getPublicKey().equals(other.getPublicKey())
                && Arrays.equals(
                        one.getExtensionValue(CertificateNames.ALTERNATIVE_NAMES),
                        other.getExtensionValue(CertificateNames.ALTERNATIVE_NAMES));
    }

    private static void checkNameConstraints(List<X509Certificate> path, X509Certificate issuer)
            throws RefusedCertificate {
        if (issuer.getExtensionValue(NAME_CONSTRAINTS) == null) {
            return;
        }
        try {
            NameConstraints.check(issuer, path);
        } catch (NoClassDefFoundError _) {
            checkNameConstraintsWithJdk(path, issuer);
        }
    }

    /**
     * Checks name constraints for users of the Java client who do not have Bouncy Castle. The JDK
     * is stricter: it also treats a common name as a host name, and applies constraints to
     * subjects.
     */
    private static void checkNameConstraintsWithJdk(
            List<X509Certificate> path, X509Certificate issuer) throws RefusedCertificate {
        byte[] wrapped = issuer.getExtensionValue(NAME_CONSTRAINTS);
        // getExtensionValue() returns a DER octet string, but the selector wants only its content.
        // Skip the tag (byte 0) and the length. If the top bit of byte 1 is set, its other bits say
        // how many more bytes the length has.
        int headerBytes = wrapped[1] < 0 ? 2 + (wrapped[1] & 0x7F) : 2;
        X509CertSelector allowed = new X509CertSelector();
        try {
            allowed.setNameConstraints(Arrays.copyOfRange(wrapped, headerBytes, wrapped.length));
            if (path.stream().allMatch(allowed::match)) {
                return;
            }
        } catch (IOException | RuntimeException _) {
            // Unreadable constraints permit nothing.
        }
        throw new RefusedCertificate(
                "x509: the JDK finds a name outside the name constraints; for Go's verdict, add"
                        + " org.bouncycastle:bcprov-jdk18on to the class path",
                issuer);
    }

    /**
     * Checks the certificate policies of a path. They only matter if a CA demands or maps them.
     * That is rare, so the JDK's validator decides.
     */
    private void checkPolicies(List<X509Certificate> path, X509Certificate root)
            throws RefusedCertificate {
        if (path.stream()
                .allMatch(one ->
                        one.getExtensionValue(POLICY_CONSTRAINTS) == null
                                && one.getExtensionValue(POLICY_MAPPINGS) == null)) {
            return;
        }
        try {
            PKIXParameters parameters =
                    new PKIXParameters(Set.of(new TrustAnchor(root, /* nameConstraints= */ null)));
            parameters.setRevocationEnabled(false);
            parameters.setPolicyQualifiersRejected(false);
            parameters.setDate(Date.from(now));
            var chain = CertificateFactory.getInstance("X.509").generateCertPath(path);
            var _ = CertPathValidator.getInstance("PKIX").validate(chain, parameters);
        } catch (GeneralSecurityException e) {
            throw new RefusedCertificate(
                    "x509: invalid policies: " + e.getMessage(), path.getLast());
        }
    }
}

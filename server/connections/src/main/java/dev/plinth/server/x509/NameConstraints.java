package dev.plinth.server.x509;

import io.netty.util.NetUtil;
import java.net.URI;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.ASN1String;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.jspecify.annotations.Nullable;

/**
 * Checks the name constraints of a CA, which limit the names for which it may issue certificates.
 * As in Go, constraints apply to alternative names only, never to the subject, and each type of
 * name has its own lists. The <i>base</i> of a constraint is the domain, network or mailbox that it
 * permits or excludes.
 */
final class NameConstraints {
    private static final Set<Integer> TYPES =
            Set.of(
                    GeneralName.dNSName,
                    GeneralName.iPAddress,
                    GeneralName.rfc822Name,
                    GeneralName.uniformResourceIdentifier);

    /** Bounds the work for one CA. */
    private static final int COMPARISONS_MAX = 250_000;

    private NameConstraints() {}

    /** Checks the names of all certificates below a CA that has constraints. */
    static void check(X509Certificate issuer, List<X509Certificate> below)
            throws RefusedCertificate {
        try {
            var constraints =
                    org.bouncycastle.asn1.x509.NameConstraints.getInstance(
                            Objects.requireNonNull(
                                    extension(issuer, ChainSearch.NAME_CONSTRAINTS)));
            List<GeneralName> permitted = bases(issuer, constraints.getPermittedSubtrees());
            List<GeneralName> excluded = bases(issuer, constraints.getExcludedSubtrees());
            List<GeneralName> names =
                    below.stream().flatMap(one -> alternativeNames(one).stream()).toList();
            if ((long) names.size() * (permitted.size() + excluded.size()) > COMPARISONS_MAX) {
                throw refused("too many names and constraints", issuer);
            }
            for (GeneralName name : names) {
                if (ofType(excluded, name).stream().anyMatch(base -> overlaps(name, base))) {
                    throw refused(describe(name) + " is excluded by a constraint", issuer);
                }
                List<GeneralName> bases = ofType(permitted, name);
                if (!bases.isEmpty() && bases.stream().noneMatch(base -> isIn(name, base))) {
                    throw refused(describe(name) + " is not permitted by any constraint", issuer);
                }
            }
        } catch (RuntimeException e) {
            // Bouncy Castle reports malformed input with several unchecked exceptions.
            throw refused("malformed name or constraint: " + e.getMessage(), issuer);
        }
    }

    private static byte @Nullable [] extension(X509Certificate certificate, String id) {
        byte[] wrapped = certificate.getExtensionValue(id);
        return wrapped == null ? null : ASN1OctetString.getInstance(wrapped).getOctets();
    }

    private static List<GeneralName> alternativeNames(X509Certificate certificate) {
        byte[] names = extension(certificate, CertificateNames.ALTERNATIVE_NAMES);
        return names == null ? List.of() : List.of(GeneralNames.getInstance(names).getNames());
    }

    /**
     * Returns the bases of the constraints whose type is in {@link #TYPES}. Other types are
     * ignored, or refused if the CA has marked the extension as critical.
     */
    private static List<GeneralName> bases(X509Certificate issuer, GeneralSubtree @Nullable [] all)
            throws RefusedCertificate {
        List<GeneralName> bases =
                all == null ? List.of() : Arrays.stream(all).map(GeneralSubtree::getBase).toList();
        List<GeneralName> known =
                bases.stream().filter(base -> TYPES.contains(base.getTagNo())).toList();
        if (known.size() < bases.size()
                && issuer.getCriticalExtensionOIDs().contains(ChainSearch.NAME_CONSTRAINTS)) {
            throw new RefusedCertificate(
                    "x509: unhandled critical extension: name constraints for other names than"
                            + " hosts, addresses, mailboxes and URIs",
                    issuer);
        }
        return known;
    }

    private static List<GeneralName> ofType(List<GeneralName> bases, GeneralName name) {
        return bases.stream().filter(base -> base.getTagNo() == name.getTagNo()).toList();
    }

    /**
     * Like {@link #isIn}, but also true for a wildcard if at least one of the hosts that it stands
     * for is within the constraint. This is the test for excluded names.
     */
    private static boolean overlaps(GeneralName name, GeneralName base) {
        if (name.getTagNo() == GeneralName.dNSName && stringValue(name).startsWith("*.")) {
            String parent = stringValue(base).substring(stringValue(base).indexOf('.') + 1);
            if (parent.equalsIgnoreCase(stringValue(name).substring(2))) {
                return true;
            }
        }
        return isIn(name, base);
    }

    private static boolean isIn(GeneralName name, GeneralName base) {
        return switch (name.getTagNo()) {
            case GeneralName.dNSName -> isInDomain(stringValue(name), stringValue(base));
            case GeneralName.iPAddress -> isInNetwork(bytes(name), bytes(base));
            case GeneralName.rfc822Name -> isMailboxIn(stringValue(name), stringValue(base));
            default -> isInDomain(host(stringValue(name)), stringValue(base));
        };
    }

    /**
     * Whether the host is in the domain. The domain "a.b" stands for itself and its subdomains,
     * ".a.b" for the subdomains only.
     */
    private static boolean isInDomain(String host, String domain) {
        if (Arrays.asList(host.split("\\.", -1)).contains("") || !host.matches("[!-~]+")) {
            throw new IllegalArgumentException(host);
        }
        String name = host.toLowerCase(Locale.ROOT);
        String base = domain.toLowerCase(Locale.ROOT);
        if (base.endsWith(".") || base.contains("..")) {
            throw new IllegalArgumentException(domain);
        }
        return base.isEmpty()
                || name.equals(base)
                || name.endsWith(base.startsWith(".") ? base : "." + base);
    }

    /** Whether the address is in the network, whose bytes are an address followed by a mask. */
    private static boolean isInNetwork(byte[] address, byte[] network) {
        if (network.length != 2 * address.length) {
            return false;
        }
        for (int i = 0; i < address.length; i++) {
            if (((address[i] ^ network[i]) & network[address.length + i]) != 0) {
                return false;
            }
        }
        return true;
    }

    /**
     * Whether a mailbox matches a base, which is a mailbox or a domain. A mailbox with quotes or
     * escapes is refused, because they would give it several spellings.
     */
    private static boolean isMailboxIn(String mailbox, String base) {
        if (!mailbox.matches("[^@\"\\\\]+@[^@]+")) {
            throw new IllegalArgumentException(mailbox);
        }
        int at = mailbox.indexOf('@');
        // The part before the at sign must match in case too.
        return base.contains("@")
                ? mailbox.equalsIgnoreCase(base) && base.startsWith(mailbox.substring(0, at))
                : isInDomain(mailbox.substring(at + 1), base);
    }

    /** The host of a URI. {@code URI.getHost} would not find a host with an underscore. */
    private static String host(String uri) {
        String authority = Objects.requireNonNullElse(URI.create(uri).getAuthority(), "");
        String host = authority.replaceFirst(".*@", "").replaceFirst(":\\d*$", "");
        if (host.isEmpty() || CertificateNames.parseAddress(host) != null) {
            throw new IllegalArgumentException(uri + " has no host name");
        }
        return host;
    }

    private static String stringValue(GeneralName name) {
        return ((ASN1String) name.getName()).getString();
    }

    private static byte[] bytes(GeneralName name) {
        return ASN1OctetString.getInstance(name.getName()).getOctets();
    }

    private static String describe(GeneralName name) {
        return name.getTagNo() == GeneralName.iPAddress
                ? "IP address " + NetUtil.bytesToIpAddress(bytes(name))
                : "\"" + stringValue(name) + "\"";
    }

    private static RefusedCertificate refused(String why, X509Certificate issuer) {
        return new RefusedCertificate(
                "x509: a root or intermediate certificate is not authorized to sign for this name: "
                        + why,
                issuer);
    }
}

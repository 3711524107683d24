package dev.plinth.server.x509;

import java.net.InetAddress;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import org.jspecify.annotations.Nullable;

/**
 * The names in a certificate. This record also checks whether they match a host.
 *
 * @param commonName common name of the subject, empty if there is none
 * @param hosts DNS names
 * @param addresses IP addresses
 */
public record CertificateNames(String commonName, List<String> hosts, List<InetAddress> addresses) {
    /** The object identifier of the extension subjectAltName. */
    static final String ALTERNATIVE_NAMES = "2.5.29.17";

    // The numbers of two types of subject alternative names.
    private static final int DNS_NAME = 2;
    private static final int IP_ADDRESS = 7;
    private static final Pattern LABEL = Pattern.compile("\\w[\\w-]*");

    /** Matches what may be an IP address: four numbers, or anything with a colon. */
    private static final Pattern ADDRESS = Pattern.compile("\\d+\\.\\d+\\.\\d+\\.\\d+|.*:.*");

    /** Reads the names. Fails if they are malformed. */
    public static CertificateNames of(X509Certificate certificate) throws RefusedCertificate {
        List<String> hosts = new ArrayList<>();
        List<InetAddress> addresses = new ArrayList<>();
        try {
            Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
            if (alternatives == null && certificate.getExtensionValue(ALTERNATIVE_NAMES) != null) {
                throw new CertificateParsingException("unreadable extension");
            }
            for (List<?> alternative : alternatives == null ? List.<List<?>>of() : alternatives) {
                Integer kind = (Integer) alternative.get(0);
                if (kind == DNS_NAME) {
                    hosts.add(String.valueOf(alternative.get(1)));
                } else if (kind == IP_ADDRESS) {
                    addresses.add(InetAddress.ofLiteral(String.valueOf(alternative.get(1))));
                }
            }
            return new CertificateNames(lastCommonName(certificate), hosts, addresses);
        } catch (CertificateParsingException | NamingException | IllegalArgumentException e) {
            throw new RefusedCertificate("x509: malformed names: " + e.getMessage(), certificate);
        }
    }

    /** The subject in quotes, for messages. */
    public static String subject(X509Certificate certificate) {
        return "\"" + certificate.getSubjectX500Principal().getName() + "\"";
    }

    /** The last common name, which is the one that Go uses. */
    private static String lastCommonName(X509Certificate certificate) throws NamingException {
        String found = "";
        // getRdns() returns the parts in the order of the certificate, the most general one first.
        for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
            Attribute names = part.toAttributes().get("CN");
            if (names != null && names.get(names.size() - 1) instanceof String name) {
                found = name;
            }
        }
        return found;
    }

    /** Fails unless the certificate is valid for the host, which is a name or an address. */
    public static void requireHost(X509Certificate certificate, String host)
            throws RefusedCertificate {
        CertificateNames names = of(certificate);
        if (names.isValidFor(host)) {
            return;
        }
        List<String> all = names.alternativeNames();
        throw new RefusedCertificate(
                all.isEmpty()
                        ? "x509: certificate is not valid for any names, but wanted to match %s (add a subjectAltName: the common name does not count)"
                                .formatted(host)
                        : "x509: certificate is valid for %s, not %s"
                                .formatted(String.join(", ", all), host),
                certificate);
    }

    /** The DNS names, then the addresses. */
    public List<String> alternativeNames() {
        return Stream.concat(hosts.stream(), addresses.stream().map(InetAddress::getHostAddress))
                .toList();
    }

    /** Whether the certificate is valid for the host, which is a name or an address. */
    public boolean isValidFor(String host) {
        InetAddress address = parseAddress(host);
        return address == null
                ? hosts.stream().anyMatch(name -> matches(name, host))
                : addresses.contains(address);
    }

    /**
     * Parses a host that is an IP address; null if it is a name. Java alone would also take {@code
     * 10.1} for an address.
     */
    public static @Nullable InetAddress parseAddress(String host) {
        try {
            return ADDRESS.matcher(host).matches() ? InetAddress.ofLiteral(host) : null;
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    /**
     * Whether a DNS name of a certificate matches a host. A leading {@code *} stands for exactly
     * one label of the host. Malformed names only match themselves.
     */
    private static boolean matches(String pattern, String host) {
        String wanted = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
        boolean hasWildcard = pattern.startsWith("*.");
        String withoutWildcard = hasWildcard ? pattern.substring(2) : pattern;
        if (!isHostName(wanted) || !isHostName(withoutWildcard)) {
            return !wanted.isEmpty()
                    && host.chars().allMatch(c -> c < 0x80)
                    && pattern.toLowerCase(Locale.ROOT).equals(host.toLowerCase(Locale.ROOT));
        }
        int dot = wanted.indexOf('.');
        return hasWildcard
                ? dot > 0 && wanted.substring(dot + 1).equalsIgnoreCase(withoutWildcard)
                : wanted.equalsIgnoreCase(withoutWildcard);
    }

    private static boolean isHostName(String name) {
        return Stream.of(name.split("\\.", -1)).allMatch(LABEL.asMatchPredicate());
    }
}

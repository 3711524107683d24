package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.x509.Purpose;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks TLS settings, and converts them to a {@link TlsProfile}, from which a TLS context is
 * built. The names of cipher suites are from IANA, as in the JDK and Go; we also accept two older
 * names from Go. The suites of TLS 1.3 are always on and cannot be chosen.
 */
final class TlsProfiles {
    private static final List<String> TLS13_SUITES =
            List.of(
                    "TLS_AES_128_GCM_SHA256",
                    "TLS_AES_256_GCM_SHA384",
                    "TLS_CHACHA20_POLY1305_SHA256");

    private static final List<String> DEFAULT_SUITES =
            List.of(
                    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
                    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
                    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
                    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
                    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
                    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
                    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
                    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
                    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA");

    /**
     * These names are accepted, but the JDK does not support most of them, so no connection will
     * use them.
     */
    private static final Set<String> WEAK_SUITES =
            Set.of(
                    "TLS_RSA_WITH_RC4_128_SHA",
                    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                    "TLS_RSA_WITH_AES_128_CBC_SHA",
                    "TLS_RSA_WITH_AES_256_CBC_SHA",
                    "TLS_RSA_WITH_AES_128_CBC_SHA256",
                    "TLS_RSA_WITH_AES_128_GCM_SHA256",
                    "TLS_RSA_WITH_AES_256_GCM_SHA384",
                    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
                    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
                    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
                    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256");

    /** Go's two older names, which lack the suffix {@code _SHA256}. */
    private static final Set<String> LEGACY_SUITE_NAMES =
            Set.of(
                    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
                    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305");

    private TlsProfiles() {}

    /** The profile of listeners that offer these protocols through ALPN. */
    static TlsProfile listening(TlsSettings settings, List<String> protocols) throws TlsException {
        return new TlsProfile(
                Purpose.SERVER,
                settings.certificate(),
                settings.key(),
                settings.demandsCertificate() ? trust(settings) : null,
                offer(settings, protocols));
    }

    /**
     * The profile of connections that this member opens. With auto TLS, the certificates are
     * self-signed, so the other side is not verified, as in etcd.
     */
    static TlsProfile dialing(TlsSettings settings) throws TlsException {
        return new TlsProfile(
                Purpose.CLIENT,
                settings.dialCertificate() == null
                        ? settings.certificate()
                        : settings.dialCertificate(),
                settings.dialKey() == null ? settings.key() : settings.dialKey(),
                settings.isAutoTls() ? null : trust(settings),
                offer(settings, List.of()));
    }

    private static TlsProfile.Trust trust(TlsSettings settings) {
        return new TlsProfile.Trust(
                settings.caFile(),
                settings.allowedNames(),
                settings.allowedHosts(),
                settings.isForPeers());
    }

    private static TlsProfile.Offer offer(TlsSettings settings, List<String> protocols)
            throws TlsException {
        check(settings);
        return new TlsProfile.Offer(versions(settings), cipherSuites(settings), protocols);
    }

    /**
     * Rejects contradictory settings.
     *
     * @throws TlsException with etcd's text
     */
    static void check(TlsSettings settings) throws TlsException {
        if (!settings.allowedNames().isEmpty() && !settings.allowedHosts().isEmpty()) {
            throw new TlsException(
                    "AllowedCNs and AllowedHostnames are mutually exclusive (cns=%s, hostnames=%s)"
                            .formatted(
                                    goList(settings.allowedNames()),
                                    goList(settings.allowedHosts())));
        }
        if ((settings.certificate() == null) != (settings.key() == null)) {
            throw new TlsException(
                    "KeyFile and CertFile must both be present[key: %s, cert: %s]"
                            .formatted(text(settings.key()), text(settings.certificate())));
        }
        // etcd's text, including its unmatched bracket.
        if ((settings.dialCertificate() == null) != (settings.dialKey() == null)) {
            throw new TlsException(
                    ("ClientKeyFile and ClientCertFile must both be present or both absent:"
                                    + " key: %s, cert: %s]")
                            .formatted(text(settings.dialKey()), text(settings.dialCertificate())));
        }
        // Throws if the name of a cipher suite is unknown.
        cipherSuites(settings);
    }

    private static String goList(List<String> words) {
        return words.stream()
                .map(word -> "\"" + word + "\"")
                .collect(Collectors.joining(" ", "[", "]"));
    }

    private static String text(@Nullable Path path) {
        return path == null ? "" : path.toString();
    }

    /**
     * The cipher suites to offer.
     *
     * @throws TlsException if a name is unknown
     */
    private static List<String> cipherSuites(TlsSettings settings) throws TlsException {
        List<String> suites = new ArrayList<>();
        List<String> versions = versions(settings);
        if (versions.contains("TLSv1.3")) {
            suites.addAll(TLS13_SUITES);
        }
        if (settings.cipherSuites().isEmpty()) {
            suites.addAll(DEFAULT_SUITES);
        }
        for (String name : settings.cipherSuites()) {
            if (TLS13_SUITES.contains(name)) {
                continue;
            }
            if (LEGACY_SUITE_NAMES.contains(name)) {
                suites.add(name + "_SHA256");
            } else if (DEFAULT_SUITES.contains(name) || WEAK_SUITES.contains(name)) {
                suites.add(name);
            } else {
                throw new TlsException("unexpected TLS cipher suite \"" + name + "\"");
            }
        }
        return suites;
    }

    /** The versions to offer, with the JDK's names. */
    private static List<String> versions(TlsSettings settings) {
        List<String> versions = new ArrayList<>();
        if (!settings.minVersion().equals("TLS1.3")) {
            versions.add("TLSv1.2");
        }
        if (!settings.maxVersion().equals("TLS1.2")) {
            versions.add("TLSv1.3");
        }
        return versions;
    }
}

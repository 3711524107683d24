package dev.plinth.server.config;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The TLS settings for one type of connection: with clients or with peers.
 *
 * @param certificate certificate for listeners, PEM; null for none
 * @param key its key, PEM
 * @param dialCertificate certificate for connections that this member opens; null to use the
 *     listeners'
 * @param dialKey its key
 * @param caFile CAs for the other side's certificates, PEM; null for the system's
 * @param crlFile revocation list, PEM or DER; null for none
 * @param demandsCertificate whether listeners require a certificate from the other side
 * @param allowedNames accepted common names; empty for all
 * @param allowedHosts the certificate must contain one of these host names; empty for all
 * @param checksAddress whether a certificate's names must match the sender's address
 * @param isForPeers whether the other side is a member, and so trusts the same CAs
 * @param isAutoTls whether to generate a certificate; then the other side's is not verified
 * @param validYears validity of a generated certificate
 * @param minVersion lowest version, {@code TLS1.2} or {@code TLS1.3}; empty for the default
 * @param maxVersion highest version; empty for the default
 * @param cipherSuites cipher suites for TLS 1.2 by their IANA names; empty for the default
 */
public record TlsSettings(
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable Path dialCertificate,
        @Nullable Path dialKey,
        @Nullable Path caFile,
        @Nullable Path crlFile,
        boolean demandsCertificate,
        List<String> allowedNames,
        List<String> allowedHosts,
        boolean checksAddress,
        boolean isForPeers,
        boolean isAutoTls,
        long validYears,
        String minVersion,
        String maxVersion,
        List<String> cipherSuites) {
    public TlsSettings {
        allowedNames = List.copyOf(allowedNames);
        allowedHosts = List.copyOf(allowedHosts);
        cipherSuites = List.copyOf(cipherSuites);
    }

    /**
     * The settings for clients. Like in etcd, configuring a CA means that clients need a
     * certificate.
     */
    static TlsSettings ofClients(FlagValues flags) {
        return new TlsSettings(
                flags.path("cert-file"),
                flags.path("key-file"),
                flags.path("client-cert-file"),
                flags.path("client-key-file"),
                flags.path("trusted-ca-file"),
                flags.path("client-crl-file"),
                flags.bool("client-cert-auth") || !flags.text("trusted-ca-file").isEmpty(),
                flags.words("client-cert-allowed-cn"),
                flags.words("client-cert-allowed-hostname"),
                /* checksAddress= */ false,
                /* isForPeers= */ false,
                isAutoTls(flags, /* prefix= */ ""),
                flags.number("self-signed-cert-validity"),
                flags.text("tls-min-version"),
                flags.text("tls-max-version"),
                flags.words("cipher-suites"));
    }

    /**
     * The settings for connections between members. Generated certificates are not signed by a CA,
     * so members that use them cannot require signed certificates from each other.
     */
    static TlsSettings ofPeers(FlagValues flags) {
        boolean isAutoTls = isAutoTls(flags, "peer-");
        return new TlsSettings(
                flags.path("peer-cert-file"),
                flags.path("peer-key-file"),
                flags.path("peer-client-cert-file"),
                flags.path("peer-client-key-file"),
                isAutoTls ? null : flags.path("peer-trusted-ca-file"),
                flags.path("peer-crl-file"),
                !isAutoTls
                        && (flags.bool("peer-client-cert-auth")
                                || !flags.text("peer-trusted-ca-file").isEmpty()),
                flags.words("peer-cert-allowed-cn"),
                flags.words("peer-cert-allowed-hostname"),
                !flags.bool("peer-skip-client-san-verification"),
                /* isForPeers= */ true,
                isAutoTls,
                flags.number("self-signed-cert-validity"),
                flags.text("tls-min-version"),
                flags.text("tls-max-version"),
                flags.words("cipher-suites"));
    }

    private static boolean isAutoTls(FlagValues flags, String prefix) {
        return flags.bool(prefix + "auto-tls")
                && flags.text(prefix + "cert-file").isEmpty()
                && flags.text(prefix + "key-file").isEmpty();
    }

    public boolean hasCertificate() {
        return certificate != null && key != null;
    }

    /** Returns these settings with a generated certificate for the listeners. */
    public TlsSettings withGeneratedCertificate(Path generatedCertificate, Path generatedKey) {
        return with(generatedCertificate, generatedKey, checksAddress);
    }

    /**
     * Returns these settings for listeners that check a certificate's names against the client's
     * address, such as those for metrics.
     */
    public TlsSettings withAddressCheck() {
        return with(certificate, key, /* newChecksAddress= */ true);
    }

    private TlsSettings with(
            @Nullable Path newCertificate, @Nullable Path newKey, boolean newChecksAddress) {
        return new TlsSettings(
                newCertificate,
                newKey,
                dialCertificate,
                dialKey,
                caFile,
                crlFile,
                demandsCertificate,
                allowedNames,
                allowedHosts,
                newChecksAddress,
                isForPeers,
                isAutoTls,
                validYears,
                minVersion,
                maxVersion,
                cipherSuites);
    }
}

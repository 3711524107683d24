package dev.plinth.proxy;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.observability.Log;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.tls.AutoTlsCertificate;
import dev.plinth.server.tls.ServerTls;
import dev.plinth.server.tls.TlsException;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.RefusedCertificate;
import dev.plinth.tools.client.TlsFlags;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The TLS settings of the gRPC proxy, toward the members and toward its clients. {@link #open}
 * reads them from the flags, and may generate a certificate for {@code --auto-tls}.
 *
 * @param toMembers for connections to members; null for plain text, unless an endpoint requires TLS
 * @param forClients for the listeners; null for plain text
 * @param toSelf for connections of the proxy to itself
 */
record ProxyTls(
        @Nullable TlsFiles toMembers, @Nullable ServerTls forClients, @Nullable TlsFiles toSelf) {
    static ProxyTls open(ParsedFlags flags, HostPort listen, Executor lookups, Log log)
            throws TlsException {
        TlsSettings given = listenerSettings(flags);
        boolean isSecure =
                given.certificate() != null
                        || given.key() != null
                        || given.caFile() != null
                        || given.isAutoTls();
        if (!isSecure) {
            return new ProxyTls(clusterTlsFiles(flags), /* forClients= */ null, /* toSelf= */ null);
        }
        // With --auto-tls and no certificate, this generates one in the data directory.
        TlsSettings settings =
                AutoTlsCertificate.addIfRequested(
                        given,
                        Path.of(flags.text("data-dir")).resolve("fixtures").resolve("proxy"),
                        List.of(listen.host()),
                        Instant.now(),
                        RandomGenerator.of("SecureRandom"),
                        log);
        return new ProxyTls(
                clusterTlsFiles(flags),
                ServerTls.open(
                        settings,
                        "client",
                        ServerTls.HTTP_PROTOCOLS,
                        lookups,
                        InstantSource.system(),
                        log),
                TlsFlags.files(
                        String.valueOf(settings.certificate()),
                        String.valueOf(settings.key()),
                        flags.text("trusted-ca-file"),
                        // No authority has signed a generated certificate.
                        /* skipsVerification= */ !given.hasCertificate()));
    }

    private static TlsSettings listenerSettings(ParsedFlags flags) {
        Path authorities = flags.path("trusted-ca-file");
        return new TlsSettings(
                flags.path("cert-file"),
                flags.path("key-file"),
                /* dialCertificate= */ null,
                /* dialKey= */ null,
                authorities,
                flags.path("client-crl-file"),
                /* demandsCertificate= */ authorities != null,
                /* allowedNames= */ List.of(), // empty accepts all
                /* allowedHosts= */ List.of(),
                /* checksAddress= */ false,
                /* isForPeers= */ false,
                flags.isOn("auto-tls"),
                flags.number("self-signed-cert-validity"),
                flags.text("tls-min-version"),
                flags.text("tls-max-version"),
                flags.texts("listen-cipher-suites"));
    }

    private static @Nullable TlsFiles clusterTlsFiles(ParsedFlags flags) throws TlsException {
        String certificate = flags.text("cert");
        String key = flags.text("key");
        String authorities = flags.text("cacert");
        boolean skipsVerification = flags.isOn("insecure-skip-tls-verify");
        if (certificate.isEmpty() != key.isEmpty()) {
            throw new TlsException(
                    "KeyFile and CertFile must both be present[key: %s, cert: %s]"
                            .formatted(key, certificate));
        }
        if (certificate.isEmpty() && authorities.isEmpty() && !skipsVerification) {
            return null;
        }
        if (!certificate.isEmpty()) {
            requireNoCommonName(certificate);
        }
        return TlsFlags.files(certificate, key, authorities, skipsVerification);
    }

    /**
     * Rejects a certificate with a common name. Members would take that for the user name, and all
     * clients of the proxy would have this user's rights.
     */
    private static void requireNoCommonName(String certificate) throws TlsException {
        try {
            X509Certificate leaf =
                    PemKeys.certificates(CredentialFiles.read(Path.of(certificate))).getFirst();
            String name = CertificateNames.of(leaf).commonName();
            if (!name.isEmpty()) {
                throw new TlsException(
                        "cert has non empty Common Name (%s): %s".formatted(name, certificate));
            }
        } catch (IOException | PemException | RefusedCertificate e) {
            throw new TlsException("cannot read " + certificate + ": " + e.getMessage(), e);
        }
    }
}

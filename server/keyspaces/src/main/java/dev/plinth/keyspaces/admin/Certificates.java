package dev.plinth.keyspaces.admin;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.RefusedCertificate;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads this member's TLS certificates, to check the server names of keyspaces and the protection
 * of the peer port. Each call reads the files again, because they may have been renewed.
 */
record Certificates(ServerConfig config) {
    private static final String RISK = ", so a tenant could read and change all keyspaces there";

    /** The names of the client ports' certificate; null if the operator has not given one. */
    @Nullable CertificateNames clientPortNames() throws IOException {
        Path file = config.clients().tls().certificate();
        try {
            return file == null ? null : CertificateNames.of(read(file).getFirst());
        } catch (RefusedCertificate e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
    }

    /**
     * Returns a test of whether clients accept the certificate for a server name. A renewed
     * certificate may lack a name that a keyspace uses.
     */
    Predicate<String> serverNameMatcher() {
        try {
            CertificateNames names = clientPortNames();
            return names == null ? _ -> true : names::isValidFor;
        } catch (IOException _) {
            // The member goes on with the previous certificate, and has logged that.
            return _ -> true;
        }
    }

    /**
     * Returns a finding for {@code plinth ctl doctor} if tenants, the clients of keyspaces, could
     * use the peer port. That port needs no login.
     */
    List<Diagnosis> peerPortFindings(List<KeyspaceEntry> keyspaces) {
        TlsSettings peers = config.peers().tls();
        TlsSettings clients = config.clients().tls();
        if (!peers.demandsCertificate()
                || !config.listeners().peer().stream()
                        .flatMap(url -> url.servedUrls().stream())
                        .allMatch(ListenUrl::isSecure)) {
            return finding(
                    clients.demandsCertificate() ? Severity.WARNING : Severity.NOTE,
                    "the peer port asks for no certificate" + RISK,
                    "Keep tenants off its network, or use https:// with --peer-trusted-ca-file.");
        }
        try {
            boolean allowsTenantName =
                    keyspaces.stream()
                            .flatMap(keyspace -> keyspace.address().clientNames().stream())
                            .anyMatch(peers.allowedNames()::contains);
            boolean allowListAdmitsTenants =
                    peers.allowedNames().isEmpty()
                            ? peers.allowedHosts().isEmpty()
                            : allowsTenantName;
            return clients.demandsCertificate()
                            && allowListAdmitsTenants
                            && peersTrustClientCa(peers.caFile(), clients.caFile())
                    ? finding(
                            Severity.WARNING,
                            "the peer port accepts the certificates of clients" + RISK,
                            "Give the members a CA of their own, or name only them in --peer-cert-allowed-cn.")
                    : List.of();
        } catch (IOException e) {
            return finding(
                    Severity.WARNING,
                    "cannot tell whom the peer port accepts: "
                            + SafeText.of(String.valueOf(e.getMessage())),
                    "Make the file readable again.");
        }
    }

    /**
     * Whether peers trust one of the clients' CAs, or its issuer. A null path stands for the
     * system's trusted CAs.
     */
    private static boolean peersTrustClientCa(
            @Nullable Path peerCaFile, @Nullable Path clientCaFile) throws IOException {
        if (peerCaFile == null || clientCaFile == null) {
            return peerCaFile == null && clientCaFile == null;
        }
        List<X509Certificate> clientCas = read(clientCaFile);
        for (X509Certificate peerCa : read(peerCaFile)) {
            for (X509Certificate clientCa : clientCas) {
                if (peerCa.getPublicKey().equals(clientCa.getPublicKey())
                        || hasIssued(peerCa, clientCa)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean hasIssued(X509Certificate issuer, X509Certificate certificate) {
        try {
            certificate.verify(issuer.getPublicKey());
            return true;
        } catch (GeneralSecurityException _) {
            return false;
        }
    }

    private static List<X509Certificate> read(Path file) throws IOException {
        try {
            List<X509Certificate> found = PemKeys.certificates(CredentialFiles.read(file));
            if (found.isEmpty()) {
                throw new IOException("it has no certificate");
            }
            return found;
        } catch (IOException | PemException e) {
            throw new IOException("cannot read " + file + ": " + e.getMessage(), e);
        }
    }

    private static List<Diagnosis> finding(Severity level, String text, String remedy) {
        return List.of(Diagnosis.of(level, KeyspaceFindings.TOPIC, text, remedy));
    }
}

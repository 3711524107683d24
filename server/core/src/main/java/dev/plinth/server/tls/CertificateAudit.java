package dev.plinth.server.tls;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.observability.Log;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.Purpose;
import dev.plinth.server.x509.RefusedCertificate;
import dev.plinth.server.x509.RevocationList;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds problems in a member's TLS files without starting the member, such as certificates that
 * expire soon or lack an advertised host. It uses the same code as a running member.
 */
public final class CertificateAudit {
    /** How serious a finding is. */
    public enum Level {
        OK,
        WARNING,
        ERROR
    }

    /**
     * One result.
     *
     * @param use the connections that the finding is about, such as {@code client port}
     */
    public record Finding(Level level, String use, String text) {}

    private interface Check {
        void run() throws GeneralSecurityException;
    }

    private static final Duration EXPIRY_WARNING_PERIOD = Duration.ofDays(30);

    private final InstantSource clock;
    private final Log log;
    private final List<Finding> findings = new ArrayList<>();

    private CertificateAudit(InstantSource clock, Log log) {
        this.clock = clock;
        this.log = log;
    }

    /**
     * Checks the files without opening any connection, and returns the findings. Empty if the
     * member has no TLS files.
     */
    public static List<Finding> run(ServerConfig config, InstantSource clock, Log log) {
        CertificateAudit audit = new CertificateAudit(clock, log);
        TlsSettings peers = config.peers().tls();
        audit.check(
                "client port",
                config.clients().tls(),
                Purpose.SERVER,
                config.cluster().advertiseClient());
        audit.check("peer port", peers, Purpose.SERVER, config.cluster().advertisePeer());
        audit.check("calls to peers", peers, Purpose.CLIENT, List.of());
        return List.copyOf(audit.findings);
    }

    private void check(
            String use, TlsSettings settings, Purpose purpose, List<ListenUrl> advertised) {
        try {
            TlsProfile profile =
                    purpose == Purpose.SERVER
                            ? TlsProfiles.listening(settings, ServerTls.HTTP_PROTOCOLS)
                            : TlsProfiles.dialing(settings);
            ReloadingTlsContext context = LoggingReloadListener.open(profile, clock, log);
            Identity own = context.identity();
            int before = findings.size();
            if (own != null) {
                checkOwnCertificate(use, settings, context, own);
                for (ListenUrl url : advertised) {
                    if (url.isSecure() && !url.isUnix()) {
                        reportIfFails(
                                use,
                                own,
                                () -> CertificateNames.requireHost(own.certificate(), url.host()));
                    }
                }
                checkPeerName(use, settings, profile, own);
                if (findings.size() == before) {
                    findings.add(
                            new Finding(
                                    Level.OK,
                                    use,
                                    own + " is valid until " + expiry(own.certificate())));
                }
            }
            if (own != null
                    && purpose == Purpose.SERVER
                    && settings.demandsCertificate()
                    && settings.caFile() == null) {
                findings.add(
                        new Finding(
                                Level.WARNING,
                                use,
                                "client-cert-auth is on without a trusted-ca-file, so this port accepts the certificates of the system's CAs, and no others"));
            }
            Authorities trusted = context.authorities();
            if (trusted.file() != null && purpose == Purpose.SERVER) {
                warnOfExpiry(use, trusted.file(), trusted.certificates());
            }
        } catch (TlsException e) {
            findings.add(new Finding(Level.ERROR, use, String.valueOf(e.getMessage())));
        }
    }

    private void checkOwnCertificate(
            String use, TlsSettings settings, ReloadingTlsContext context, Identity own) {
        // First check that a handshake is possible with this certificate. Then look for a flaw: a
        // reason for which the other end would refuse it.
        reportIfFails(use, own, () -> context.testHandshake(own));
        RefusedCertificate flaw = context.expectedRefusal(own);
        if (flaw == null) {
            warnOfExpiry(use, own.file(), own.chain());
        } else {
            findings.add(new Finding(Level.ERROR, use, own.file() + ": " + flaw.getMessage()));
        }
        Path crlFile = settings.crlFile();
        if (crlFile != null) {
            // Only peers check a member's own certificate against this revocation list. So pass an
            // empty chain for the client port, which checks just the list itself.
            List<X509Certificate> checkedChain = settings.isForPeers() ? own.chain() : List.of();
            reportIfFails(
                    use,
                    own,
                    () ->
                            new RevocationList(crlFile)
                                    .check(checkedChain.toArray(Certificate[]::new)));
        }
    }

    /**
     * Checks that this member's certificate has a name that the member itself allows for peers.
     * Peers usually have the same flags, so they would otherwise refuse it.
     */
    private void checkPeerName(String use, TlsSettings settings, TlsProfile profile, Identity own) {
        TlsProfile.Trust trust = profile.trust();
        if (settings.isForPeers() && trust != null) {
            reportIfFails(
                    use,
                    own,
                    () -> {
                        if (!trust.allows(CertificateNames.of(own.certificate()))) {
                            throw new RefusedCertificate(trust.refusalReason(), own.certificate());
                        }
                    });
        }
    }

    private void reportIfFails(String use, Identity own, Check check) {
        try {
            check.run();
        } catch (GeneralSecurityException e) {
            findings.add(new Finding(Level.ERROR, use, own.file() + ": " + e.getMessage()));
        }
    }

    private void warnOfExpiry(String use, Path file, List<X509Certificate> all) {
        Instant now = clock.instant();
        for (X509Certificate one : all) {
            if (expiry(one).isBefore(now.plus(EXPIRY_WARNING_PERIOD))) {
                String verb = expiry(one).isBefore(now) ? "expired" : "expires";
                findings.add(
                        new Finding(
                                Level.WARNING,
                                use,
                                "%s in %s %s at %s"
                                        .formatted(
                                                CertificateNames.subject(one),
                                                file,
                                                verb,
                                                expiry(one))));
            }
        }
    }

    private static Instant expiry(X509Certificate certificate) {
        return certificate.getNotAfter().toInstant();
    }
}

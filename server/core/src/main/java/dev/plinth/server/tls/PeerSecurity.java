package dev.plinth.server.tls;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.RefusedCertificate;
import java.time.InstantSource;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * TLS between members. Created at start, so that unusable files prevent the start.
 *
 * @param listening for the listeners on this member's peer URLs; null if none uses TLS
 * @param dialing for connections to other members' https URLs; null if there are no settings, and
 *     then we do not connect to such URLs
 */
public record PeerSecurity(@Nullable ServerTls listening, @Nullable ClientTls dialing) {
    /** Members do not negotiate a protocol with ALPN. */
    private static final List<String> NO_PROTOCOLS = List.of();

    /**
     * Reads the files, or generates a certificate if requested.
     *
     * @param lookups runs the DNS lookups for checking other members' certificates
     * @throws StartException if a URL uses TLS and there is no usable certificate
     */
    public static PeerSecurity open(
            ServerConfig config,
            InstantSource clock,
            RandomGenerator random,
            Executor lookups,
            Log log)
            throws StartException {
        List<ListenUrl> urls = config.listeners().peer();
        TlsSettings given = config.peers().tls();
        warnOfIgnoredTlsFlags(given, urls, log);
        if (config.peers().asksForAutoTls() && !given.isAutoTls()) {
            log.warn("ignoring peer auto TLS since certs given");
        }
        boolean listensWithTls = urls.stream().anyMatch(ListenUrl::isSecure);
        boolean dialsWithTls =
                listensWithTls
                        || given.isAutoTls()
                        || given.hasCertificate()
                        || given.caFile() != null
                        || given.dialCertificate() != null
                        || config.cluster().advertisePeer().stream().anyMatch(ListenUrl::isSecure);
        try {
            TlsSettings settings =
                    listensWithTls
                            ? AutoTlsCertificate.addIfRequested(
                                    given,
                                    AutoTlsCertificate.peerFolder(config.identity().dataDir()),
                                    hosts(urls),
                                    clock.instant(),
                                    random,
                                    log)
                            : given;
            ServerTls listening =
                    listensWithTls
                            ? ServerTls.open(settings, "peer", NO_PROTOCOLS, lookups, clock, log)
                            : null;
            if (listening != null) {
                warnOfMissingDomain(config, listening, log);
            }
            return new PeerSecurity(
                    listening, dialsWithTls ? ClientTls.open(settings, clock, log) : null);
        } catch (TlsException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Returns the TLS for a member without a log, which may get its peers' hosts from DNS. */
    public PeerSecurity forNewMember(ServerConfig config) {
        String domain = requiredDomain(config);
        return domain == null || dialing == null
                ? this
                : new PeerSecurity(listening, dialing.withServerName(domain));
    }

    /**
     * The domain for which a new member's peers need a certificate; null if their hosts count. An
     * SRV record can name any host, and the system's CAs certify that host for whoever owns it. As
     * in etcd, a CA file is taken to certify only members.
     */
    private static @Nullable String requiredDomain(ServerConfig config) {
        String domain = config.discovery().srvDomain();
        TlsSettings settings = config.peers().tls();
        return domain.isEmpty() || settings.caFile() != null || settings.isAutoTls()
                ? null
                : domain;
    }

    /** The members that have data keep working, so the mistake would show only much later. */
    private static void warnOfMissingDomain(ServerConfig config, ServerTls listening, Log log) {
        String domain = requiredDomain(config);
        Identity own = listening.tlsContext().identity();
        if (domain == null || own == null) {
            return;
        }
        try {
            CertificateNames.requireHost(own.certificate(), domain);
        } catch (RefusedCertificate e) {
            log.warn(
                    "new members will refuse this member's peer certificate, because it lacks the domain of --discovery-srv; add that to its subjectAltName, or set --peer-trusted-ca-file",
                    "cert-file",
                    own.file().toString(),
                    "error",
                    String.valueOf(e.getMessage()));
        }
    }

    /** The TLS contexts for both directions, which have the certificates and CAs in use. */
    public Stream<ReloadingTlsContext> tlsContexts() {
        return Stream.concat(
                Stream.ofNullable(listening).map(ServerTls::tlsContext),
                Stream.ofNullable(dialing).map(ClientTls::tlsContext));
    }

    private static List<String> hosts(List<ListenUrl> urls) {
        Set<String> hosts = new LinkedHashSet<>();
        urls.forEach(url -> hosts.add(url.host()));
        return List.copyOf(hosts);
    }

    private static void warnOfIgnoredTlsFlags(TlsSettings given, List<ListenUrl> urls, Log log) {
        for (ListenUrl url : urls) {
            if (url.isSecure()) {
                continue;
            }
            if (given.hasCertificate()) {
                log.warn(
                        "scheme is HTTP while key and cert files are present; ignoring key and"
                                + " cert files",
                        "peer-url",
                        url.text());
            }
            if (given.demandsCertificate()) {
                log.warn(
                        "scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client"
                                + " cert auth for this URL",
                        "peer-url",
                        url.text());
            }
        }
    }
}

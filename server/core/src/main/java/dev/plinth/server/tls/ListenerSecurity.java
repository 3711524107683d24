package dev.plinth.server.tls;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * TLS for the client listeners. Created at start, so that unusable files prevent the start.
 *
 * @param client for client URLs; null if no URL uses TLS
 * @param metrics for metrics URLs, where a client's certificate must match its address; null if no
 *     metrics URL uses TLS
 */
public record ListenerSecurity(@Nullable ServerTls client, @Nullable ServerTls metrics) {
    /**
     * Reads the files, or generates a certificate if requested.
     *
     * @param lookups runs the DNS lookups for checking clients' certificates
     * @throws StartException if a URL uses TLS and there is no usable certificate
     */
    public static ListenerSecurity open(
            ServerConfig config,
            InstantSource clock,
            RandomGenerator random,
            Executor lookups,
            Log log)
            throws StartException {
        ServerConfig.Listeners listeners = config.listeners();
        List<ListenUrl> clients = new ArrayList<>(listeners.client());
        clients.addAll(listeners.clientHttp());
        warnOfIgnoredTlsFlags(config, clients, log);
        boolean isClientSecure = clients.stream().anyMatch(ListenUrl::isSecure);
        boolean isMetricsSecure = listeners.metrics().stream().anyMatch(ListenUrl::isSecure);
        if (!isClientSecure && !isMetricsSecure) {
            return new ListenerSecurity(/* client= */ null, /* metrics= */ null);
        }
        TlsSettings given = config.clients().tls();
        if (config.clients().asksForAutoTls() && !given.isAutoTls()) {
            log.warn("ignoring client auto TLS since certs given");
        }
        try {
            TlsSettings settings =
                    AutoTlsCertificate.addIfRequested(
                            given,
                            AutoTlsCertificate.clientFolder(config.identity().dataDir()),
                            hosts(clients),
                            clock.instant(),
                            random,
                            log);
            return new ListenerSecurity(
                    isClientSecure
                            ? ServerTls.open(
                                    settings,
                                    "client",
                                    ServerTls.HTTP_PROTOCOLS,
                                    lookups,
                                    clock,
                                    log)
                            : null,
                    isMetricsSecure
                            ? ServerTls.open(
                                    settings.withAddressCheck(),
                                    "metrics",
                                    ServerTls.HTTP_PROTOCOLS,
                                    lookups,
                                    clock,
                                    log)
                            : null);
        } catch (TlsException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /** The TLS contexts of the listeners, which have the certificates and CAs in use. */
    public Stream<ReloadingTlsContext> tlsContexts() {
        return Stream.of(client, metrics).filter(Objects::nonNull).map(ServerTls::tlsContext);
    }

    /** TLS for a client URL; null if the URL does not use TLS. */
    public @Nullable ServerTls forClientUrl(ListenUrl url) {
        if (client == null || !url.isSecure()) {
            return null;
        }
        // If a URL without TLS shares this listener, it must accept both kinds of connections.
        return url.plain() == null ? client : client.allowingPlainText();
    }

    /** TLS for a metrics URL. */
    public @Nullable ServerTls forMetricsUrl(ListenUrl url) {
        return url.isSecure() ? metrics : null;
    }

    private static List<String> hosts(List<ListenUrl> urls) {
        Set<String> hosts = new LinkedHashSet<>();
        for (ListenUrl url : urls) {
            hosts.add(url.isUnix() ? "localhost" : url.host());
        }
        return List.copyOf(hosts);
    }

    private static void warnOfIgnoredTlsFlags(ServerConfig config, List<ListenUrl> urls, Log log) {
        boolean hasKey = config.clients().tls().hasCertificate();
        for (ListenUrl listener : urls) {
            // If a URL without TLS shares the listener of a secure one, warn about that URL.
            ListenUrl url = Objects.requireNonNullElse(listener.plain(), listener);
            if (url.isSecure()) {
                continue;
            }
            if (hasKey) {
                log.warn(
                        "scheme is http or unix while key and cert files are present; ignoring key"
                                + " and cert files",
                        "client-url",
                        url.text());
            }
            if (config.clients().hasClientCertAuth()) {
                log.warn(
                        "scheme is http or unix while --client-cert-auth is enabled; ignoring"
                                + " client cert auth for this URL",
                        "client-url",
                        url.text());
            }
        }
    }
}

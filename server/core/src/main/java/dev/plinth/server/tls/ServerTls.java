package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.handshake.TlsEngineSelector;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.RefusedCertificate;
import dev.plinth.server.x509.RevocationList;
import io.netty.channel.Channel;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLException;

/** TLS for accepted connections. Thread-safe. */
public final class ServerTls {
    /** The protocols for ALPN: HTTP/2, and HTTP/1.1 for clients that do not support it. */
    public static final List<String> HTTP_PROTOCOLS = List.of("h2", "http/1.1");

    static final int HANDSHAKE_TIMEOUT_MILLIS = 10_000;

    private final ReloadingTlsContext tlsContext;
    private final TlsSettings settings;
    private final PostHandshakeCheck.Rules rules;
    private final boolean isOptional;

    private ServerTls(
            ReloadingTlsContext tlsContext,
            TlsSettings settings,
            PostHandshakeCheck.Rules rules,
            boolean isOptional) {
        this.tlsContext = tlsContext;
        this.settings = settings;
        this.rules = rules;
        this.isOptional = isOptional;
    }

    /**
     * Reads the files. As in etcd, a certificate that others will refuse does not prevent the
     * start.
     *
     * @param listenerType type of listener, {@code client}, {@code metrics} or {@code peer}, for
     *     the log
     * @param protocols protocols to offer through ALPN; the first one that both sides support is
     *     used
     * @param lookups runs DNS lookups
     * @throws TlsException if the settings are contradictory or a file is unusable
     */
    public static ServerTls open(
            TlsSettings settings,
            String listenerType,
            List<String> protocols,
            Executor lookups,
            InstantSource clock,
            Log log)
            throws TlsException {
        TlsProfiles.check(settings);
        if (!settings.hasCertificate()) {
            throw new TlsException("no certificate and key for " + listenerType + " listeners");
        }
        ReloadingTlsContext tlsContext =
                LoggingReloadListener.open(TlsProfiles.listening(settings, protocols), clock, log);
        Identity identity = Objects.requireNonNull(tlsContext.identity());
        RefusedCertificate flaw = tlsContext.expectedRefusal(identity);
        if (flaw != null) {
            log.warn(
                    "others may refuse the certificate of the " + listenerType + " endpoint",
                    "cert-file",
                    identity.file().toString(),
                    "error",
                    flaw.getMessage());
        }
        try {
            // Build the TLS context now, so that an error prevents the start.
            var _ = tlsContext.context(/* host= */ "");
        } catch (SSLException e) {
            throw new TlsException(
                    "TLS cannot be set up with " + identity + ": " + e.getMessage(), e);
        }
        // The reason why the faster BoringSSL cannot use this certificate, if there is one.
        String obstacle = TlsEngine.whyNotBoringSsl(identity.certificate());
        if (obstacle != null) {
            log.info(
                    "the " + listenerType + " endpoint uses the JDK's TLS engine",
                    "reason",
                    obstacle);
        }
        Path crlFile = settings.crlFile();
        return new ServerTls(
                tlsContext,
                settings,
                new PostHandshakeCheck.Rules(
                        listenerType,
                        crlFile == null ? null : new RevocationList(crlFile),
                        settings.checksAddress(),
                        tlsContext.fallbacks(),
                        lookups,
                        new LogRateLimiter(clock),
                        new HandshakeCounts(),
                        log),
                /* isOptional= */ false);
    }

    /** Returns a copy for a listener that also accepts connections without TLS. */
    ServerTls allowingPlainText() {
        return new ServerTls(tlsContext, settings, rules, /* isOptional= */ true);
    }

    /**
     * Sets up a connection that a listener has accepted. If TLS is optional there, the client's
     * first byte decides.
     *
     * @param addHandlersAfterTls adds the handlers that follow TLS
     * @param addPlainHandlers adds the handlers of a connection without TLS
     */
    public void accept(Channel connection, Runnable addHandlersAfterTls, Runnable addPlainHandlers)
            throws SSLException {
        if (isOptional) {
            connection
                    .pipeline()
                    .addLast(new OptionalTls(this, addHandlersAfterTls, addPlainHandlers));
        } else {
            addTlsHandlers(connection);
            addHandlersAfterTls.run();
        }
    }

    public HandshakeCounts.Snapshot handshakes() {
        return rules.counts().snapshot();
    }

    /** The certificate, CAs and settings of this listener. */
    public ReloadingTlsContext tlsContext() {
        return tlsContext;
    }

    /**
     * Adds TLS at the end of a connection's pipeline. The following handlers see decrypted data,
     * and only from accepted clients.
     */
    public void addTlsHandlers(Channel connection) throws SSLException {
        ChannelPipeline pipeline = connection.pipeline();
        String host = PostHandshakeCheck.host(connection);
        pipeline.addLast(new ServerNameSniffer());
        // BoringSSL refuses some good client certificates, so TlsEngineSelector chooses between it
        // and the JDK's engine for each connection.
        if (settings.demandsCertificate()) {
            pipeline.addLast(new TlsEngineSelector(tlsContext, settings.isForPeers(), host));
        } else {
            SslHandler handler = tlsContext.context(host).newHandler(connection.alloc());
            handler.setHandshakeTimeoutMillis(0);
            pipeline.addLast(handler);
        }
        pipeline.addLast(new HandshakeDeadline(HANDSHAKE_TIMEOUT_MILLIS));
        pipeline.addLast(new PostHandshakeCheck(rules));
    }
}

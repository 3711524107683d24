package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.EngineSelector;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.sockets.TlsFastPath;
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
    public static final List<String> HTTP = List.of("h2", "http/1.1");

    static final int HANDSHAKE_MILLIS = 10_000;

    private final ReloadingTlsContext side;
    private final TlsSettings settings;
    private final AcceptedConnection.Rules rules;
    private final boolean isOptional;

    private ServerTls(
            ReloadingTlsContext side,
            TlsSettings settings,
            AcceptedConnection.Rules rules,
            boolean isOptional) {
        this.side = side;
        this.settings = settings;
        this.rules = rules;
        this.isOptional = isOptional;
    }

    /**
     * Reads the files. As in etcd, a certificate that others will refuse does not prevent the
     * start.
     *
     * @param endpoint type of listener, {@code client}, {@code metrics} or {@code peer}, for the
     *     log
     * @param protocols protocols to offer through ALPN; the first one that both sides support is
     *     used
     * @param lookups runs DNS lookups
     * @throws TlsException if the settings are contradictory or a file is unusable
     */
    public static ServerTls open(
            TlsSettings settings,
            String endpoint,
            List<String> protocols,
            Executor lookups,
            InstantSource clock,
            Log log)
            throws TlsException {
        TlsProfiles.check(settings);
        if (!settings.hasCertificate()) {
            throw new TlsException("no certificate and key for " + endpoint + " listeners");
        }
        ReloadingTlsContext side =
                LoggingReloadListener.open(TlsProfiles.listening(settings, protocols), clock, log);
        Identity own = Objects.requireNonNull(side.identity());
        RefusedCertificate flaw = side.flaw(own);
        if (flaw != null) {
            log.warn(
                    "others may refuse the certificate of the " + endpoint + " endpoint",
                    "cert-file",
                    own.file().toString(),
                    "error",
                    flaw.getMessage());
        }
        try {
            // Build the TLS context now, so that an error prevents the start.
            var _ = side.context(/* host= */ "");
        } catch (SSLException e) {
            throw new TlsException("TLS cannot be set up with " + own + ": " + e.getMessage(), e);
        }
        // The reason why the faster BoringSSL cannot use this certificate, if there is one.
        String obstacle = TlsEngine.obstacle(own.certificate());
        if (obstacle != null) {
            log.info("the " + endpoint + " endpoint uses the JDK's TLS engine", "reason", obstacle);
        }
        Path revoked = settings.revoked();
        return new ServerTls(
                side,
                settings,
                new AcceptedConnection.Rules(
                        endpoint,
                        revoked == null ? null : new RevocationList(revoked),
                        settings.matchesAddress(),
                        side.fallbacks(),
                        lookups,
                        new LogRateLimiter(clock),
                        log),
                /* isOptional= */ false);
    }

    /** Returns a copy for a listener that also accepts connections without TLS. */
    ServerTls optional() {
        return new ServerTls(side, settings, rules, /* isOptional= */ true);
    }

    /**
     * Sets up a connection that a listener has accepted. If TLS is optional there, the client's
     * first byte decides.
     *
     * @param secured adds the handlers that follow TLS
     * @param plain adds the handlers of a connection without TLS
     */
    public void accept(Channel connection, Runnable secured, Runnable plain) throws SSLException {
        if (isOptional) {
            connection.pipeline().addLast(new OptionalTls(this, secured, plain));
        } else {
            secure(connection);
            secured.run();
        }
    }

    /** The certificate, CAs and settings of this listener. */
    public ReloadingTlsContext side() {
        return side;
    }

    /**
     * Adds TLS at the end of a connection's pipeline. The following handlers see decrypted data,
     * and only from accepted clients.
     */
    public void secure(Channel connection) throws SSLException {
        ChannelPipeline pipeline = connection.pipeline();
        String host = AcceptedConnection.host(connection);
        pipeline.addLast(new ServerNameSniffer());
        // BoringSSL refuses some good client certificates, so EngineSelector chooses between it and
        // the JDK's engine for each connection.
        if (settings.demandsCertificate()) {
            TlsFastPath.addAround(
                    new EngineSelector(side, settings.isForPeers(), host, HANDSHAKE_MILLIS),
                    pipeline);
        } else {
            SslHandler handler = side.context(host).newHandler(connection.alloc());
            handler.setHandshakeTimeoutMillis(HANDSHAKE_MILLIS);
            TlsFastPath.addAround(handler, pipeline);
        }
        pipeline.addLast(new AcceptedConnection(rules));
    }
}

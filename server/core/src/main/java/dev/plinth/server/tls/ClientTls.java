package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.DialingSslContext;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.observability.Log;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.time.InstantSource;
import javax.net.ssl.SSLException;

/** TLS for connections that this member opens. Thread-safe. */
public final class ClientTls {
    private final DialingSslContext sslContext;

    private ClientTls(DialingSslContext sslContext) {
        this.sslContext = sslContext;
    }

    /**
     * Reads the certificate, key and CA files that the settings name.
     *
     * @throws TlsException if the settings are contradictory or a file is unusable
     */
    public static ClientTls open(TlsSettings settings, InstantSource clock, Log log)
            throws TlsException {
        ReloadingTlsContext context =
                LoggingReloadListener.open(TlsProfiles.dialing(settings), clock, log);
        try {
            return new ClientTls(
                    new DialingSslContext(
                            context, why -> log.warn("cannot connect to a peer", "error", why)));
        } catch (SSLException e) {
            throw new TlsException("TLS cannot be set up: " + e.getMessage(), e);
        }
    }

    /** The certificate, CAs and settings of these connections. */
    public ReloadingTlsContext tlsContext() {
        return sslContext.reloadingContext();
    }

    /**
     * Adds TLS at the end of a connection's pipeline.
     *
     * @param host the host that we connect to; its certificate must contain this name
     */
    public void secure(Channel connection, String host, int port) {
        SslHandler handler = sslContext.newHandler(connection.alloc(), host, port);
        handler.setHandshakeTimeoutMillis(ServerTls.HANDSHAKE_TIMEOUT_MILLIS);
        // observeHandshake() adds a handler that records the outcome of the handshake, and returns
        // the connection.
        sslContext.observeHandshake(connection).pipeline().addLast(handler);
    }
}

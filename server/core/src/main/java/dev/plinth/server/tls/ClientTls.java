package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.DialingSslContext;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.observability.Log;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.time.InstantSource;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** TLS for connections that this member opens. Thread-safe. */
public final class ClientTls {
    private final DialingSslContext sslContext;

    /** The name that each server's certificate must have; null for the host that we connect to. */
    private final @Nullable String serverName;

    private ClientTls(DialingSslContext sslContext, @Nullable String serverName) {
        this.sslContext = sslContext;
        this.serverName = serverName;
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
                            context, why -> log.warn("cannot connect to a peer", "error", why)),
                    /* serverName= */ null);
        } catch (SSLException e) {
            throw new TlsException("TLS cannot be set up: " + e.getMessage(), e);
        }
    }

    /** Returns a copy that asks each server for a certificate with this name, whatever its host. */
    ClientTls withServerName(String name) {
        return new ClientTls(sslContext, name);
    }

    /** The certificate, CAs and settings of these connections. */
    public ReloadingTlsContext tlsContext() {
        return sslContext.reloadingContext();
    }

    /**
     * Adds TLS at the end of a connection's pipeline.
     *
     * @param host the host that we connect to; its certificate must contain this name, unless
     *     {@link #withServerName} has set another
     */
    public void secure(Channel connection, String host, int port) {
        String name = serverName == null ? host : serverName;
        SslHandler handler = sslContext.newHandler(connection.alloc(), name, port);
        handler.setHandshakeTimeoutMillis(ServerTls.HANDSHAKE_TIMEOUT_MILLIS);
        // observeHandshake() adds a handler that records the outcome of the handshake, and returns
        // the connection.
        sslContext.observeHandshake(connection).pipeline().addLast(handler);
    }
}

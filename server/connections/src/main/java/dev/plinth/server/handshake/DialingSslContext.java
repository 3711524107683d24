package dev.plinth.server.handshake;

import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.RefusedCertificate;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSessionContext;

/**
 * The TLS context for outgoing connections. It extends {@link SslContext} because gRPC accepts
 * nothing else, but it creates each engine from the current content of the certificate files. It
 * also remembers why handshakes fail, which gRPC does not tell a call that waits for a connection.
 *
 * <p>Thread-safe.
 */
public final class DialingSslContext extends SslContext {
    /**
     * Limits {@link #failures}. Only a successful connection removes an entry, so the entry of a
     * server that has left the cluster would stay for ever.
     */
    private static final int SERVERS_MAX = 64;

    private static final Pattern WITH_PORT = Pattern.compile("([^:]*):(\\d{1,5})");

    private final ReloadingTlsContext reloadingContext;

    /**
     * The context that the files gave when this object was created. It is only used for the getters
     * of cipher suites, ALPN and sessions.
     */
    private final SslContext initialContext;

    private final Consumer<String> onFailure;
    private volatile Runnable onFallback = () -> {};

    /** Why the last connection to each server failed. */
    private final Map<String, String> failures = new ConcurrentHashMap<>();

    /**
     * Creates the context.
     *
     * @param reloadingContext reads the certificate files, and makes the Netty contexts to which
     *     this one delegates
     * @param onFailure is told why a server cannot be reached, but only when the reason changes
     */
    public DialingSslContext(ReloadingTlsContext reloadingContext, Consumer<String> onFailure)
            throws SSLException {
        this.reloadingContext = reloadingContext;
        this.initialContext = reloadingContext.context(/* host= */ "");
        this.onFailure = onFailure;
    }

    /**
     * Sets what runs after a handshake with BoringSSL has failed. It should connect again at once,
     * because the next connection gets the JDK's engine and may succeed; see {@link
     * EngineFallbacks}.
     */
    public void onFallback(Runnable reconnect) {
        onFallback = reconnect;
    }

    public ReloadingTlsContext reloadingContext() {
        return reloadingContext;
    }

    /** Why servers cannot be reached at present, one message for each. */
    public List<String> failures() {
        return failures.values().stream().sorted().toList();
    }

    /**
     * Adds a handler to a new connection that records the outcome of its handshake. The TLS handler
     * may be added later. Returns the connection.
     */
    public <C extends Channel> C observeHandshake(C connection) {
        connection.pipeline().addFirst(new ObserverInstaller());
        return connection;
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator alloc, String host, int port) {
        // gRPC passes host and port together if java.net.URI cannot separate them, as in etcd_1:1.
        Matcher hostAndPort = WITH_PORT.matcher(host);
        if (port < 0 && hostAndPort.matches()) {
            return newEngine(alloc, hostAndPort.group(1), Integer.parseInt(hostAndPort.group(2)));
        }
        String name = host.isEmpty() ? "localhost" : host;
        try {
            return reloadingContext.context(name + ":" + port).newEngine(alloc, name, port);
        } catch (SSLException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator alloc) {
        throw new UnsupportedOperationException("a server cannot be verified without its name");
    }

    @Override
    public boolean isClient() {
        return true;
    }

    @Override
    public List<String> cipherSuites() {
        return initialContext.cipherSuites();
    }

    @Override
    @SuppressWarnings("deprecation") // gRPC looks here for HTTP/2
    public io.netty.handler.ssl.ApplicationProtocolNegotiator applicationProtocolNegotiator() {
        return initialContext.applicationProtocolNegotiator();
    }

    @Override
    public SSLSessionContext sessionContext() {
        return initialContext.sessionContext();
    }

    private void reportFailure(String server, Throwable cause) {
        String reason = HandshakeErrors.ofHandshake(cause);
        if (reason.startsWith(Alerts.REMOTE_ERROR_PREFIX)) {
            Identity clientIdentity = reloadingContext.identity();
            RefusedCertificate flaw =
                    clientIdentity == null
                            ? null
                            : reloadingContext.expectedRefusal(clientIdentity);
            reason =
                    "the server refused the handshake (%s), and its log says why; client certificate: %s%s"
                            .formatted(
                                    reason,
                                    clientIdentity == null ? "none" : clientIdentity,
                                    flaw == null ? "" : "; " + flaw.getMessage());
        }
        // Port 0 stands for a Unix socket, and is left out.
        String message = "TLS with " + server.replaceFirst(":0$", "") + " failed: " + reason;
        if (failures.size() >= SERVERS_MAX) {
            failures.clear();
        }
        String before = failures.put(server, message);
        // The comparison ignores digits, because some reasons contain the current time.
        if (before == null || !before.replaceAll("\\d", "").equals(message.replaceAll("\\d", ""))) {
            onFailure.accept(message);
        }
    }

    /**
     * Waits for the server's first bytes, by which time the TLS handler exists, and then adds a
     * {@link HandshakeObserver} behind that handler.
     */
    private final class ObserverInstaller extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            ChannelHandlerContext tls = ctx.pipeline().context(SslHandler.class);
            if (tls != null) {
                ctx.pipeline()
                        .addAfter(
                                tls.name(),
                                /* name= */ null,
                                new HandshakeObserver(((SslHandler) tls.handler()).engine()))
                        .remove(this);
            }
            ctx.fireChannelRead(message);
        }
    }

    /**
     * Records whether the handshake succeeds. It stays until the first decrypted data arrives,
     * because in TLS 1.3 a server refuses a certificate only after the client's handshake has
     * succeeded.
     */
    private final class HandshakeObserver extends ChannelInboundHandlerAdapter {
        /**
         * The server's host and port, as passed to {@link #newEngine}. The connection's address may
         * be that of a proxy.
         */
        private final String server;

        private final SSLEngine engine;
        private boolean isEstablished;
        private boolean hasFailed;

        HandshakeObserver(SSLEngine engine) {
            this.server = engine.getPeerHost() + ":" + engine.getPeerPort();
            this.engine = engine;
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            failures.remove(server);
            ctx.pipeline().remove(this);
            ctx.fireChannelRead(message);
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess()) {
                    isEstablished = true;
                    reloadingContext.fallbacks().recordSuccess(server, engine);
                } else {
                    handleFailure(ctx, handshake.cause());
                }
            }
            ctx.fireUserEventTriggered(event);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            handleFailure(ctx, cause);
            ctx.fireExceptionCaught(cause);
        }

        private void handleFailure(ChannelHandlerContext ctx, Throwable cause) {
            if (hasFailed || HandshakeErrors.findCause(cause, SSLException.class) == null) {
                return;
            }
            hasFailed = true;
            // recordFailure() returns true if the next attempt may succeed with the other engine.
            if (!isEstablished
                    && reloadingContext.fallbacks().recordFailure(server, engine, cause)) {
                ctx.channel().closeFuture().addListener(_ -> ctx.executor().execute(onFallback));
            } else {
                reportFailure(server, cause);
            }
        }
    }
}

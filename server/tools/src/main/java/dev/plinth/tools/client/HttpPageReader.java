package dev.plinth.tools.client;

import dev.plinth.client.engine.EventLoops;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.timeout.ReadTimeoutException;
import io.netty.handler.timeout.ReadTimeoutHandler;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.security.GeneralSecurityException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads a member's HTTP pages, such as its metrics, with the same proxy and TLS settings as the
 * tool's gRPC calls.
 */
public final class HttpPageReader {
    private static final int PAGE_BYTES_MAX = 256 << 20;

    private HttpPageReader() {}

    /** Reads a page with the TLS files of a client. */
    public static byte[] read(
            String endpoint, String path, ClientSettings settings, int timeoutMillis)
            throws IOException {
        return read(endpoint, path, settings.tls(), timeoutMillis);
    }

    /**
     * Returns the body of a member's page, whatever the HTTP status is.
     *
     * @param path begins with a slash
     * @param tls null for plain text, unless the endpoint's scheme asks for TLS
     * @param timeoutMillis limit for connecting, and for each wait for data
     * @throws IOException with the URL and the reason
     */
    public static byte[] read(
            String endpoint, String path, @Nullable TlsFiles tls, int timeoutMillis)
            throws IOException {
        String url = endpoint + path;
        try (EventLoops loops = EventLoops.selector()) {
            Endpoint parsedEndpoint = Endpoint.of(endpoint, tls != null);
            boolean isSecure = parsedEndpoint.usesTls(tls != null);
            Endpoint server = parsedEndpoint.withTls(isSecure);
            url = server.text() + path;
            // Use the JDK's TLS engine, because it accepts every kind of certificate.
            SslContext context =
                    isSecure
                            ? (tls == null ? TlsFiles.NONE : tls).httpContext().jdkContext()
                            : null;
            String serverName =
                    tls == null || tls.serverName() == null ? server.host() : tls.serverName();
            Exchange exchange = new Exchange(server, path, context, serverName, timeoutMillis);
            // Always pass isSecure, so that HTTPS_PROXY applies even without TLS, as it does for
            // the gRPC calls.
            new Connector(
                            RouteResolver.of(System.getenv()),
                            Sockets.forNio(timeoutMillis),
                            /* onProxyBypass= */ null)
                    .connect(server, /* isSecure= */ true, loops.group().next(), exchange::addTo)
                    .addListener(done -> {
                        if (!done.isSuccess()) {
                            exchange.page.completeExceptionally(done.cause());
                        }
                    });
            return exchange.page.get();
        } catch (ExecutionException e) {
            throw new IOException("cannot read " + url + ": " + HandshakeErrors.ofHandshake(e), e);
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw new IOException("cannot read " + url + ": " + e.getMessage(), e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("cannot read " + url + ": interrupted");
        }
    }

    /** Sends the request and collects the response. */
    private static final class Exchange extends SimpleChannelInboundHandler<FullHttpResponse> {
        private final CompletableFuture<byte[]> page = new CompletableFuture<>();
        private final Endpoint server;
        private final String path;
        private final @Nullable SslContext tls;
        private final String serverName;
        private final int timeoutMillis;

        Exchange(
                Endpoint server,
                String path,
                @Nullable SslContext tls,
                String serverName,
                int timeoutMillis) {
            this.server = server;
            this.path = path;
            this.tls = tls;
            this.serverName = serverName;
            this.timeoutMillis = timeoutMillis;
        }

        void addTo(Channel connection) {
            ChannelPipeline handlers = connection.pipeline();
            handlers.addLast(new ReadTimeoutHandler(timeoutMillis, TimeUnit.MILLISECONDS));
            if (tls != null) {
                handlers.addLast(tls.newHandler(connection.alloc(), serverName, server.port()));
            }
            handlers.addLast(new HttpClientCodec(), new HttpObjectAggregator(PAGE_BYTES_MAX), this);
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) {
            var request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, path);
            request.headers()
                    .set(HttpHeaderNames.HOST, server.isUnix() ? "localhost" : server.authority())
                    .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
            var _ = ctx.writeAndFlush(request);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, FullHttpResponse response) {
            if (response.decoderResult().isSuccess()) {
                page.complete(ByteBufUtil.getBytes(response.content()));
            } else {
                page.completeExceptionally(new IOException("malformed response"));
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            page.completeExceptionally(
                    cause instanceof ReadTimeoutException
                            ? new IOException("no response within " + timeoutMillis + " ms")
                            : cause);
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            page.completeExceptionally(new IOException("the connection was closed"));
        }
    }
}

package dev.plinth.server.clients.http;

import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.PlainHttp;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.shared.tls.ServerTls;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ApplicationProtocolNegotiationHandler;
import java.io.IOException;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * A listener for HTTP without gRPC: HTTP/1.1, and with TLS also HTTP/2. gRPC clients cannot use it.
 */
public final class HttpListener implements AutoCloseable {
    private final Channel channel;

    private HttpListener(Channel channel) {
        this.channel = channel;
    }

    /**
     * Starts listening, without a limit for the number of connections.
     *
     * @param tls for encrypted connections; null for plain ones
     * @throws IOException if the address cannot be bound
     */
    public static HttpListener start(
            SocketAddress address, SocketLoops transport, @Nullable ServerTls tls, PlainHttp http)
            throws IOException {
        return start(address, transport, tls, http, null);
    }

    /**
     * Starts listening.
     *
     * @param tls for encrypted connections; null for plain ones
     * @param connections counts the connections; null for no limit
     * @throws IOException if the address cannot be bound
     */
    public static HttpListener start(
            SocketAddress address,
            SocketLoops transport,
            @Nullable ServerTls tls,
            PlainHttp http,
            @Nullable ConnectionLimit connections)
            throws IOException {
        ServerBootstrap bootstrap =
                transport
                        .bootstrap(address, connections)
                        .childHandler(
                                new ChannelInitializer<Channel>() {
                                    @Override
                                    protected void initChannel(Channel connection)
                                            throws Exception {
                                        ChannelPipeline pipeline = connection.pipeline();
                                        if (tls == null) {
                                            http.serve(pipeline);
                                        } else {
                                            tls.accept(
                                                    connection,
                                                    () -> pipeline.addLast(new Negotiated(http)),
                                                    () -> http.serve(pipeline));
                                        }
                                    }
                                });
        return new HttpListener(SocketLoops.bind(bootstrap, address));
    }

    public SocketAddress address() {
        return channel.localAddress();
    }

    @Override
    public void close() {
        channel.close().awaitUninterruptibly();
    }

    private static final class Negotiated extends ApplicationProtocolNegotiationHandler {
        private final PlainHttp http;

        Negotiated(PlainHttp http) {
            super(ApplicationProtocolNames.HTTP_1_1);
            this.http = http;
        }

        @Override
        protected void configurePipeline(ChannelHandlerContext ctx, String protocol) {
            ChannelPipeline pipeline = ctx.pipeline();
            if (protocol.equals(ApplicationProtocolNames.HTTP_2)) {
                http.serveHttp2(pipeline);
            } else {
                http.serve(pipeline);
            }
        }
    }
}

package dev.plinth.server.clients.listener;

import dev.plinth.server.clients.call.Client;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionSettings;
import dev.plinth.server.http2.RequestHandler;
import dev.plinth.server.rpc.GrpcRequestHandler;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Distinguishes HTTP/2 and HTTP/1.1 connections by their first bytes, and then replaces itself with
 * the handlers of that protocol.
 *
 * <p>In both protocols, the client sends first. If one of the first three bytes differs from the
 * HTTP/2 preface, the connection uses HTTP/1.1, because no HTTP/1.1 method starts with {@code PRI}.
 * Without TLS, HTTP/2 is only for gRPC. With TLS, browsers and health checks use it too, so there
 * the content type of each request decides, as in etcd.
 *
 * <p>If a client sends nothing at all, the connection is closed after five minutes.
 */
final class ProtocolSniffer extends ByteToMessageDecoder {
    private static final long FIRST_BYTES_TIMEOUT_MINUTES = 5;
    private static final String HTTP_2_START = "PRI";

    private final @Nullable MethodTable methods;
    private final ConnectionSettings settings;
    private final boolean certificatesNameUsers;
    private final @Nullable NonGrpcHandlers nonGrpcHandlers;
    private @Nullable Future<?> deadline;

    /**
     * @param methods null to close a connection that uses HTTP/2
     * @param certificatesNameUsers whether the common name in a client's certificate identifies its
     *     user
     * @param nonGrpcHandlers handles requests that are not gRPC; null to reject them
     */
    ProtocolSniffer(
            @Nullable MethodTable methods,
            ConnectionSettings settings,
            boolean certificatesNameUsers,
            @Nullable NonGrpcHandlers nonGrpcHandlers) {
        this.certificatesNameUsers = certificatesNameUsers;
        this.methods = methods;
        this.settings = settings;
        this.nonGrpcHandlers = nonGrpcHandlers;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        deadline =
                ctx.executor()
                        .schedule(() -> close(ctx), FIRST_BYTES_TIMEOUT_MINUTES, TimeUnit.MINUTES);
    }

    private static void close(ChannelHandlerContext ctx) {
        var _ = ctx.close();
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        int comparedBytes = Math.min(in.readableBytes(), HTTP_2_START.length());
        for (int i = 0; i < comparedBytes; i++) {
            if (in.getByte(in.readerIndex() + i) != HTTP_2_START.charAt(i)) {
                becomeHttp1(ctx);
                return;
            }
        }
        if (comparedBytes == HTTP_2_START.length()) {
            becomeHttp2(ctx);
        }
    }

    private void becomeHttp1(ChannelHandlerContext ctx) {
        if (nonGrpcHandlers == null) {
            close(ctx);
        } else {
            nonGrpcHandlers.serve(ctx.pipeline());
            ctx.pipeline().remove(this);
        }
    }

    private void becomeHttp2(ChannelHandlerContext ctx) {
        if (methods == null) {
            close(ctx);
            return;
        }
        Channel connection = ctx.channel();
        RemoteIdentity identity = RemoteIdentity.of(connection);
        Client client =
                Client.ofConnection(
                        connection.remoteAddress(),
                        identity == null ? null : identity.commonName(),
                        certificatesNameUsers,
                        ConnectionActivity.of(connection));
        // The identity is null without TLS, where HTTP/2 is only for gRPC.
        RequestHandler nonGrpcRequests =
                nonGrpcHandlers == null || identity == null
                        ? null
                        : nonGrpcHandlers.http2RequestHandler();
        RequestHandler requests = new GrpcRequestHandler(methods, client, nonGrpcRequests);
        ctx.pipeline().addLast(new ConnectionHandler(settings, requests)).remove(this);
    }

    /**
     * Closes the connection without logging: the cause is a failed handshake, which is logged
     * elsewhere, or a client that has gone.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        close(ctx);
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) {
        Future<?> pending = deadline;
        if (pending != null) {
            pending.cancel(/* mayInterruptIfRunning= */ false);
        }
    }
}

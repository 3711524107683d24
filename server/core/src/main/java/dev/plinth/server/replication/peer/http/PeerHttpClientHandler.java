package dev.plinth.server.replication.peer.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The Netty handler of an outgoing connection to another member, which carries one request of
 * {@link PeerHttp} at a time. Only for its event loop.
 */
final class PeerHttpClientHandler extends SimpleChannelInboundHandler<HttpObject> {
    /** The connection has ended before any part of the response arrived. */
    static final class NoResponseException extends IOException {
        NoResponseException() {
            this(new IOException("connection closed before the response"));
        }

        NoResponseException(Throwable cause) {
            super(cause);
        }
    }

    private final Consumer<Channel> onIdle;
    private @Nullable CompletableFuture<PeerHttp.Response> pendingResponse;
    private int responseBytesMax;
    private boolean isKeepAliveRequest;
    private @Nullable HttpResponse head;
    private ByteArrayOutputStream body = new ByteArrayOutputStream();

    /**
     * @param onIdle gets the connection whenever it can carry another request
     */
    PeerHttpClientHandler(Consumer<Channel> onIdle) {
        this.onIdle = onIdle;
    }

    /**
     * Sends a request. If the caller cancels or fails {@code response} before the response has
     * arrived, the connection is closed.
     */
    static void send(
            Channel channel,
            FullHttpRequest request,
            int bytesMax,
            CompletableFuture<PeerHttp.Response> response) {
        PeerHttpClientHandler connection = channel.pipeline().get(PeerHttpClientHandler.class);
        if (connection == null || !channel.isActive()) {
            request.release();
            response.completeExceptionally(new NoResponseException());
            return;
        }
        connection.pendingResponse = response;
        connection.responseBytesMax = bytesMax;
        connection.isKeepAliveRequest = HttpUtil.isKeepAlive(request);
        var _ = channel.writeAndFlush(request);
        var _ =
                response.exceptionally(_ -> {
                    var _ = channel.close();
                    return null;
                });
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject part) throws IOException {
        CompletableFuture<PeerHttp.Response> awaited = pendingResponse;
        if (awaited == null) {
            throw new IOException("a response without a request");
        }
        if (part.decoderResult().isFailure()) {
            throw new IOException("malformed response", part.decoderResult().cause());
        }
        if (part instanceof HttpResponse response) {
            head = response;
        }
        if (part instanceof HttpContent content) {
            ByteBuf bytes = content.content();
            if (body.size() + bytes.readableBytes() > responseBytesMax) {
                throw new IOException("response longer than " + responseBytesMax + " bytes");
            }
            bytes.readBytes(body, bytes.readableBytes());
        }
        HttpResponse responseHead = head;
        if (part instanceof LastHttpContent && responseHead != null) {
            var response =
                    new PeerHttp.Response(
                            responseHead.status().code(),
                            responseHead.headers(),
                            body.toByteArray());
            pendingResponse = null;
            head = null;
            body = new ByteArrayOutputStream();
            // Keep the connection only if its request was served. A starting member refuses most
            // requests. If it runs Plinth 0.3.0, it even goes on refusing them after its start, on
            // the connections that were opened before.
            boolean isServed =
                    (response.status() == 200 || isUnknownLease(response)) && !awaited.isDone();
            if (isKeepAliveRequest && isServed && HttpUtil.isKeepAlive(responseHead)) {
                onIdle.accept(context.channel());
            } else {
                var _ = context.close();
            }
            awaited.complete(response);
        }
    }

    /**
     * Whether the response says that a lease does not exist. Any client can cause that, so it must
     * not cost the connection and a new handshake.
     */
    private static boolean isUnknownLease(PeerHttp.Response response) {
        return response.status() == 404 && response.text().equals("lease not found");
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        fail(
                head == null
                        ? new NoResponseException()
                        : new IOException("the response is incomplete"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        fail(head == null && cause instanceof IOException ? new NoResponseException(cause) : cause);
        var _ = context.close();
    }

    private void fail(Throwable cause) {
        CompletableFuture<PeerHttp.Response> awaited = pendingResponse;
        pendingResponse = null;
        if (awaited != null) {
            awaited.completeExceptionally(cause);
        }
    }
}

package dev.plinth.server.clients.http;

import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionMeter;
import dev.plinth.server.threads.EventLoopThrottle;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Writes one response to an HTTP/1.1 connection. Clients of a streamed response expect one whole
 * JSON document in each HTTP chunk. A long document is written in several parts, and Netty's
 * encoder would make a chunk of each part. So this class frames the chunks itself. All state
 * belongs to the event loop.
 */
final class Http1Response implements HttpResponder {
    private final ChannelHandlerContext ctx;
    private final Runnable onProgress;
    private final HttpHeaders headers = new DefaultHttpHeaders();

    /**
     * Whether the request uses HTTP/1.0, which has no chunks: a response has a length, or ends with
     * the connection.
     */
    private final boolean isHttp10;

    private final boolean isHeadRequest;
    private boolean keepsAlive;
    private boolean hasBegun;
    private boolean isComplete;

    /**
     * Whether {@link #announceDocument} has sent the size of a chunk, and the chunk's end has not
     * been sent yet.
     */
    private boolean isWithinChunk;

    private ChannelFuture lastWrite;

    /**
     * @param keepsAlive whether another request may follow
     * @param onProgress runs on the loop when the response is complete, or when the request's
     *     handler can take more of the body
     */
    Http1Response(
            ChannelHandlerContext ctx,
            HttpRequest request,
            boolean keepsAlive,
            Runnable onProgress) {
        this.ctx = ctx;
        this.keepsAlive = keepsAlive;
        this.onProgress = onProgress;
        boolean isValid = request.decoderResult().isSuccess();
        this.isHttp10 = isValid && request.protocolVersion().equals(HttpVersion.HTTP_1_0);
        this.isHeadRequest = isValid && request.method().equals(HttpMethod.HEAD);
        this.lastWrite = ctx.newSucceededFuture();
    }

    boolean isComplete() {
        return isComplete;
    }

    boolean hasBegun() {
        return hasBegun;
    }

    boolean keepsAlive() {
        return keepsAlive;
    }

    /**
     * Allows no further request on the connection. The response's headers say so, unless they have
     * been sent.
     */
    void endKeepAlive() {
        keepsAlive = false;
    }

    /**
     * Closes the connection after the last write. Closing immediately would lose data that the
     * client has not received yet.
     */
    void closeWhenSent() {
        lastWrite.addListener(ChannelFutureListener.CLOSE);
    }

    /** Sends "100 Continue" to a client that waits for it before it sends the body. */
    void sendContinue() {
        send(ResponseHead.bytes("HTTP/1.1 100 Continue\r\n\r\n"));
    }

    @Override
    public void header(String name, String value) {
        headers.set(name, value);
    }

    @Override
    public void respond(HttpResponseStatus status, String contentType, byte[] body) {
        onLoop(() -> {
            ResponseHead.addContentTypeAndDate(headers, contentType);
            headers.setInt("Content-Length", body.length);
            send(
                    head(status),
                    isHeadRequest ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(body));
            // Count the body toward the connection's memory until it is sent.
            ConnectionMeter.includeUntilSent(lastWrite, isHeadRequest ? 0 : body.length);
            complete();
        });
    }

    @Override
    public void begin(HttpResponseStatus status, String contentType) {
        onLoop(() -> {
            ResponseHead.addContentTypeAndDate(headers, contentType);
            if (isHttp10) {
                keepsAlive = false;
            } else {
                headers.set("Transfer-Encoding", "chunked");
            }
            // The first chunk or the end follows at once, and flushes this too.
            var _ = ctx.write(head(status), ctx.voidPromise());
        });
    }

    /**
     * Encodes the status line and the headers. {@code Connection} is set only if it differs from
     * the version's default, which is to close in HTTP/1.0 and to keep alive in HTTP/1.1.
     */
    private ByteBuf head(HttpResponseStatus status) {
        hasBegun = true;
        if (isHttp10 == keepsAlive) {
            headers.set("Connection", keepsAlive ? "keep-alive" : "close");
        }
        return ResponseHead.encode(
                isHttp10 ? HttpVersion.HTTP_1_0 : HttpVersion.HTTP_1_1, status, headers);
    }

    @Override
    public void announceDocument(long documentBytes, boolean isLine) {
        onLoop(() -> {
            if (!isHttp10) {
                isWithinChunk = true;
                var _ = ctx.write(chunkSizeLine(documentBytes), ctx.voidPromise());
            }
        });
    }

    private static ByteBuf chunkSizeLine(long bytes) {
        return ResponseHead.bytes(Long.toHexString(bytes) + "\r\n");
    }

    @Override
    public void chunk(byte[] bytes, boolean endsDocument) {
        onLoop(() -> {
            ByteBuf content = Unpooled.wrappedBuffer(bytes);
            if (isHttp10 || (isWithinChunk && !endsDocument)) {
                send(content);
            } else if (isWithinChunk) {
                isWithinChunk = false;
                send(content, ResponseHead.bytes("\r\n"));
            } else if (bytes.length > 0) {
                // Empty parts are skipped, because an empty chunk would end the response.
                send(chunkSizeLine(bytes.length), content, ResponseHead.bytes("\r\n"));
            }
        });
    }

    @Override
    public void abort() {
        var _ = ctx.close();
    }

    @Override
    public void finish() {
        onLoop(() -> {
            send(isHttp10 ? Unpooled.EMPTY_BUFFER : ResponseHead.bytes("0\r\n\r\n"));
            complete();
        });
    }

    private void complete() {
        isComplete = true;
        onProgress.run();
    }

    private void send(ByteBuf... parts) {
        lastWrite =
                ctx.writeAndFlush(Unpooled.wrappedBuffer(parts))
                        .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    }

    @Override
    public boolean isWritable() {
        return ctx.channel().isWritable();
    }

    @Override
    public ConnectionActivity activity() {
        return ConnectionActivity.of(ctx.channel());
    }

    @Override
    public @Nullable SocketAddress client() {
        return ctx.channel().remoteAddress();
    }

    @Override
    public void resumeReading() {
        onLoop(onProgress);
    }

    @Override
    public void runInTurn(EventLoopThrottle throttle, Runnable action) {
        HttpConnection.onLoopInTurn(ctx.channel(), throttle, action);
    }

    private void onLoop(Runnable action) {
        HttpConnection.onLoop(ctx, action);
    }
}

package dev.plinth.server.clients.http;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.LastHttpContent;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Closes an HTTP/1.1 connection if the client starts a request but does not finish its headers in
 * time. Between requests, a connection may be idle for any length of time.
 *
 * <p>This comes before the decoder. {@link HttpConnection} comes after it, and passes everything
 * that was decoded to {@link #decoded}. A timer is started only if a request's headers arrive in
 * several reads. Belongs to the event loop.
 */
final class HeaderDeadline extends ChannelInboundHandlerAdapter {
    private enum Awaited {
        REQUEST,
        END_OF_HEADERS,
        END_OF_BODY
    }

    private final long timeoutSeconds;
    private Awaited awaited = Awaited.REQUEST;
    private @Nullable Future<?> timer;

    HeaderDeadline(long timeoutSeconds) {
        this.timeoutSeconds = timeoutSeconds;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object bytes) {
        if (awaited == Awaited.REQUEST) {
            awaited = Awaited.END_OF_HEADERS;
        }
        // If these bytes complete the headers, this calls decoded(), which changes awaited.
        ctx.fireChannelRead(bytes);
        if (awaited == Awaited.END_OF_HEADERS && timer == null) {
            timer = ctx.executor().schedule(() -> close(ctx), timeoutSeconds, TimeUnit.SECONDS);
        }
    }

    private static void close(ChannelHandlerContext ctx) {
        var _ = ctx.close();
    }

    /** Call this with each decoded message. */
    void decoded(Object message) {
        if (message instanceof HttpRequest) {
            awaited = Awaited.END_OF_BODY;
            cancelTimer();
        }
        if (message instanceof LastHttpContent) {
            awaited = Awaited.REQUEST;
        }
    }

    private void cancelTimer() {
        Future<?> pending = timer;
        if (pending != null) {
            pending.cancel(false);
            timer = null;
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        cancelTimer();
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        cancelTimer();
        ctx.fireChannelInactive();
    }
}

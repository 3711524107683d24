package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.DecoderException;
import io.netty.util.AttributeKey;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Objects;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Serves HTTP/2 as the last handler of a connection. The data must start with the client's preface.
 */
public final class ConnectionHandler extends ChannelInboundHandlerAdapter {
    /**
     * An optional function that sees each request of a connection before the {@link
     * RequestHandler}. It returns a listener to handle the request itself, or null to pass it on.
     */
    public static final AttributeKey<
                    BiFunction<ServerStream, RequestHead, @Nullable StreamListener>>
            REQUEST_FILTER = AttributeKey.valueOf("screen");

    private static final Logger LOG = System.getLogger(ConnectionHandler.class.getName());

    private final ConnectionSettings settings;
    private final RequestHandler requestHandler;
    private @Nullable ServerConnection connection;

    public ConnectionHandler(ConnectionSettings settings, RequestHandler requestHandler) {
        this.settings = settings;
        this.requestHandler = requestHandler;
    }

    /**
     * Closes a connection after its current streams have ended, or at once if it does not use
     * HTTP/2. Any thread may call this.
     */
    public static void shutDown(Channel channel) {
        channel.eventLoop()
                .execute(() -> {
                    ConnectionHandler handler = channel.pipeline().get(ConnectionHandler.class);
                    if (handler == null) {
                        var _ = channel.close();
                    } else {
                        handler.connection().shutDown();
                    }
                });
    }

    /**
     * Takes the next step toward ending the connection, and returns whether it has ended. Unlike
     * {@link #shutDown}, this does not wait for endless streams such as watches. Call it on the
     * event loop until it returns true. The socket then stays open until the client or the event
     * loop closes it, because a TCP reset could destroy the last responses.
     *
     * @param isGraceOver whether the grace period has ended. After it, the drain no longer waits
     *     for the client to answer the ping that follows GOAWAY. It also stops waiting for calls
     *     that depend on other clients
     */
    public boolean drain(boolean isGraceOver) {
        return connection().drain(isGraceOver);
    }

    /**
     * Whether a call that delays a {@link #drain} waits for the server, and not for its client.
     * Call this on the event loop.
     */
    public boolean awaitsResult() {
        return connection().awaitsResult();
    }

    /**
     * Closes a connection abruptly. It bypasses the handlers, which would first send something,
     * such as TLS's closing alert. Any thread may call this.
     */
    public static ChannelFuture closeAbruptly(Channel channel) {
        ChannelHandlerContext first = channel.pipeline().firstContext();
        return first == null ? channel.close() : first.close();
    }

    /**
     * Closes a connection of any protocol without waiting for its client. With HTTP/2, it first
     * tells the client which requests it has not seen. Any thread may call this.
     */
    public static void dismiss(Channel channel) {
        if (!channel.eventLoop().inEventLoop()) {
            channel.eventLoop().execute(() -> dismiss(channel));
            return;
        }
        ConnectionHandler handler = channel.pipeline().get(ConnectionHandler.class);
        if (handler == null || handler.connection == null) {
            var _ = closeAbruptly(channel);
        } else {
            handler.connection.dismiss();
        }
    }

    private ServerConnection connection() {
        return Objects.requireNonNull(connection);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        var filter = ctx.channel().attr(REQUEST_FILTER);
        RequestHandler filteringHandler =
                (stream, head) -> {
                    StreamListener filterListener =
                            filter.get() == null ? null : filter.get().apply(stream, head);
                    return filterListener == null
                            ? requestHandler.open(stream, head)
                            : filterListener;
                };
        connection = new ServerConnection(ctx, settings, filteringHandler);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        try {
            connection().read(bytes);
        } finally {
            bytes.release();
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        // Sends the frames that the reads have produced, in one write.
        connection().sender().run();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (ctx.channel().isWritable()) {
            connection().onWritable();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        // The socket's own errors, and those of TLS, are not faults of the server.
        boolean isExpected = cause instanceof IOException || cause instanceof DecoderException;
        LOG.log(isExpected ? Level.DEBUG : Level.WARNING, "client connection failed", cause);
        // There is no connection yet if writing the server's settings has failed.
        if (connection != null) {
            // TLS may still pass on bytes that it has read, but the reader no longer knows where
            // the next frame begins.
            connection.stopReading();
        }
        // This method may run within a write, so it only closes the socket. The streams end later,
        // in channelInactive.
        var _ = closeAbruptly(ctx.channel());
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        connection().end();
    }

    /** Netty also calls this if the handler was added after the connection had closed. */
    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        if (connection != null) {
            connection.end();
        }
    }
}

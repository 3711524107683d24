package dev.plinth.server.clients.listener;

import dev.plinth.server.tls.ServerTls;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The last handler of a new connection. It holds back the client's data until the {@link Router}
 * has decided, and then gives way to the handlers of the destination.
 */
public final class RoutingHandler extends ChannelInboundHandlerAdapter {
    private final Router router;
    private final boolean hasHandshake;
    private final Consumer<Destination> addHandlers;
    private final ArrayDeque<Object> heldData = new ArrayDeque<>(1);
    private boolean isDecided;
    private boolean isPaused;

    private RoutingHandler(Router router, boolean hasHandshake, Consumer<Destination> addHandlers) {
        this.router = router;
        this.hasHandshake = hasHandshake;
        this.addHandlers = addHandlers;
    }

    /**
     * Sets up a connection that a listener has accepted.
     *
     * @param tls null for a listener without TLS
     * @param addHandlers adds the destination's handlers to the end of the pipeline; runs on the
     *     event loop
     */
    public static void begin(
            Channel connection,
            @Nullable ServerTls tls,
            Router router,
            Consumer<Destination> addHandlers)
            throws SSLException {
        router.accepted(connection, /* hasTls= */ tls != null);
        ChannelPipeline pipeline = connection.pipeline();
        Runnable plain =
                () ->
                        pipeline.addLast(
                                new RoutingHandler(router, /* hasHandshake= */ false, addHandlers));
        if (tls == null) {
            plain.run();
        } else {
            // A TLS port may also take plain connections, so one of the two tasks runs.
            tls.accept(
                    connection,
                    () ->
                            pipeline.addLast(
                                    new RoutingHandler(
                                            router, /* hasHandshake= */ true, addHandlers)),
                    plain);
        }
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        if (!hasHandshake) {
            askRouter(ctx);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
            askRouter(ctx);
        } else {
            ctx.fireUserEventTriggered(event);
        }
    }

    private void askRouter(ChannelHandlerContext ctx) {
        router.route(
                ctx.channel(),
                destination -> {
                    if (ctx.executor().inEventLoop()) {
                        proceed(ctx, destination);
                    } else {
                        ctx.executor().execute(() -> proceed(ctx, destination));
                    }
                });
        // The router may have decided within that call. If not, stop reading until it has.
        if (!isDecided) {
            isPaused = true;
            ctx.channel().config().setAutoRead(false);
        }
    }

    private void proceed(ChannelHandlerContext ctx, Destination destination) {
        isDecided = true;
        if (!ctx.channel().isOpen()) {
            return;
        }
        if (isPaused) {
            ctx.channel().config().setAutoRead(true);
        }
        addHandlers.accept(destination);
        if (!heldData.isEmpty()) {
            while (!heldData.isEmpty()) {
                ctx.fireChannelRead(heldData.remove());
            }
            ctx.fireChannelReadComplete();
        }
        if (!ctx.isRemoved()) {
            ctx.pipeline().remove(this);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        heldData.add(message);
    }

    /**
     * Closes the connection without logging: the cause is a failed handshake, which is logged
     * elsewhere, or a client that has gone.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        var _ = ctx.close();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        heldData.forEach(ReferenceCountUtil::release);
        heldData.clear();
    }
}

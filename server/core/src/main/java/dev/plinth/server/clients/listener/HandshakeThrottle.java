package dev.plinth.server.clients.listener;

import dev.plinth.server.threads.EventLoopThrottle;
import dev.plinth.walio.io.SystemClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;

/**
 * Limits how many TLS handshakes an event loop begins in each round over its sockets, because each
 * handshake takes a key exchange and a signature. It holds back the first bytes of a connection
 * until an {@link EventLoopThrottle} gives it a turn, and then leaves the pipeline. Belongs to the
 * event loop.
 */
final class HandshakeThrottle extends ChannelInboundHandlerAdapter {
    static final int HANDSHAKES_PER_ROUND = 1;

    /** One more handshake may begin for each such period that the loop spends on other work. */
    private static final long NANOS_PER_EXTRA_HANDSHAKE = 2_000_000;

    /**
     * The first byte of a TLS handshake. A port may also take plain connections, which do not wait.
     */
    private static final byte TLS_HANDSHAKE_RECORD = 22;

    private final EventLoopThrottle throttle;
    private final ArrayDeque<ByteBuf> heldBuffers = new ArrayDeque<>(1);

    HandshakeThrottle(EventLoopThrottle throttle) {
        this.throttle = throttle;
    }

    /** Creates the throttle that gives turns to the connections of one listener. */
    static EventLoopThrottle newLoopThrottle() {
        return new EventLoopThrottle(
                HANDSHAKES_PER_ROUND, NANOS_PER_EXTRA_HANDSHAKE, new SystemClock()::monotonicNanos);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object bytes) {
        if (heldBuffers.isEmpty() && passOrWait(ctx, (ByteBuf) bytes)) {
            ctx.pipeline().remove(this);
            ctx.fireChannelRead(bytes);
        } else {
            // Keep a copy, because the read buffer is far larger than its content, and thousands of
            // connections may wait.
            heldBuffers.add(Unpooled.copiedBuffer((ByteBuf) bytes));
            ReferenceCountUtil.release(bytes);
            ctx.channel().config().setAutoRead(false);
        }
    }

    /**
     * Returns whether the first bytes may go on now. If not, it has queued {@link #onTurnGiven}.
     */
    private boolean passOrWait(ChannelHandlerContext ctx, ByteBuf first) {
        return !first.isReadable()
                || first.getByte(first.readerIndex()) != TLS_HANDSHAKE_RECORD
                || throttle.admitOrQueue(ctx.executor(), () -> onTurnGiven(ctx));
    }

    /**
     * Holds this event back too while bytes wait, because the TLS handlers would ask for another
     * read.
     */
    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        if (heldBuffers.isEmpty()) {
            ctx.fireChannelReadComplete();
        }
    }

    /** Passes the held bytes on. Returns false if the connection has closed meanwhile. */
    private boolean onTurnGiven(ChannelHandlerContext ctx) {
        if (ctx.isRemoved() || !ctx.channel().isActive()) {
            return false;
        }
        ctx.channel().config().setAutoRead(true);
        while (!heldBuffers.isEmpty()) {
            ctx.fireChannelRead(heldBuffers.remove());
        }
        ctx.fireChannelReadComplete();
        if (!ctx.isRemoved()) {
            ctx.pipeline().remove(this);
        }
        return true;
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        heldBuffers.forEach(ByteBuf::release);
        heldBuffers.clear();
    }
}

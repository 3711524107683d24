package dev.plinth.server.tls;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Waits for the first byte of a connection, and replaces itself with the handlers for TLS or for
 * plain text. No HTTP request begins like a TLS handshake.
 */
final class OptionalTls extends ByteToMessageDecoder {
    private static final byte HANDSHAKE_RECORD = 22;

    /**
     * How long to wait for the first byte. It is the same as on a port without TLS, where clients
     * may connect long before they send.
     */
    private static final long FIRST_BYTE_MINUTES = 5;

    private final ServerTls tls;
    private final Runnable addHandlersAfterTls;
    private final Runnable addPlainHandlers;
    private @Nullable Future<?> deadline;

    OptionalTls(ServerTls tls, Runnable addHandlersAfterTls, Runnable addPlainHandlers) {
        this.tls = tls;
        this.addHandlersAfterTls = addHandlersAfterTls;
        this.addPlainHandlers = addPlainHandlers;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        deadline = ctx.executor().schedule(() -> close(ctx), FIRST_BYTE_MINUTES, TimeUnit.MINUTES);
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out)
            throws SSLException {
        if (in.getByte(in.readerIndex()) == HANDSHAKE_RECORD) {
            tls.addTlsHandlers(ctx.channel());
            addHandlersAfterTls.run();
        } else {
            addPlainHandlers.run();
        }
        ctx.pipeline().remove(this);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        close(ctx);
    }

    private static void close(ChannelHandlerContext ctx) {
        var _ = ctx.close();
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) {
        if (deadline != null) {
            deadline.cancel(false);
        }
    }
}

package dev.plinth.server.tls;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Fails the TLS handshake of a client that takes too long. This handler comes after the TLS
 * handler, and leaves the pipeline when the handshake ends. Belongs to the event loop.
 *
 * <p>The client is not charged for the member's own delays. A new JVM under a small CPU limit can
 * need longer for its first handshake than the whole limit. So the time is counted in steps, and a
 * step that the event loop runs late still counts only once.
 */
final class HandshakeDeadline extends ChannelInboundHandlerAdapter {
    static final int STEP_MILLIS = 1000;

    private final int timeoutMillis;
    private int waitedMillis;
    private @Nullable ScheduledFuture<?> nextStep;

    HandshakeDeadline(int timeoutMillis) {
        this.timeoutMillis = timeoutMillis;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        scheduleStep(ctx);
    }

    private void scheduleStep(ChannelHandlerContext ctx) {
        nextStep = ctx.executor().schedule(() -> step(ctx), STEP_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void step(ChannelHandlerContext ctx) {
        waitedMillis += STEP_MILLIS;
        if (waitedMillis < timeoutMillis) {
            scheduleStep(ctx);
        } else {
            String reason = "handshake timed out after " + timeoutMillis + "ms";
            ctx.fireUserEventTriggered(
                    new SslHandshakeCompletionEvent(new SslHandshakeTimeoutException(reason)));
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof SslHandshakeCompletionEvent) {
            ctx.pipeline().remove(this);
        }
        ctx.fireUserEventTriggered(event);
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        if (nextStep != null) {
            nextStep.cancel(false);
        }
    }
}

package dev.plinth.server.tls;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.Future;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Notes the server name in a client's first message, and leaves the pipeline. The engines cannot
 * tell it: the JDK's ignores the name here, and a resumed session may have that of an earlier
 * connection.
 */
final class ServerNameSniffer extends AbstractSniHandler<Boolean> {
    private static final AttributeKey<String> NAME =
            AttributeKey.valueOf(ServerNameSniffer.class, "name");

    /** As in Go. */
    private static final int HELLO_BYTES_MAX = 64 << 10;

    /** The handler behind this one has the time limit. */
    ServerNameSniffer() {
        super(HELLO_BYTES_MAX, 0);
    }

    /** In lower case; empty if the client has sent none. */
    static String of(Channel connection) {
        return Objects.requireNonNullElse(connection.attr(NAME).get(), "");
    }

    @Override
    protected Future<Boolean> lookup(ChannelHandlerContext ctx, @Nullable String name) {
        ctx.channel().attr(NAME).set(name);
        return ctx.executor().newSucceededFuture(true);
    }

    @Override
    protected void onLookupComplete(
            ChannelHandlerContext ctx, @Nullable String name, Future<Boolean> done) {
        ctx.pipeline().remove(this);
    }
}

package dev.plinth.server.tls;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.Future;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Records the server name (SNI) in a client's TLS ClientHello, and then removes itself from the
 * pipeline. The TLS engines cannot be asked for that name: the JDK's engine is set to ignore the
 * name, and a resumed session may have the name of an earlier connection.
 */
final class ServerNameSniffer extends AbstractSniHandler<Boolean> {
    private static final AttributeKey<String> NAME =
            AttributeKey.valueOf(ServerNameSniffer.class, "name");

    /** The longest ClientHello that is accepted, the same as in Go. */
    private static final int HELLO_BYTES_MAX = 64 << 10;

    /** Sets no timeout (0), because the next handler limits the time of the whole handshake. */
    ServerNameSniffer() {
        super(HELLO_BYTES_MAX, 0);
    }

    /**
     * The server name that a connection's client has asked for, in lower case; empty if it has sent
     * none.
     */
    static String serverNameOf(Channel connection) {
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

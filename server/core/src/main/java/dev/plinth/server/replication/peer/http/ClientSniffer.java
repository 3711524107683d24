package dev.plinth.server.replication.peer.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.server.sockets.ListeningSocket;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects gRPC clients on the peer port. It is the first handler of a connection, and removes
 * itself when the first bytes arrive. Members speak HTTP/1.1, so a connection that begins with
 * HTTP/2's preface comes from a gRPC client.
 */
final class ClientSniffer extends ChannelInboundHandlerAdapter {
    private static final String PREFACE_START = "PRI ";

    private final Supplier<ListeningSocket.@Nullable ConnectionInitializer> clientSetup;

    /**
     * @param clientSetup returns the setup of a client's connection, or null while this port serves
     *     no clients
     */
    ClientSniffer(Supplier<ListeningSocket.@Nullable ConnectionInitializer> clientSetup) {
        this.clientSetup = clientSetup;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws IOException {
        ListeningSocket.ConnectionInitializer setup =
                message instanceof ByteBuf bytes && isPreface(bytes) ? clientSetup.get() : null;
        if (setup != null) {
            // Replace the HTTP/1.1 handlers, which all come after this one, with those for a
            // client.
            while (!equals(ctx.pipeline().last())) {
                ctx.pipeline().removeLast();
            }
            setup.initialize(ctx.channel());
        }
        ctx.fireChannelRead(message);
        if (!ctx.isRemoved()) {
            ctx.pipeline().remove(this);
        }
    }

    private static boolean isPreface(ByteBuf bytes) {
        int length = Math.min(bytes.readableBytes(), PREFACE_START.length());
        return bytes.toString(bytes.readerIndex(), length, US_ASCII).equals(PREFACE_START);
    }
}

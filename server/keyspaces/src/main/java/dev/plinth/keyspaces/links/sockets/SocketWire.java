package dev.plinth.keyspaces.links.sockets;

import dev.plinth.keyspaces.links.LinkConnection;
import dev.plinth.keyspaces.links.LinkWire;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.handshake.HandshakeErrors;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.util.ReferenceCountUtil;

/**
 * Carries the bytes of a link between two members over a Netty channel, after the channel's upgrade
 * from HTTP. It passes the channel's events to the {@link LinkConnection}. Only for the event loop.
 */
final class SocketWire extends ChannelInboundHandlerAdapter implements LinkWire {
    private final Channel channel;
    private final LinkConnection connection;
    private boolean isBroken;

    SocketWire(Channel channel, LinkConnection connection) {
        this.channel = channel;
        this.connection = connection;
        if (channel instanceof EpollSocketChannel) {
            // Keep the kernel's queue short, because keyspaces take fair turns only in the link's
            // own queues.
            channel.config()
                    .setOption(EpollChannelOption.TCP_NOTSENT_LOWAT, SocketLoops.UNSENT_BYTES_MAX);
        }
    }

    @Override
    public ByteBuf allocate(int bytes) {
        return channel.alloc().ioBuffer(bytes);
    }

    @Override
    public boolean isWritable() {
        return channel.isWritable();
    }

    @Override
    public void write(ByteBuf frames) {
        var _ = channel.write(frames, channel.voidPromise());
    }

    @Override
    public void flush() {
        channel.flush();
    }

    @Override
    public void close() {
        var _ = channel.close();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object part) {
        try {
            if (part instanceof ByteBuf bytes && !isBroken) {
                connection.received(bytes);
            }
        } finally {
            ReferenceCountUtil.release(part);
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        connection.readComplete();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        if (channel.isWritable()) {
            connection.writable();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        connection.closed("connection closed");
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        // Ignore any further bytes that TLS passes on, because some may be missing before them.
        // Close the session in a later task, because a failed write gets here while the session is
        // still writing.
        isBroken = true;
        channel.eventLoop().execute(() -> connection.closed(HandshakeErrors.ofConnection(cause)));
    }
}

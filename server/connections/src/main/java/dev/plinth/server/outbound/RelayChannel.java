package dev.plinth.server.outbound;

import io.netty.channel.AbstractChannel;
import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import java.net.SocketAddress;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A Netty channel for gRPC that opens its real socket only when it learns the address, and relays
 * all data to and from that socket. gRPC creates a channel before it knows the address, and uses
 * one type of channel for all servers. But one server may be behind a Unix socket, and another
 * behind a proxy.
 *
 * <p>It passes buffers on without copying them. Its socket reads all the time, whatever this
 * channel's {@code autoRead} says.
 */
final class RelayChannel extends AbstractChannel {
    private static final ChannelMetadata METADATA = new ChannelMetadata(/* hasDisconnect= */ false);

    private final Sockets sockets;
    private final BiConsumer<SocketAddress, @Nullable Throwable> onConnectResult;
    private final ChannelConfig config =
            new DefaultChannelConfig(this) {
                // Accepts every option, because Netty would warn of unknown ones. The class Sockets
                // sets the options of the real socket.
                @Override
                public <T> boolean setOption(ChannelOption<T> option, T value) {
                    var _ = super.setOption(option, value);
                    return true;
                }
            };

    private volatile @Nullable Channel socket;
    private volatile boolean isOpen = true;

    /**
     * Creates a channel that has no socket yet.
     *
     * @param onConnectResult receives the address of each attempt to connect, with its failure or
     *     with null after a success
     */
    RelayChannel(Sockets sockets, BiConsumer<SocketAddress, @Nullable Throwable> onConnectResult) {
        super(/* parent= */ null);
        this.sockets = sockets;
        this.onConnectResult = onConnectResult;
    }

    @Override
    protected AbstractUnsafe newUnsafe() {
        return new RelayUnsafe();
    }

    private final class RelayUnsafe extends AbstractUnsafe {
        @Override
        public void connect(SocketAddress route, SocketAddress local, ChannelPromise promise) {
            Future<Channel> opening =
                    sockets.open(
                            route,
                            eventLoop(),
                            opened -> {
                                socket = opened;
                                opened.pipeline().addLast(new SocketEventForwarder(promise));
                            });
            closeFuture().addListener(_ -> opening.cancel(false));
            opening.addListener(done -> {
                if (!done.isCancelled()) {
                    onConnectResult.accept(route, done.cause());
                }
                if (!done.isSuccess()) {
                    promise.tryFailure(done.cause());
                    close(voidPromise());
                }
            });
        }

        /** Passes on what was flushed while the socket had no room. */
        void resume() {
            flush0();
        }
    }

    /** Passes the real socket's events to this channel's pipeline. */
    private final class SocketEventForwarder extends ChannelInboundHandlerAdapter {
        private final ChannelPromise connected;

        SocketEventForwarder(ChannelPromise connected) {
            this.connected = connected;
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) {
            connected.trySuccess();
            pipeline().fireChannelActive();
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            pipeline().fireChannelRead(message);
        }

        @Override
        public void channelReadComplete(ChannelHandlerContext ctx) {
            pipeline().fireChannelReadComplete();
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext ctx) {
            if (ctx.channel().isWritable()) {
                // Resume in a separate task, because this may be called from within doWrite.
                ctx.executor().execute(((RelayUnsafe) unsafe())::resume);
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            pipeline().fireExceptionCaught(cause);
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            unsafe().close(unsafe().voidPromise());
        }
    }

    @Override
    protected void doWrite(ChannelOutboundBuffer flushed) {
        Channel out = socket;
        if (out == null) {
            return;
        }
        while (flushed.current() != null && out.isWritable()) {
            var _ = out.write(ReferenceCountUtil.retain(flushed.current()));
            flushed.remove();
        }
        out.flush();
    }

    @Override
    protected void doClose() {
        isOpen = false;
        Channel open = socket;
        if (open != null) {
            var _ = open.close();
        }
    }

    @Override
    protected void doDisconnect() {
        doClose();
    }

    @Override
    protected void doBind(SocketAddress local) {
        throw new UnsupportedOperationException("a relay only connects");
    }

    @Override
    protected void doBeginRead() {}

    @Override
    protected boolean isCompatible(EventLoop loop) {
        return true;
    }

    @Override
    protected @Nullable SocketAddress localAddress0() {
        Channel open = socket;
        return open == null ? null : open.localAddress();
    }

    @Override
    protected @Nullable SocketAddress remoteAddress0() {
        Channel open = socket;
        return open == null ? null : open.remoteAddress();
    }

    @Override
    public ChannelConfig config() {
        return config;
    }

    @Override
    public boolean isOpen() {
        return isOpen;
    }

    @Override
    public boolean isActive() {
        return isOpen && socket != null;
    }

    @Override
    public ChannelMetadata metadata() {
        return METADATA;
    }
}

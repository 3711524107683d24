package dev.plinth.server.clients.listener;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.channel.ServerChannel;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The most connections that several listeners have open together. At the limit, they stop
 * accepting, so that the process keeps file descriptors for its log and its database. New clients
 * wait in the kernel's queue until a connection closes.
 *
 * <p>A listener on another event loop may accept one more connection before it stops. Any thread.
 */
public final class ConnectionLimit {
    private final int connectionsMax;
    private final Runnable onFull;
    private final List<Channel> listeners = new ArrayList<>();
    private int open;
    private boolean isFull;
    private boolean isTold;

    /**
     * Creates a limit.
     *
     * @param connectionsMax at least 1
     * @param onFull runs when the limit is reached, and again only after half of the connections
     *     have closed
     */
    public ConnectionLimit(int connectionsMax, Runnable onFull) {
        this.connectionsMax = connectionsMax;
        this.onFull = onFull;
    }

    public int connectionsMax() {
        return connectionsMax;
    }

    /**
     * Creates listening sockets whose connections count.
     *
     * @param limit null for no limit
     */
    public static ChannelFactory<ServerChannel> sockets(
            Class<? extends ServerChannel> type, @Nullable ConnectionLimit limit) {
        ChannelFactory<ServerChannel> sockets = new ReflectiveChannelFactory<>(type);
        return limit == null ? sockets : () -> limit.counted(sockets.newChannel());
    }

    private ServerChannel counted(ServerChannel listener) {
        listener.pipeline().addLast(new Counter());
        synchronized (this) {
            listeners.add(listener);
        }
        var _ = listener.closeFuture().addListener(_ -> forget(listener));
        return listener;
    }

    private synchronized void forget(Channel listener) {
        listeners.remove(listener);
    }

    private void opened() {
        boolean tells;
        synchronized (this) {
            open++;
            if (open < connectionsMax) {
                return;
            }
            isFull = true;
            // Netty itself resumes a listener some time after a failed accept, so stop them again.
            listeners.forEach(listener -> listener.config().setAutoRead(false));
            tells = !isTold;
            isTold = true;
        }
        if (tells) {
            onFull.run();
        }
    }

    private synchronized void closed() {
        open--;
        if (open <= connectionsMax / 2) {
            isTold = false;
        }
        if (isFull && open < connectionsMax) {
            isFull = false;
            listeners.forEach(listener -> listener.config().setAutoRead(true));
        }
    }

    /** The first handler of a listening socket. It receives the accepted connections. */
    private final class Counter extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext ctx, Object connection) {
            opened();
            var _ = ((Channel) connection).closeFuture().addListener(_ -> closed());
            ctx.fireChannelRead(connection);
        }
    }
}

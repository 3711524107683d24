package dev.plinth.server.clients.listener;

import dev.plinth.server.observability.ProcessMetrics;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.ArrayList;
import java.util.List;

/**
 * Limits how many connections several listeners have open together. At the limit, they stop
 * accepting, so that the process keeps file descriptors for its log and its database. New clients
 * wait in the kernel's queue until a connection closes.
 *
 * <p>A listener on another event loop may accept one more connection before it stops. Thread-safe.
 */
public final class ConnectionLimit {
    /** File descriptors that clients leave to the rest of the process, as in etcd. */
    public static final int RESERVED_FILES = 150;

    private final int connectionsMax;
    private final Runnable onFull;
    private final List<Channel> listeners = new ArrayList<>();
    private int openCount;
    private boolean isFull;
    private boolean hasReportedFull;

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

    /** How many file descriptors this process has for connections. */
    public static int filesForConnections() {
        long filesMax = ProcessMetrics.filesMax();
        return filesMax == 0
                ? Integer.MAX_VALUE
                : Math.clamp(filesMax - RESERVED_FILES, 1, Integer.MAX_VALUE);
    }

    public int connectionsMax() {
        return connectionsMax;
    }

    /** Counts the connections of a listening socket. Call this right before it accepts them. */
    public void applyTo(Channel listener) {
        listener.pipeline().addFirst(new Counter());
        synchronized (this) {
            listeners.add(listener);
        }
        var _ = listener.closeFuture().addListener(_ -> forget(listener));
    }

    private synchronized void forget(Channel listener) {
        listeners.remove(listener);
    }

    private void opened() {
        boolean mustReport;
        synchronized (this) {
            openCount++;
            if (openCount < connectionsMax) {
                return;
            }
            isFull = true;
            // Stop the listeners even if they were stopped before, because Netty resumes a listener
            // by itself some time after a failed accept.
            listeners.forEach(listener -> listener.config().setAutoRead(false));
            mustReport = !hasReportedFull;
            hasReportedFull = true;
        }
        if (mustReport) {
            onFull.run();
        }
    }

    private synchronized void closed() {
        openCount--;
        if (openCount <= connectionsMax / 2) {
            hasReportedFull = false;
        }
        if (isFull && openCount < connectionsMax) {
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

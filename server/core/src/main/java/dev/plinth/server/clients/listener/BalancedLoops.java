package dev.plinth.server.clients.listener;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.util.AttributeKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;

/**
 * The group of event loops for a member's sockets. It gives each new connection to the loop with
 * the fewest connections, and among equals to the first. Connections last for days, so round robin
 * would leave the loops uneven. The first loop also serves the other members, so if there is only
 * one client, its writes need no hand-over between loops. Thread-safe.
 */
final class BalancedLoops extends MultiThreadIoEventLoopGroup {
    /** Marks a listener that was opened after {@link #limitFirstLoop}. */
    private static final AttributeKey<Boolean> IS_LATER =
            AttributeKey.valueOf(BalancedLoops.class, "later");

    private final List<EventLoop> loops = new ArrayList<>();

    /** The number of connections of each loop. Guarded by this object's lock. */
    private final int[] connections;

    private volatile int firstLoopMax = Integer.MAX_VALUE;

    /** Creates {@code count} loops, or Netty's default number if that is 0. */
    BalancedLoops(int count, ThreadFactory threads, IoHandlerFactory handlers) {
        super(count, threads, handlers);
        forEach(loop -> loops.add((EventLoop) loop));
        connections = new int[loops.size()];
    }

    @Override
    public ChannelFuture register(Channel channel) {
        if (channel instanceof ServerChannel) {
            if (firstLoopMax != Integer.MAX_VALUE) {
                channel.attr(IS_LATER).set(true);
            }
            // Listeners go to the last loop, because the first loop has the most work.
            return loops.getLast().register(channel);
        }
        Channel listener = channel.parent();
        boolean isLater = listener != null && listener.hasAttr(IS_LATER);
        int chosen = join(isLater ? firstLoopMax / 2 : firstLoopMax);
        channel.closeFuture().addListener(_ -> leave(chosen));
        return loops.get(chosen).register(channel);
    }

    /**
     * Keeps new connections away from the first loop while it has {@code connectionsMax} of them,
     * unless it is the only loop. For listeners that are opened from now on, the limit is half as
     * high, which leaves room for the clients of the earlier listeners.
     */
    void limitFirstLoop(int connectionsMax) {
        firstLoopMax = connectionsMax;
    }

    /**
     * Chooses the loop for a new connection, counts the connection, and returns the loop's index.
     */
    private synchronized int join(int firstMax) {
        int chosen = connections.length > 1 && connections[0] >= firstMax ? 1 : 0;
        for (int i = 1; i < connections.length; i++) {
            chosen = connections[i] < connections[chosen] ? i : chosen;
        }
        connections[chosen]++;
        return chosen;
    }

    private synchronized void leave(int loop) {
        connections[loop]--;
    }
}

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
 * the fewest connections. Connections last for days, so round robin would leave the loops uneven.
 * In a tie, the earliest loop wins. The first loop also serves the other members, so the writes of
 * a single client need no hand-over between loops. Thread-safe.
 */
final class BalancedLoops extends MultiThreadIoEventLoopGroup {
    /** Marks a listener that was opened after {@link #limitFirstLoop}. */
    private static final AttributeKey<Boolean> OPENED_AFTER_LIMIT =
            AttributeKey.valueOf(BalancedLoops.class, "later");

    private final List<EventLoop> loops = new ArrayList<>();

    /** The number of connections of each loop. Guarded by this object's lock. */
    private final int[] connectionCounts;

    private volatile int firstLoopConnectionsMax = Integer.MAX_VALUE;

    /** Creates {@code count} loops, or Netty's default number if that is 0. */
    BalancedLoops(int count, ThreadFactory threads, IoHandlerFactory handlers) {
        super(count, threads, handlers);
        forEach(loop -> loops.add((EventLoop) loop));
        connectionCounts = new int[loops.size()];
    }

    @Override
    public ChannelFuture register(Channel channel) {
        if (channel instanceof ServerChannel) {
            if (firstLoopConnectionsMax != Integer.MAX_VALUE) {
                channel.attr(OPENED_AFTER_LIMIT).set(true);
            }
            // Listeners go to the last loop, because the first loop has the most work.
            return loops.getLast().register(channel);
        }
        Channel listener = channel.parent();
        boolean isOpenedAfterLimit = listener != null && listener.hasAttr(OPENED_AFTER_LIMIT);
        int chosen =
                assignLoop(
                        isOpenedAfterLimit ? firstLoopConnectionsMax / 2 : firstLoopConnectionsMax);
        channel.closeFuture().addListener(_ -> removeConnection(chosen));
        return loops.get(chosen).register(channel);
    }

    /**
     * Keeps new connections away from the first loop while it has {@code connectionsMax} of them,
     * unless it is the only loop. For listeners that are opened from now on, the limit is half as
     * high, which leaves room for the clients of the earlier listeners.
     */
    void limitFirstLoop(int connectionsMax) {
        firstLoopConnectionsMax = connectionsMax;
    }

    /**
     * Chooses the loop for a new connection, counts the connection, and returns the loop's index.
     */
    private synchronized int assignLoop(int firstMax) {
        int chosen = connectionCounts.length > 1 && connectionCounts[0] >= firstMax ? 1 : 0;
        for (int i = 1; i < connectionCounts.length; i++) {
            chosen = connectionCounts[i] < connectionCounts[chosen] ? i : chosen;
        }
        connectionCounts[chosen]++;
        return chosen;
    }

    private synchronized void removeConnection(int loop) {
        connectionCounts[loop]--;
    }
}

package dev.plinth.server.clients.listener;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.OpenCallMemory;
import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.observability.SinkLoggerFinder;
import io.netty.channel.Channel;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/**
 * Limits the long headers that the connections of the main store, or of the proxy, hold outside of
 * their calls: those that are still arriving, and the buffers of HTTP/1.1, which never shrink.
 * Beyond the limit, the connection that holds the most is closed. A connection with usual headers
 * is not counted, and so is never closed. Thread-safe.
 */
final class HeaderLimit implements ConnectionMemory.Account {
    private final OpenCallMemory memory;
    private final LogRateLimiter warnings = new LogRateLimiter(InstantSource.system());

    /** Null if there is no budget. */
    private final @Nullable ConnectionMemory connections;

    HeaderLimit(MemoryBudget budget) {
        memory = budget.openCalls();
        connections =
                budget.isBounded()
                        ? new ConnectionMemory(memory.headerBytesMax(), this, this::reportClosed)
                        : null;
    }

    /** Counts a connection. Call this before it gets the handlers of its protocol. */
    void applyTo(Channel connection) {
        if (connections != null) {
            connections.addForHeaders(connection);
        }
    }

    @Override
    public void add(long bytes) {
        memory.addHeaders(bytes);
    }

    @Override
    public boolean isOverdrawn() {
        return !memory.hasRoomForHeaders();
    }

    private void reportClosed(Channel connection) {
        memory.countClosedConnection();
        if (warnings.tryAcquire()) {
            // Use the process's log, because the proxy has listeners too, but no member.
            new Log(SinkLoggerFinder.processSink(), "")
                    .warn(
                            "closed a client connection, because long headers take too much memory",
                            "remote-addr",
                            String.valueOf(connection.remoteAddress()));
        }
    }
}

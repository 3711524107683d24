package dev.plinth.server.clients.budget;

import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.observability.SinkLoggerFinder;
import io.netty.channel.Channel;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Charges what the connections of a {@link ConnectionPool} hold outside of their calls to the
 * shared memory: headers, incomplete frames and TLS records, requests that no call has read, and
 * output that waits for the socket. A {@link ConnectionMemory} measures it, and closes the
 * connection that holds the most if there is no room. Thread-safe.
 */
public final class ConnectionBuffers {
    /**
     * A kind of connection. The kind that holds the most loses a connection. So clients without a
     * login cannot have the connection of a user, a probe or a peer closed by each holding a little
     * less than it does.
     */
    private record Owner(ConnectionPool.Port port, boolean isAdmitted, boolean isHttp2) {}

    /**
     * Buffers may take this many times what they leave to watchers. The limit is generous, because
     * one large event fills the output of each of its watchers' connections on a slow network.
     */
    private static final int TIMES_FREE_ROOM = 3;

    /** If watchers or leases have filled the room, buffers get this fraction of it. */
    private static final int FULL_ROOM_DIVISOR = 32;

    /** Closed connections may hold this fraction of the shared memory until they are freed. */
    private static final int CLOSING_DIVISOR = 4;

    private final MemoryBudget memory;
    private final ConnectionMemory meters;
    private final AtomicLong usedBytes = new AtomicLong();
    private final LogRateLimiter warnings = new LogRateLimiter(InstantSource.system());

    ConnectionBuffers(MemoryBudget memory, long sharedBytes) {
        this.memory = memory;
        this.meters =
                new ConnectionMemory(
                        new Account(), sharedBytes / CLOSING_DIVISOR, this::reportClosed);
    }

    long usedBytes() {
        return usedBytes.get();
    }

    /** Counts the TLS handshake of a connection that was just accepted. Only on its event loop. */
    public void addHandshake(Channel connection, ConnectionPool.Port port) {
        if (memory.isBounded()) {
            meters.addAccepted(
                    connection, new Owner(port, /* isAdmitted= */ false, /* isHttp2= */ false));
        }
    }

    /** Counts a connection until it closes. Call this before it gets its protocol's handlers. */
    public void add(Channel connection, ConnectionPool.Port port) {
        if (memory.isBounded()) {
            ConnectionActivity activity = ConnectionActivity.of(connection);
            meters.addWithChangingOwner(
                    connection,
                    () -> new Owner(port, activity.isAdmitted(), isHttp2(connection)),
                    /* areCallsCharged= */ true);
        }
    }

    private static boolean isHttp2(Channel connection) {
        return connection.pipeline().last() instanceof ConnectionHandler;
    }

    private void reportClosed(Channel connection) {
        memory.countRefusal(MemoryBudget.Use.CALLS);
        if (warnings.tryAcquire()) {
            // Use the process's log, because the proxy has listeners too, but no member.
            new Log(SinkLoggerFinder.processSink(), "")
                    .warn(
                            "closed a connection, because headers and unread data take too much"
                                    + " memory",
                            "remote-addr",
                            String.valueOf(connection.remoteAddress()),
                            "local-addr",
                            String.valueOf(connection.localAddress()));
        }
    }

    private final class Account implements ConnectionMemory.Account {
        @Override
        public void add(long bytes) {
            if (bytes != 0) {
                usedBytes.addAndGet(bytes);
                memory.addCharged(MemoryBudget.Use.CALLS, bytes);
            }
        }

        @Override
        public long limitBytes() {
            // Both rooms are what is left after the buffers.
            long used = usedBytes.get();
            long ofFreeRoom =
                    (memory.lasting().roomForWatchers() + used)
                            / (TIMES_FREE_ROOM + 1)
                            * TIMES_FREE_ROOM;
            long ofReserve =
                    Math.min(
                            memory.lasting().roomForTokens() + used,
                            memory.lasting().bytesMax() / FULL_ROOM_DIVISOR);
            return Math.max(
                    MemoryPlan.CONNECTION_BUFFER_BYTES_MIN, Math.max(ofFreeRoom, ofReserve));
        }
    }
}

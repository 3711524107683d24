package dev.plinth.server.clients.listener;

import dev.plinth.server.clients.budget.ConnectionBuffers;
import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.observability.SinkLoggerFinder;
import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.time.InstantSource;
import java.util.function.Consumer;

/**
 * Charges the connections of one kind of port to the {@link ConnectionPool}, and what they hold to
 * the {@link ConnectionBuffers}. Thread-safe.
 */
public final class ConnectionCharges {
    private static final AttributeKey<ConnectionPool.Entry> ENTRY =
            AttributeKey.valueOf(ConnectionCharges.class, "entry");

    private final ConnectionPool pool;
    private final ConnectionBuffers buffers;
    private final ConnectionPool.Port port;
    private final LogRateLimiter warnings = new LogRateLimiter(InstantSource.system());

    public ConnectionCharges(MemoryBudget memory, ConnectionPool.Port port) {
        this.pool = memory.connections();
        this.buffers = memory.buffers();
        this.port = port;
    }

    /** Charges a connection until it closes, unless it is charged already. */
    public void add(Channel connection, boolean hasTls) {
        if (connection.attr(ENTRY).get() == null) {
            ConnectionPool.Entry entry =
                    pool.add(
                            port,
                            hasTls,
                            ConnectionActivity.of(connection),
                            () -> close(connection));
            connection.attr(ENTRY).set(entry);
            var _ = connection.closeFuture().addListener(_ -> entry.remove());
        }
    }

    /** Charges a connection that was just accepted, and its handshake. Only on its event loop. */
    public void addAccepted(Channel connection, boolean hasTls) {
        if (hasTls) {
            buffers.addHandshake(connection, port);
        }
        add(connection, hasTls);
    }

    /** Charges a connection's buffers. Call this before it gets the handlers of its protocol. */
    void addBuffers(Channel connection) {
        buffers.add(connection, port);
    }

    /** Ends the charge of a connection for which another pool has room. */
    static void remove(Channel connection) {
        ConnectionPool.Entry entry = connection.attr(ENTRY).getAndSet(null);
        if (entry != null) {
            entry.remove();
        }
    }

    /** Returns a router that charges each connection, and leads it to one destination. */
    public Router routerTo(Destination destination) {
        return new Router() {
            @Override
            public void accepted(Channel connection, boolean hasTls) {
                addAccepted(connection, hasTls);
            }

            @Override
            public void route(Channel connection, Consumer<Destination> serve) {
                addBuffers(connection);
                serve.accept(destination);
            }
        };
    }

    private void close(Channel connection) {
        if (warnings.tryAcquire()) {
            // Use the process's log, because the proxies have listeners too, but no member.
            new Log(SinkLoggerFinder.processSink(), "")
                    .warn(
                            "closed a connection, because too many are open",
                            "remote-addr",
                            String.valueOf(connection.remoteAddress()),
                            "local-addr",
                            String.valueOf(connection.localAddress()));
        }
        ConnectionHandler.dismiss(connection);
    }
}

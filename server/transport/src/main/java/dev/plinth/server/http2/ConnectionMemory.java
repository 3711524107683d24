package dev.plinth.server.http2;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelPipeline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that a set of connections holds outside of the calls' memory budget, such as
 * headers, incomplete frames and unsent output. Each connection has an owner, such as a keyspace.
 * Above the limit, the owner that holds the most loses its largest connection. So a single owner
 * may use the whole limit, and an owner that stays within its equal share loses no connection.
 *
 * <p>It closes connections instead of pausing them. A paused connection would keep its memory, and
 * the streams that could free it would stop too. Thread-safe.
 */
public final class ConnectionMemory {
    /**
     * The memory that the connections of one owner hold. Guarded by the enclosing object's lock.
     */
    private static final class Holdings {
        final Map<ConnectionMeter, Long> connections = new HashMap<>();
        long bytes;
    }

    private final long limitBytes;
    private final Consumer<Channel> onCut;
    private final Map<Object, Holdings> owners = new HashMap<>();
    private long heldBytes;

    /**
     * The memory of each connection that was closed for the limit, until its event loop frees it.
     */
    private final Map<ConnectionMeter, Long> closing = new HashMap<>();

    /** The sum of the values of {@link #closing}. Written with the lock held. */
    private volatile long closingBytes;

    /**
     * @param onCut told about each connection that is closed for its memory, on any event loop
     */
    public ConnectionMemory(long limitBytes, Consumer<Channel> onCut) {
        this.limitBytes = limitBytes;
        this.onCut = onCut;
    }

    /**
     * Counts a connection that was just accepted, and what TLS keeps for it if it has TLS. Once the
     * handshake is done, call {@link #add} or {@link #exempt}. Call this only on the connection's
     * event loop.
     *
     * @param owner the shared owner of all connections whose real owner is not known yet
     */
    public void addNew(Channel connection, Object owner) {
        TlsBacklog tls = new TlsBacklog();
        ConnectionMeter meter =
                new ConnectionMeter(this, connection, owner, /* areCallsCharged= */ false, tls);
        connection.pipeline().addFirst(tls).addFirst(meter);
    }

    /** Stops counting a connection. Call this before it gets the handlers of its protocol. */
    public void exempt(Channel connection) {
        removeHandler(connection, ConnectionMeter.of(connection));
        removeHandler(connection, connection.pipeline().get(TlsBacklog.class));
    }

    static void removeHandler(Channel connection, @Nullable ChannelHandler handler) {
        try {
            if (handler != null) {
                connection.pipeline().remove(handler);
            }
        } catch (NoSuchElementException _) {
            // Another thread has removed it, for example because the connection has closed.
        }
    }

    /**
     * Counts a connection until it closes. Call this before it gets the handlers of its protocol.
     *
     * @param owner compared by {@code equals}
     * @param areCallsCharged whether the memory budget charges the connection's open gRPC calls, so
     *     that their streams need not count here
     */
    public void add(Channel connection, Object owner, boolean areCallsCharged) {
        ChannelPipeline pipeline = connection.pipeline();
        removeHandler(connection, ConnectionMeter.of(connection));
        TlsBacklog tls = pipeline.get(TlsBacklog.class);
        if (tls != null) {
            pipeline.addLast(tls.behindTls());
        }
        pipeline.addFirst(new ConnectionMeter(this, connection, owner, areCallsCharged, tls));
    }

    /** The bytes that count against the limit now. */
    public synchronized long heldBytes() {
        return heldBytes;
    }

    /**
     * Records how much a connection holds, and closes connections until the total is within the
     * limit.
     */
    void update(ConnectionMeter meter, long bytes) {
        List<ConnectionMeter> victims = List.of();
        synchronized (this) {
            if (closing.containsKey(meter)) {
                return;
            }
            setHeldBytes(meter, bytes);
            if (heldBytes > limitBytes) {
                victims = new ArrayList<>();
                while (heldBytes > limitBytes) {
                    victims.add(dropLargest());
                }
            }
        }
        for (ConnectionMeter victim : victims) {
            cut(victim);
        }
    }

    /** Reports a connection to {@link #onCut}, and closes it abruptly. */
    void cut(ConnectionMeter meter) {
        onCut.accept(meter.channel);
        meter.cut();
    }

    private void setHeldBytes(ConnectionMeter meter, long bytes) {
        Holdings holdings = owners.computeIfAbsent(meter.owner, _ -> new Holdings());
        Long before =
                bytes == 0
                        ? holdings.connections.remove(meter)
                        : holdings.connections.put(meter, bytes);
        long more = bytes - (before == null ? 0 : before);
        holdings.bytes += more;
        heldBytes += more;
        if (holdings.connections.isEmpty()) {
            owners.remove(meter.owner);
        }
    }

    /**
     * Stops counting the largest connection of the owner that holds the most, and returns it. The
     * caller must close it.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private ConnectionMeter dropLargest() {
        Holdings largestOwner =
                Collections.max(owners.values(), Comparator.comparingLong(each -> each.bytes));
        var largest =
                Collections.max(largestOwner.connections.entrySet(), Map.Entry.comparingByValue());
        ConnectionMeter meter = largest.getKey();
        long bytes = largest.getValue();
        setHeldBytes(meter, 0);
        closing.put(meter, bytes);
        closingBytes += bytes;
        return meter;
    }

    /**
     * Whether the owner's connections that were closed for the limit, but are not freed yet, hold
     * more than twice the limit. Its connections then grow faster than closing them frees memory.
     * This can happen because an event loop reads from all of its sockets before it frees anything,
     * and the compressed headers of one read can expand to megabytes.
     */
    boolean isOverrunBy(Object owner) {
        if (closingBytes <= 2 * limitBytes) {
            return false;
        }
        synchronized (this) {
            long bytes =
                    closing.entrySet().stream()
                            .filter(entry -> entry.getKey().owner.equals(owner))
                            .mapToLong(Map.Entry::getValue)
                            .sum();
            return bytes > 2 * limitBytes;
        }
    }

    /** Forgets a connection that has closed and freed its memory, or whose meter was replaced. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    synchronized void remove(ConnectionMeter meter) {
        setHeldBytes(meter, 0);
        Long bytes = closing.remove(meter);
        if (bytes != null) {
            closingBytes -= bytes;
        }
    }
}

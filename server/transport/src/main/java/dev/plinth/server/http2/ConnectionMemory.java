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
    private static final class OwnerUsage {
        final Map<ConnectionMeter, Long> connections = new HashMap<>();
        long bytes;
    }

    /** A wider limit, against which the connections' memory counts too. Must not block. */
    public interface Account {
        Account NONE = new Account() {};

        /** Reports that the connections hold more, or less if {@code bytes} is negative. */
        default void add(long bytes) {}

        /** Whether connections must be closed although they are within their own limit. */
        default boolean isOverdrawn() {
            return false;
        }
    }

    private final long limitBytes;
    private final Account account;
    private final Consumer<Channel> onEvict;
    private final Map<Object, OwnerUsage> owners = new HashMap<>();
    private long heldBytes;

    /**
     * The bytes of each connection that was closed to meet the limit. An entry stays until the
     * connection's event loop has freed that memory.
     */
    private final Map<ConnectionMeter, Long> closing = new HashMap<>();

    /** The sum of the values of {@link #closing}. Written with the lock held. */
    private volatile long closingBytes;

    /**
     * @param onEvict told about each connection that is closed because of its memory, on any event
     *     loop
     */
    public ConnectionMemory(long limitBytes, Consumer<Channel> onEvict) {
        this(limitBytes, Account.NONE, onEvict);
    }

    public ConnectionMemory(long limitBytes, Account account, Consumer<Channel> onEvict) {
        this.limitBytes = limitBytes;
        this.account = account;
        this.onEvict = onEvict;
    }

    /**
     * Starts counting a connection that was just accepted, including the buffers of its TLS
     * handlers, if any. Once the handshake is done, call {@link #add} or {@link #exempt}. Call this
     * only on the connection's event loop.
     *
     * @param owner the shared owner of all connections whose real owner is not known yet
     */
    public void addAccepted(Channel connection, Object owner) {
        TlsBacklog tlsBacklog = new TlsBacklog();
        ConnectionMeter meter =
                new ConnectionMeter(
                        this,
                        connection,
                        owner,
                        /* areCallsCharged= */ false,
                        /* countsOnlyHeaders= */ false,
                        tlsBacklog);
        connection.pipeline().addFirst(tlsBacklog).addFirst(meter);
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
        TlsBacklog tlsBacklog = pipeline.get(TlsBacklog.class);
        if (tlsBacklog != null) {
            pipeline.addLast(tlsBacklog.newPlaintextHandler());
        }
        pipeline.addFirst(
                new ConnectionMeter(
                        this,
                        connection,
                        owner,
                        areCallsCharged,
                        /* countsOnlyHeaders= */ false,
                        tlsBacklog));
    }

    /**
     * Counts only the headers that a connection holds outside of its calls, until it closes. All
     * such connections have one owner. Call this before it gets the handlers of its protocol.
     */
    public void addForHeaders(Channel connection) {
        connection
                .pipeline()
                .addFirst(
                        new ConnectionMeter(
                                this,
                                connection,
                                /* owner= */ this,
                                /* areCallsCharged= */ true,
                                /* countsOnlyHeaders= */ true,
                                /* tls= */ null));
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
            if (isOverLimit()) {
                victims = new ArrayList<>();
                while (isOverLimit()) {
                    victims.add(takeNextVictim());
                }
            }
        }
        for (ConnectionMeter victim : victims) {
            evict(victim);
        }
    }

    private boolean isOverLimit() {
        return heldBytes > limitBytes || (heldBytes > 0 && account.isOverdrawn());
    }

    /** Reports a connection to {@link #onEvict}, and closes it abruptly. */
    void evict(ConnectionMeter meter) {
        onEvict.accept(meter.channel);
        meter.evict();
    }

    private void setHeldBytes(ConnectionMeter meter, long bytes) {
        OwnerUsage usage = owners.computeIfAbsent(meter.owner, _ -> new OwnerUsage());
        Long before =
                bytes == 0 ? usage.connections.remove(meter) : usage.connections.put(meter, bytes);
        long deltaBytes = bytes - (before == null ? 0 : before);
        usage.bytes += deltaBytes;
        heldBytes += deltaBytes;
        account.add(deltaBytes);
        if (usage.connections.isEmpty()) {
            owners.remove(meter.owner);
        }
    }

    /**
     * Stops counting the largest connection of the owner that holds the most, and returns it. The
     * caller must close it.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private ConnectionMeter takeNextVictim() {
        OwnerUsage largestOwner =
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
     * Whether the owner's connections take memory faster than closing them frees it: its evicted
     * connections still hold more than twice the limit. This can happen because an event loop reads
     * from all of its sockets before it frees anything, and the compressed headers of one read can
     * expand to megabytes.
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

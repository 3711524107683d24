package dev.plinth.server.http2;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.function.Consumer;
import java.util.function.Supplier;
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

    /** The pool that the connections' memory comes from. Must not block. */
    public interface Account {
        /** Reports that the connections hold more, or less if {@code bytes} is negative. */
        default void add(long bytes) {}

        /** The most that the connections may hold now. */
        long limitBytes();
    }

    private final Account account;

    /** See {@link #isOverrunBy}. */
    private final long closingBytesMax;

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
        this(() -> limitBytes, /* closingBytesMax= */ 2 * limitBytes, onEvict);
    }

    /**
     * @param closingBytesMax how much an owner's closed connections may still hold, before each of
     *     its connections is closed instead of being read
     */
    public ConnectionMemory(Account account, long closingBytesMax, Consumer<Channel> onEvict) {
        this.closingBytesMax = closingBytesMax;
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
                        this, connection, () -> owner, /* areCallsCharged= */ false, tlsBacklog);
        connection.pipeline().addFirst(tlsBacklog).addFirst(meter);
    }

    /**
     * Stops counting a connection. Call this before it gets the handlers of its protocol. Another
     * instance may then {@link #add} it.
     */
    public void exempt(Channel connection) {
        removeHandler(connection, ConnectionMeter.of(connection));
    }

    /**
     * Returns a handler that stops counting its connection after the TLS handshake. Add it behind
     * the TLS handlers.
     */
    public static ChannelHandler newHandshakeEnd() {
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
                ctx.fireUserEventTriggered(event);
                if (event instanceof SslHandshakeCompletionEvent end && end.isSuccess()) {
                    removeHandler(ctx.channel(), ConnectionMeter.of(ctx.channel()));
                    removeHandler(ctx.channel(), ctx.pipeline().get(TlsBacklog.class));
                    removeHandler(ctx.channel(), this);
                }
            }
        };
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
        addWithChangingOwner(connection, () -> owner, areCallsCharged);
    }

    /** Like {@link #add}, but asks for the owner whenever the connection's memory changes. */
    public void addWithChangingOwner(
            Channel connection, Supplier<Object> owner, boolean areCallsCharged) {
        ChannelPipeline pipeline = connection.pipeline();
        removeHandler(connection, ConnectionMeter.of(connection));
        TlsBacklog tlsBacklog = pipeline.get(TlsBacklog.class);
        if (tlsBacklog != null) {
            pipeline.addLast(tlsBacklog.newPlaintextHandler());
        }
        pipeline.addFirst(
                new ConnectionMeter(this, connection, owner, areCallsCharged, tlsBacklog));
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
        synchronized (this) {
            if (closing.containsKey(meter)) {
                return;
            }
            Object owner = meter.owner.get();
            if (!owner.equals(meter.countedOwner)) {
                setHeldBytes(meter, 0);
                meter.countedOwner = owner;
            }
            setHeldBytes(meter, bytes);
        }
        trim();
    }

    /** Closes connections until the total is within the limit, which may have fallen. */
    void trim() {
        for (ConnectionMeter victim = takeVictim(); victim != null; victim = takeVictim()) {
            evict(victim);
        }
    }

    /** Reports a connection to {@link #onEvict}, and closes it abruptly. */
    void evict(ConnectionMeter meter) {
        onEvict.accept(meter.channel);
        meter.evict();
    }

    private void setHeldBytes(ConnectionMeter meter, long bytes) {
        OwnerUsage usage = owners.computeIfAbsent(meter.countedOwner, _ -> new OwnerUsage());
        Long before =
                bytes == 0 ? usage.connections.remove(meter) : usage.connections.put(meter, bytes);
        long deltaBytes = bytes - (before == null ? 0 : before);
        usage.bytes += deltaBytes;
        heldBytes += deltaBytes;
        account.add(deltaBytes);
        if (usage.connections.isEmpty()) {
            owners.remove(meter.countedOwner);
        }
    }

    /**
     * Stops counting the largest connection of the owner that holds the most, and returns it. The
     * caller must close it. Returns null if the total is within the limit.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private synchronized @Nullable ConnectionMeter takeVictim() {
        if (heldBytes == 0 || heldBytes <= account.limitBytes()) {
            return null;
        }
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
     * Whether the connections of this one's owner take memory faster than closing them frees it:
     * its evicted connections still hold too much. This can happen because an event loop reads from
     * all of its sockets before it frees anything, and the compressed headers of one read can
     * expand to megabytes.
     */
    boolean isOverrunBy(ConnectionMeter meter) {
        if (closingBytes <= closingBytesMax) {
            return false;
        }
        Object owner = meter.owner.get();
        synchronized (this) {
            long bytes =
                    closing.entrySet().stream()
                            .filter(entry -> entry.getKey().countedOwner.equals(owner))
                            .mapToLong(Map.Entry::getValue)
                            .sum();
            return bytes > closingBytesMax;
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

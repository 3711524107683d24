package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures the memory that one connection holds, whatever its protocol is, and reports it to the
 * {@link ConnectionMemory}. It is the handler next to the socket, and belongs to the event loop. It
 * also closes the connection if the {@code ConnectionMemory} evicts it.
 *
 * <p>It sums up a few counters after each read and each flush. While the connection holds little,
 * it allocates nothing, takes no lock and has no timer.
 */
public final class ConnectionMeter extends ChannelDuplexHandler {
    /**
     * A connection's memory is rounded down to a multiple of this. So a connection that holds less
     * is not counted at all.
     */
    static final int STEP_BYTES = 8 << 10;

    /**
     * How often to count again. Polling is needed, because no event reports freed memory of a
     * handler or the socket.
     */
    static final long RECOUNT_MILLIS = 250;

    /**
     * At most this much unsent output is counted here. Only a long response produces more, and the
     * memory budget already charges that response to its call.
     */
    private static final int OUTPUT_BYTES_MAX = 128 << 10;

    /** The assumed overhead of each buffer that waits for the socket. */
    static final int BUFFER_OVERHEAD_BYTES = 512;

    final Channel channel;

    /**
     * Tells whom the connection belongs to, such as a keyspace. Memory is added up for each owner.
     */
    final Supplier<Object> owner;

    /** The owner for which the memory is counted now. Guarded by the lock of {@link #memory}. */
    Object countedOwner;

    /**
     * Whether the memory budget charges the connection's open gRPC calls, so that their streams
     * need not count here.
     */
    final boolean areCallsCharged;

    private final ConnectionMemory memory;

    /** Each supplier returns the memory that one handler of the connection holds. */
    private final List<LongSupplier> handlerBytes = new ArrayList<>(2);

    /**
     * The bytes of long, unsent responses that count in addition to {@link #OUTPUT_BYTES_MAX}. See
     * {@link #includeUntilSent}.
     */
    private long longResponseBytes;

    private long reportedBytes;
    private boolean isRecountScheduled;
    private boolean isRemoved;

    /** Whether the connection has been closed because of its memory. */
    private volatile boolean isEvicted;

    ConnectionMeter(
            ConnectionMemory memory,
            Channel channel,
            Supplier<Object> owner,
            boolean areCallsCharged,
            @Nullable TlsBacklog tls) {
        this.memory = memory;
        this.channel = channel;
        this.owner = owner;
        this.areCallsCharged = areCallsCharged;
        this.countedOwner = owner.get();
        if (tls != null) {
            handlerBytes.add(tls::heldBytes);
        }
    }

    static @Nullable ConnectionMeter of(Channel connection) {
        return connection.pipeline().get(ConnectionMeter.class);
    }

    /**
     * Counts a handler's bytes from now on, if the connection's memory is limited. Only on the
     * event loop.
     *
     * @param heldBytes must be cheap
     */
    public static void include(Channel connection, LongSupplier heldBytes) {
        ConnectionMeter meter = of(connection);
        if (meter != null) {
            meter.handlerBytes.add(heldBytes);
            // Count soon without waiting for a read. The new handler may get buffered data, which
            // has already passed this meter.
            connection.eventLoop().execute(meter::count);
        }
    }

    /**
     * Counts the whole of a response until it is sent. Use this if the memory budget charges no
     * call for the response. Only on the event loop.
     */
    public static void includeUntilSent(ChannelFuture sent, int responseBytes) {
        int excessBytes = responseBytes - OUTPUT_BYTES_MAX;
        ConnectionMeter meter = excessBytes > 0 && !sent.isDone() ? of(sent.channel()) : null;
        if (meter != null) {
            meter.longResponseBytes += excessBytes;
            var _ = sent.addListener(_ -> meter.longResponseBytes -= excessBytes);
            meter.count();
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (!isEvicted && memory.isOverrunBy(this)) {
            memory.evict(this);
        }
        if (isEvicted) {
            ReferenceCountUtil.release(message);
        } else {
            ctx.fireChannelRead(message);
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        ctx.fireChannelReadComplete();
        count();
    }

    /**
     * Passes a buffer on. If it will have to wait and is mostly empty, a smaller copy is passed on
     * instead.
     */
    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        boolean isWasteful =
                message instanceof ByteBuf bytes
                        && bytes.capacity() > BUFFER_OVERHEAD_BYTES + 2L * bytes.readableBytes();
        var _ =
                ctx.write(
                        isWasteful && isBackedUp()
                                ? copyToSmallerBuffer((ByteBuf) message)
                                : message,
                        promise);
    }

    private ByteBuf copyToSmallerBuffer(ByteBuf bytes) {
        try {
            return channel.alloc().ioBuffer(bytes.readableBytes()).writeBytes(bytes);
        } finally {
            bytes.release();
        }
    }

    @Override
    public void flush(ChannelHandlerContext ctx) {
        ctx.flush();
        count();
    }

    /**
     * Netty's queue of unsent buffers; null once the connection has closed. Netty's public methods
     * do not tell how many buffers it has.
     */
    private @Nullable ChannelOutboundBuffer output() {
        return channel.unsafe().outboundBuffer();
    }

    private boolean isBackedUp() {
        ChannelOutboundBuffer output = output();
        return output != null && !output.isEmpty();
    }

    /** Adds up the connection's memory, and reports it if it has changed. */
    void count() {
        if (isRemoved || isEvicted) {
            return;
        }
        long bytes = longResponseBytes;
        ChannelOutboundBuffer output = output();
        if (output != null && !output.isEmpty()) {
            bytes += Math.min(output.totalPendingWriteBytes(), OUTPUT_BYTES_MAX);
            bytes += (long) BUFFER_OVERHEAD_BYTES * output.size();
        }
        for (int i = 0; i < handlerBytes.size(); i++) {
            bytes += handlerBytes.get(i).getAsLong();
        }
        bytes -= bytes % STEP_BYTES;
        if (bytes > 0 && !isRecountScheduled) {
            isRecountScheduled = true;
            var _ =
                    channel.eventLoop()
                            .schedule(this::recount, RECOUNT_MILLIS, TimeUnit.MILLISECONDS);
        }
        if (bytes != reportedBytes) {
            reportedBytes = bytes;
            memory.update(this, bytes);
        }
    }

    private void recount() {
        isRecountScheduled = false;
        count();
        memory.trim();
    }

    boolean isEvicted() {
        return isEvicted;
    }

    /**
     * Closes the connection because of its memory, and drops what it still reads. Any thread may
     * call this.
     */
    void evict() {
        isEvicted = true;
        var _ = ConnectionHandler.closeAbruptly(channel);
    }

    /**
     * Stops counting the connection. If it has closed, the other handlers have learned that before
     * this call, and have freed their memory.
     */
    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        isRemoved = true;
        // A scheduled recount must not keep the handlers in memory.
        handlerBytes.clear();
        memory.remove(this);
    }
}

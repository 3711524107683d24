package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.codec.OriginNotice;
import dev.plinth.server.replication.peer.codec.StreamEncoder;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.codec.WarmUpNotice;
import dev.plinth.server.sockets.ChunkWriter;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes one type of stream to a member, on the connection that the member has opened.
 *
 * <p>Any thread may add messages. The connection's event loop encodes as many as the socket
 * accepts. So waiting messages only hold references to the log's entries, not encoded bytes, and a
 * burst of messages causes a single wake-up. A new connection replaces the previous one. When a
 * connection is lost, so are all waiting messages; raft repeats them.
 */
final class StreamWriter {
    /**
     * How often to send a link heartbeat: a frame that only keeps the connection alive and is
     * unrelated to raft's heartbeats. The reader closes a connection after 5 s of silence, so two
     * in a row may be late.
     */
    private static final long LINK_HEARTBEAT_NANOS = 5_000_000_000L / 3;

    /** The smallest size of each further buffer, when the waiting messages do not fit into one. */
    private static final int BURST_BYTES = 64 << 10;

    /** Room for a few messages without entries. */
    private static final int SHORT_MESSAGES_BYTES = 512;

    /**
     * The smallest size of the first buffer if further messages wait. Each buffer becomes a TLS
     * record of its own, and this is the most that one record holds.
     */
    private static final int RECORD_BYTES = 16 << 10;

    /** The most bytes that an encoder writes before each entry. */
    private static final int ENTRY_PREFIX_BYTES = Long.BYTES;

    /** A connection to write to. Only the event loop uses its fields. */
    private final class Connection extends ChannelInboundHandlerAdapter implements Runnable {
        private final Channel channel;
        private final ChunkWriter chunks;
        private final StreamEncoder encoder;
        private @Nullable ScheduledFuture<?> heartbeats;
        private int unwrittenHeartbeats;

        /** Whether further messages were waiting behind the one that was taken last. */
        private boolean hasMore;

        /**
         * Whether the latest notice on this connection has said that this process is still warming
         * up.
         */
        private boolean isAnnouncedCold;

        private Origin announcedOrigin = Origin.NONE;

        Connection(Channel channel, StreamEncoder encoder) {
            this.channel = channel;
            this.chunks = new ChunkWriter(channel.pipeline().context(HttpServerCodec.class));
            this.encoder = encoder;
        }

        void start() {
            heartbeats =
                    channel.eventLoop()
                            .scheduleAtFixedRate(
                                    this::sendLinkHeartbeat,
                                    LINK_HEARTBEAT_NANOS,
                                    LINK_HEARTBEAT_NANOS,
                                    TimeUnit.NANOSECONDS);
            sendWarmUpState();
            drain();
        }

        /**
         * Tells the reader whether this process is still warming up, if that differs from what the
         * reader assumes. At first, it assumes a warm process. This bypasses the queue, which may
         * drop messages.
         */
        private void sendWarmUpState() {
            if (isCold.getAsBoolean() != isAnnouncedCold) {
                isAnnouncedCold = !isAnnouncedCold;
                sendNotice(WarmUpNotice.of(isAnnouncedCold));
            }
        }

        /** Tells the reader this member's origin, if that has changed. */
        private void sendOrigin() {
            Origin origin = peerContext.self().origin().get();
            if (kind == StreamKind.MESSAGE && !origin.equals(announcedOrigin)) {
                announcedOrigin = origin;
                sendNotice(OriginNotice.of(origin));
            }
        }

        private void sendNotice(Message notice) {
            ByteBuf frame = chunks.newChunkBuffer(SHORT_MESSAGES_BYTES);
            encoder.encode(notice, frame);
            chunks.write(frame, channel.newPromise());
            chunks.flush();
        }

        /**
         * Sends a link heartbeat, or ends the connection if too many have not reached the socket.
         */
        private void sendLinkHeartbeat() {
            if (unwrittenHeartbeats >= unwrittenHeartbeatsMax) {
                fail("the peer does not read");
                return;
            }
            sendOrigin();
            unwrittenHeartbeats++;
            ByteBuf frame = chunks.newChunkBuffer(64);
            encoder.encodeLinkHeartbeat(frame);
            ChannelPromise written = channel.newPromise();
            written.addListener(done -> {
                if (done.isSuccess()) {
                    unwrittenHeartbeats = 0;
                }
            });
            chunks.write(frame, written);
            chunks.flush();
        }

        @Override
        public void run() {
            try {
                drain();
            } catch (RuntimeException | Error fault) {
                // The connection has to end, because a message is lost, and no further task would
                // drain the queue.
                fail(String.valueOf(fault));
            }
        }

        /**
         * Writes messages until the queue is empty or the socket is full. It is called again when
         * the socket accepts more.
         */
        private void drain() {
            sendOrigin();
            ByteBuf burst = null;
            while (channel.isWritable()) {
                Message message = pollFor(this);
                if (message == null) {
                    break;
                }
                // Reserve the whole size in advance, because a buffer that grows would copy its
                // entries again.
                int size =
                        Math.toIntExact(MessageQueue.bytesOf(message))
                                + message.entries().size() * ENTRY_PREFIX_BYTES;
                if (burst == null) {
                    burst =
                            chunks.newChunkBuffer(
                                    Math.max(
                                            size + SHORT_MESSAGES_BYTES,
                                            hasMore ? RECORD_BYTES : 0));
                } else if (!ChunkWriter.hasRoom(burst, size)) {
                    write(burst);
                    burst = chunks.newChunkBuffer(Math.max(size, BURST_BYTES));
                }
                encoder.encode(message, burst);
            }
            if (burst != null) {
                write(burst);
                chunks.flush();
            }
        }

        /** Writes a buffer as one chunk. A failure closes the connection. */
        private void write(ByteBuf burst) {
            metrics.sent(burst.readableBytes());
            chunks.write(burst, channel.voidPromise());
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            drain();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            fail("connection closed");
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            fail(HandshakeErrors.ofConnection(cause));
        }

        private void fail(String reason) {
            close();
            onConnectionLost(this, reason);
        }

        private void close() {
            ScheduledFuture<?> running = heartbeats;
            if (running != null) {
                running.cancel(/* mayInterruptIfRunning= */ false);
            }
            var _ = channel.close();
        }
    }

    private final long memberId;
    private final StreamKind kind;
    private final PeerStatus status;
    private final PeerContext peerContext;
    private final PeerMetrics metrics;
    private final BooleanSupplier isCold;

    /** How many link heartbeats may remain unwritten before the connection counts as stalled. */
    private final long unwrittenHeartbeatsMax;

    // Guarded by this.
    private final MessageQueue queue;
    private @Nullable Connection connection;

    /**
     * Whether a drain of the queue is running or will follow, so that {@link #offer} need not
     * schedule one.
     */
    private boolean isDrainScheduled;

    private boolean isStopped;

    /**
     * @param isCold whether the stream must tell the reader that this process is still warming up
     */
    StreamWriter(
            long memberId,
            StreamKind kind,
            PeerStatus status,
            PeerContext peerContext,
            PeerMetrics metrics,
            BooleanSupplier isCold) {
        this.isCold = isCold;
        this.memberId = memberId;
        this.kind = kind;
        this.status = status;
        this.peerContext = peerContext;
        this.metrics = metrics;
        this.unwrittenHeartbeatsMax =
                heartbeatsWithin(peerContext.dialer().timeouts().writeNanos());
        this.queue = new MessageQueue(peerContext.clock());
    }

    /** How many link heartbeats occur in a time span, rounded. */
    static long heartbeatsWithin(long nanos) {
        return (nanos + LINK_HEARTBEAT_NANOS / 2) / LINK_HEARTBEAT_NANOS;
    }

    synchronized boolean isOpen() {
        return connection != null;
    }

    /** Adds a message. Returns false if the stream is down or too much is waiting. Any thread. */
    boolean offer(Message message) {
        Connection current;
        synchronized (this) {
            current = connection;
            if (current == null || !queue.offer(message)) {
                return false;
            }
            if (isDrainScheduled) {
                return true;
            }
            isDrainScheduled = true;
        }
        current.channel.eventLoop().execute(current);
        return true;
    }

    /**
     * The next message for a connection; null if there is none, or if this is no longer the current
     * connection.
     */
    @SuppressWarnings("ReferenceEquality") // which connection it is
    private synchronized @Nullable Message pollFor(Connection caller) {
        if (caller != connection) {
            return null;
        }
        Message next = queue.poll();
        isDrainScheduled = next != null;
        caller.hasMore = queue.size() > 0;
        return next;
    }

    /** Starts using a connection whose response has begun. Call this on its event loop. */
    void attach(Channel channel) {
        Connection added = new Connection(channel, kind.newEncoder(peerContext.self().wireForm()));
        Connection replaced;
        synchronized (this) {
            if (isStopped) {
                var _ = channel.close();
                return;
            }
            replaced = connection;
            connection = added;
            isDrainScheduled = false;
            queue.clear();
        }
        channel.pipeline().addLast(added);
        if (replaced != null) {
            streamLog().warn("closed TCP streaming connection with remote peer");
            replaced.channel.eventLoop().execute(replaced::close);
        }
        status.activate();
        streamLog().info("established TCP streaming connection with remote peer");
        added.start();
    }

    @SuppressWarnings("ReferenceEquality") // which connection it is
    private void onConnectionLost(Connection lost, String reason) {
        boolean hadMessages;
        synchronized (this) {
            if (lost != connection) {
                return;
            }
            connection = null;
            hadMessages = queue.size() > 0;
            queue.clear();
            if (isStopped) {
                return;
            }
        }
        status.deactivate(kind.path() + " stream writer", reason);
        peerContext.receiver().unreachable(memberId);
        if (hadMessages) {
            metrics.sendFailed();
        }
        streamLog().warn("lost TCP streaming connection with remote peer", "error", reason);
    }

    /** Tells the reader that this process has finished its warm-up. Any thread. */
    void sendWarmUpState() {
        Connection current;
        synchronized (this) {
            current = connection;
        }
        if (current != null) {
            current.channel.eventLoop().execute(current::sendWarmUpState);
        }
    }

    /** Closes the connection and accepts no new one. */
    void stop() {
        Connection current;
        synchronized (this) {
            isStopped = true;
            current = connection;
            connection = null;
            queue.clear();
        }
        if (current != null) {
            current.channel.eventLoop().execute(current::close);
        }
    }

    private Log streamLog() {
        return peerContext
                .log()
                .with(
                        "stream-writer-type",
                        kind.path(),
                        "local-member-id",
                        MemberIds.text(peerContext.self().memberId()),
                        "remote-peer-id",
                        MemberIds.text(memberId));
    }
}

package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.replication.peer.MessageFilter;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.PeerContext;
import dev.plinth.server.replication.peer.ReceiveMetrics;
import dev.plinth.server.replication.peer.codec.MessageDecoder;
import dev.plinth.server.replication.peer.codec.SplitFieldReader;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSink.IncomingDatabase;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Serves {@code POST /raft/snapshot}. It receives a length, raft's message of that length, and then
 * a database until the end of the body.
 *
 * <p>A separate thread writes to the disk. If too many bytes are waiting for it, we stop reading
 * from the socket. We respond when the file is durable and raft has received the message.
 *
 * <p>As an extension of etcd's protocol, a sender can give its transfer a name. After a lost
 * connection, it can send a GET request to find out how much has arrived, and continue from there.
 */
public final class SnapshotEndpoint implements PeerRouter.Endpoint {
    private static final long MESSAGE_BYTES_MAX = 64L << 20;
    private static final long WAITING_BYTES_MAX = 4L << 20;

    /** Tells the writing thread that no more data will arrive. */
    private static final ByteBuf END = Unpooled.EMPTY_BUFFER;

    private final PeerContext peerContext;
    private final MessageFilter gate;
    private final Function<PeerExchange, ReceiveMetrics> metricsOfSender;
    private final SnapshotSink sink;
    private final SnapshotParts parts;

    SnapshotEndpoint(NettyPeerTransport transport, SnapshotSink sink) {
        this(
                transport.peerContext(),
                transport.gate(),
                sink,
                exchange -> {
                    RaftEndpoint.noteSender(transport, exchange);
                    return RaftEndpoint.metricsOfSender(transport, exchange);
                });
    }

    /**
     * Creates an endpoint without a {@link NettyPeerTransport}, as a keyspace needs it. The caller
     * checks the request's headers.
     */
    public SnapshotEndpoint(PeerContext peerContext, MessageFilter gate, SnapshotSink sink) {
        this(peerContext, gate, sink, _ -> peerContext.metrics().strangers());
    }

    private SnapshotEndpoint(
            PeerContext peerContext,
            MessageFilter gate,
            SnapshotSink sink,
            Function<PeerExchange, ReceiveMetrics> metricsOfSender) {
        this.peerContext = peerContext;
        this.gate = gate;
        this.metricsOfSender = metricsOfSender;
        this.sink = sink;
        this.parts = new SnapshotParts(peerContext.snapshots().threads());
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        if (exchange.method().equals("GET")) {
            return RequestBody.ignored(() -> tellPart(exchange));
        }
        return new Reception(exchange);
    }

    /** Tells the sender how many bytes of an interrupted transfer have arrived. */
    private void tellPart(PeerExchange exchange) {
        String transfer = exchange.headers().get(PeerHeaders.TRANSFER, "");
        if (parts.closeIfArriving(transfer)) {
            exchange.refuse(503, "still writing the received data");
            return;
        }
        OptionalLong bytes = parts.bytes(transfer);
        if (bytes.isEmpty()) {
            exchange.refuse(404, "no part of this snapshot was received");
            return;
        }
        exchange.responseHeader(PeerHeaders.OFFSET, Long.toString(bytes.getAsLong()));
        exchange.done();
    }

    /** Receives the body of one POST request. */
    private final class Reception implements RequestBody {
        private final PeerExchange exchange;
        private final Channel channel;
        private final ReceiveMetrics senderMetrics;

        /** The sender's name for the transfer; null if the sender cannot resume. */
        private final @Nullable String transfer;

        private final SplitFieldReader head = new SplitFieldReader(MESSAGE_BYTES_MAX);
        private boolean isLengthRead;
        private @Nullable Message message;
        private boolean isRefused;
        private volatile long begunNanos;

        // Guarded by this.
        private final ArrayDeque<ByteBuf> waiting = new ArrayDeque<>();
        private long waitingBytes;
        private boolean isWriting;
        private boolean isEnded;
        private boolean isAborted;
        private boolean hasFailed;

        // Only for the writing thread.
        private @Nullable IncomingDatabase database;
        private long savedBytes;

        Reception(PeerExchange exchange) {
            this.exchange = exchange;
            this.channel = exchange.channel();
            this.senderMetrics = metricsOfSender.apply(exchange);
            this.transfer = exchange.headers().get(PeerHeaders.TRANSFER);
        }

        @Override
        public void content(ByteBuf part) {
            if (isRefused) {
                return;
            }
            if (message == null) {
                readHead(part);
            }
            if (message != null && part.isReadable()) {
                enqueue(part.readRetainedSlice(part.readableBytes()));
            }
        }

        private void readHead(ByteBuf part) {
            try {
                if (!isLengthRead) {
                    if (!head.readNumber(part)) {
                        return;
                    }
                    head.beginPayload(head.number());
                    isLengthRead = true;
                }
                byte[] encoded = head.readPayload(part);
                if (encoded == null) {
                    return;
                }
                Message read = MessageDecoder.message(encoded);
                if (read.type() != MessageType.SNAP || read.snapshot() == null) {
                    refuse(400, "wrong raft message type");
                    return;
                }
                if (!prepareDatabase()) {
                    refuse(409, "the previous part of this snapshot is missing");
                    return;
                }
                message = read;
                senderMetrics.received(encoded.length);
                senderMetrics.snapshotBegun();
                begunNanos = peerContext.clock().monotonicNanos();
            } catch (StreamFormatException e) {
                refuse(400, "failed to decode raft message (" + e.getMessage() + ")");
            }
        }

        /**
         * If this body continues a database, takes over the part that was received before.
         *
         * @return false if there is no part that ends exactly where this body continues
         */
        private boolean prepareDatabase() {
            long offset;
            try {
                offset = PeerHeaders.offset(exchange.headers());
            } catch (NumberFormatException _) {
                return false;
            }
            String name = transfer;
            if (offset > 0) {
                SnapshotParts.Part part = name == null ? null : parts.take(name, offset);
                if (part == null) {
                    return false;
                }
                database = part.database();
                savedBytes = offset;
            }
            if (name != null) {
                parts.begin(name, channel);
            }
            return true;
        }

        private void refuse(int status, String text) {
            isRefused = true;
            senderMetrics.snapshotMalformed();
            exchange.refuseAndClose(status, text);
        }

        @Override
        public void end() {
            if (isRefused) {
                return;
            }
            if (message == null) {
                refuse(400, "failed to decode raft message (unexpected EOF)");
                return;
            }
            synchronized (this) {
                isEnded = true;
            }
            scheduleWrite();
        }

        @Override
        public void aborted() {
            synchronized (this) {
                isAborted = true;
            }
            scheduleWrite();
        }

        private void enqueue(ByteBuf bytes) {
            synchronized (this) {
                if (hasFailed) {
                    bytes.release();
                    return;
                }
                waiting.add(bytes);
                waitingBytes += bytes.readableBytes();
                if (waitingBytes > WAITING_BYTES_MAX) {
                    channel.config().setAutoRead(false);
                }
            }
            scheduleWrite();
        }

        /** Starts a task that writes the waiting data to the disk, unless one is running. */
        private void scheduleWrite() {
            synchronized (this) {
                if (isWriting) {
                    return;
                }
                isWriting = true;
            }
            peerContext.snapshots().threads().execute(this::writeWaiting);
        }

        private void writeWaiting() {
            try {
                for (ByteBuf bytes = next(); bytes != null; bytes = next()) {
                    if (!bytes.isReadable()) {
                        settle();
                        return;
                    }
                    save(bytes);
                }
            } catch (IOException | RuntimeException | Error e) {
                failed(e);
            }
        }

        private void save(ByteBuf bytes) throws IOException {
            try {
                senderMetrics.received(bytes.readableBytes());
                database().write(bytes.nioBuffer());
                savedBytes += bytes.readableBytes();
            } finally {
                bytes.release();
            }
        }

        /** The next data to write; null if none has arrived yet, empty at the end. */
        private synchronized @Nullable ByteBuf next() {
            ByteBuf bytes = waiting.poll();
            if (bytes == null && (isEnded || isAborted)) {
                return END;
            }
            if (bytes != null) {
                waitingBytes -= bytes.readableBytes();
                if (waitingBytes <= WAITING_BYTES_MAX / 2 && !channel.config().isAutoRead()) {
                    channel.config().setAutoRead(true);
                }
            } else {
                isWriting = false;
            }
            return bytes;
        }

        /**
         * Passes a complete snapshot to raft, or keeps an incomplete one for a later request. Call
         * this when all data that will ever arrive is written. {@code isWriting} remains true, so
         * no other thread does this again.
         */
        private void settle() throws IOException {
            boolean isComplete;
            synchronized (this) {
                isComplete = isEnded && !isAborted;
            }
            if (isComplete) {
                // keep() makes the file durable.
                process(database().keep(snapshot()));
            } else {
                keepPartOrDiscard();
                ended(/* isTaken= */ false);
            }
        }

        /**
         * Keeps the received part, in case the sender continues. Discards it if the transfer has no
         * name.
         */
        private void keepPartOrDiscard() {
            IncomingDatabase open = database;
            if (transfer == null || open == null) {
                discard();
            } else {
                parts.keep(new SnapshotParts.Part(transfer, savedBytes, open), channel);
            }
        }

        private void ended(boolean isTaken) {
            if (transfer != null) {
                parts.end(transfer, channel);
            }
            if (message != null) {
                long now = peerContext.clock().monotonicNanos();
                senderMetrics.snapshotEnded(isTaken, now - begunNanos);
            }
        }

        /** Returns the file that receives the database, and creates it on the first call. */
        private IncomingDatabase database() throws IOException {
            IncomingDatabase open = database;
            if (open == null) {
                open = sink.begin(snapshot().metadata());
                database = open;
            }
            return open;
        }

        private Snapshot snapshot() {
            Message read = message;
            Snapshot snapshot = read == null ? null : read.snapshot();
            if (snapshot == null) {
                throw new IllegalStateException("received database content before its message");
            }
            return snapshot;
        }

        private void process(Snapshot kept) {
            Message read = message;
            boolean isTaken = read != null && gate.admits(read) && passToRaft(read, kept);
            ended(isTaken);
            if (isTaken) {
                exchange.done();
            } else {
                exchange.refuseAndClose(500, "failed to process raft message (message refused)");
            }
        }

        private boolean passToRaft(Message read, Snapshot kept) {
            Message complete = read.toBuilder().snapshot(kept).build();
            // The callback serves to slow down a sender of many messages. It is empty, because this
            // request has only one.
            return peerContext.receiver().receive(List.of(complete), () -> {});
        }

        private void discard() {
            IncomingDatabase open = database;
            if (open != null) {
                open.discard();
            }
        }

        private void failed(Throwable e) {
            synchronized (this) {
                hasFailed = true;
                waiting.forEach(ByteBuf::release);
                waiting.clear();
            }
            peerContext
                    .log()
                    .warn("failed to save incoming database snapshot", "error", e.getMessage());
            discard();
            ended(/* isTaken= */ false);
            channel.config().setAutoRead(true);
            exchange.refuseAndClose(500, "failed to save KV snapshot (" + e.getMessage() + ")");
        }
    }
}

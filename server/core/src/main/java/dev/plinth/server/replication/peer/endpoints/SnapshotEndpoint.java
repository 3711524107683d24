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
    private final MessageFilter filter;
    private final Function<PeerExchange, ReceiveMetrics> metricsOfSender;
    private final SnapshotSink sink;
    private final PartialSnapshots partialSnapshots;

    SnapshotEndpoint(NettyPeerTransport transport, SnapshotSink sink) {
        this(
                transport.peerContext(),
                transport.filter(),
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
    public SnapshotEndpoint(PeerContext peerContext, MessageFilter filter, SnapshotSink sink) {
        this(peerContext, filter, sink, _ -> peerContext.metrics().unknownSenders());
    }

    private SnapshotEndpoint(
            PeerContext peerContext,
            MessageFilter filter,
            SnapshotSink sink,
            Function<PeerExchange, ReceiveMetrics> metricsOfSender) {
        this.peerContext = peerContext;
        this.filter = filter;
        this.metricsOfSender = metricsOfSender;
        this.sink = sink;
        this.partialSnapshots = new PartialSnapshots(peerContext.snapshots().threads());
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        if (exchange.method().equals("GET")) {
            return RequestBody.discardThen(() -> respondWithProgress(exchange));
        }
        return new Reception(exchange);
    }

    /** Tells the sender how many bytes of an interrupted transfer have arrived. */
    private void respondWithProgress(PeerExchange exchange) {
        String transfer = exchange.headers().get(PeerHeaders.TRANSFER, "");
        if (partialSnapshots.closeIfArriving(transfer)) {
            exchange.refuse(503, "still writing the received data");
            return;
        }
        OptionalLong bytes = partialSnapshots.receivedBytes(transfer);
        if (bytes.isEmpty()) {
            exchange.refuse(404, "no part of this snapshot was received");
            return;
        }
        exchange.setResponseHeader(PeerHeaders.OFFSET, Long.toString(bytes.getAsLong()));
        exchange.respondNoContent();
    }

    /** Receives the body of one POST request. */
    private final class Reception implements RequestBody {
        private final PeerExchange exchange;
        private final Channel channel;
        private final ReceiveMetrics senderMetrics;

        /** The sender's name for the transfer; null if the sender cannot resume. */
        private final @Nullable String transferName;

        private final SplitFieldReader messageReader = new SplitFieldReader(MESSAGE_BYTES_MAX);
        private boolean isLengthRead;
        private @Nullable Message message;
        private boolean isRefused;
        private volatile boolean isMalformed;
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
            this.transferName = exchange.headers().get(PeerHeaders.TRANSFER);
        }

        @Override
        public void content(ByteBuf part) {
            if (isRefused) {
                return;
            }
            if (message == null) {
                readRaftMessage(part);
            }
            if (message != null && part.isReadable()) {
                enqueue(part.readRetainedSlice(part.readableBytes()));
            }
        }

        private void readRaftMessage(ByteBuf part) {
            try {
                if (!isLengthRead) {
                    if (!messageReader.readNumber(part)) {
                        return;
                    }
                    messageReader.beginPayload(messageReader.takeNumber());
                    isLengthRead = true;
                }
                byte[] encoded = messageReader.readPayload(part);
                if (encoded == null) {
                    return;
                }
                Message raftMessage = MessageDecoder.decodeMessage(encoded);
                if (raftMessage.type() != MessageType.SNAP || raftMessage.snapshot() == null) {
                    refuse(400, "wrong raft message type");
                    return;
                }
                if (!beginOrResume()) {
                    refuse(409, "the previous part of this snapshot is missing");
                    return;
                }
                message = raftMessage;
                senderMetrics.received(encoded.length);
                senderMetrics.snapshotBegun();
                begunNanos = peerContext.clock().monotonicNanos();
            } catch (StreamFormatException e) {
                refuse(400, "failed to decode raft message (" + e.getMessage() + ")");
            }
        }

        /**
         * If this request resumes an interrupted transfer, takes over the part of the database that
         * was received before.
         *
         * @return false if there is no part that ends exactly where this body continues
         */
        private boolean beginOrResume() {
            long offset;
            try {
                offset = PeerHeaders.offset(exchange.headers());
            } catch (NumberFormatException _) {
                return false;
            }
            String name = transferName;
            if (offset > 0) {
                PartialSnapshots.Part part =
                        name == null ? null : partialSnapshots.take(name, offset);
                if (part == null) {
                    return false;
                }
                database = part.database();
                savedBytes = offset;
            }
            if (name != null) {
                partialSnapshots.begin(name, channel);
            }
            return true;
        }

        private void refuse(int status, String text) {
            isRefused = true;
            senderMetrics.snapshotMalformed();
            exchange.respondAndClose(status, text);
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
        public void malformed() {
            isMalformed = true;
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
                for (ByteBuf bytes = pollNextData(); bytes != null; bytes = pollNextData()) {
                    if (!bytes.isReadable()) {
                        // The empty buffer is END.
                        finishReception();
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
        private synchronized @Nullable ByteBuf pollNextData() {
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
        private void finishReception() throws IOException {
            boolean isComplete;
            synchronized (this) {
                isComplete = isEnded && !isAborted;
            }
            if (isComplete) {
                deliverAndRespond(database().persist(snapshot()));
            } else {
                keepPartOrDiscard();
                recordEnd(/* isAccepted= */ false);
            }
        }

        /**
         * Keeps the received part, in case the sender continues. Discards it if the transfer has no
         * name, or if the part may have wrong bytes.
         */
        private void keepPartOrDiscard() {
            IncomingDatabase incoming = database;
            if (transferName == null || incoming == null || isMalformed) {
                discard();
            } else {
                partialSnapshots.keep(
                        new PartialSnapshots.Part(transferName, savedBytes, incoming), channel);
            }
        }

        private void recordEnd(boolean isAccepted) {
            if (transferName != null) {
                partialSnapshots.end(transferName, channel);
            }
            if (message != null) {
                long now = peerContext.clock().monotonicNanos();
                senderMetrics.snapshotEnded(isAccepted, now - begunNanos);
            }
        }

        /** Returns the file that receives the database, and creates it on the first call. */
        private IncomingDatabase database() throws IOException {
            IncomingDatabase incoming = database;
            if (incoming == null) {
                incoming = sink.begin(snapshot().metadata());
                database = incoming;
            }
            return incoming;
        }

        private Snapshot snapshot() {
            Message raftMessage = message;
            Snapshot snapshot = raftMessage == null ? null : raftMessage.snapshot();
            if (snapshot == null) {
                throw new IllegalStateException("received database content before its message");
            }
            return snapshot;
        }

        private void deliverAndRespond(Snapshot storedSnapshot) {
            Message raftMessage = message;
            boolean isAccepted =
                    raftMessage != null
                            && filter.admits(raftMessage)
                            && passToRaft(raftMessage, storedSnapshot);
            recordEnd(isAccepted);
            if (isAccepted) {
                exchange.respondNoContent();
            } else {
                exchange.respondAndClose(500, "failed to process raft message (message refused)");
            }
        }

        private boolean passToRaft(Message raftMessage, Snapshot storedSnapshot) {
            Message complete = raftMessage.toBuilder().snapshot(storedSnapshot).build();
            // The callback serves to slow down a sender of many messages. It is empty, because this
            // request has only one.
            return peerContext.receiver().receive(List.of(complete), () -> {});
        }

        private void discard() {
            IncomingDatabase incoming = database;
            if (incoming != null) {
                incoming.discard();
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
            recordEnd(/* isAccepted= */ false);
            channel.config().setAutoRead(true);
            exchange.respondAndClose(500, "failed to save KV snapshot (" + e.getMessage() + ")");
        }
    }
}

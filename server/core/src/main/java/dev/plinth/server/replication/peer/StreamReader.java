package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.OriginNotice;
import dev.plinth.server.replication.peer.codec.StreamDecoder;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.codec.WarmUpNotice;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import io.netty.buffer.ByteBuf;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Opens one type of stream to a member and reads its messages. A stream is an HTTP response that
 * does not end. Whenever the connection ends, it opens a new one, at most ten times per second.
 *
 * <p>If a peer is far ahead of this member's log, we slow it down: we stop reading from the socket
 * while too many bytes are waiting for raft. Everything here runs on a single event loop, except
 * {@code isOpen}, {@code stop} and {@code removeQueuedBytes}.
 */
final class StreamReader {
    private static final long REDIAL_NANOS = 100_000_000L;

    /**
     * For how long arriving proposals are dropped after a long silence. They may have been under
     * way all that time, and their callers may have given up.
     */
    private static final long DROP_PROPOSALS_NANOS = 1_000_000_000L;

    /** How many bytes may wait in raft's queue before we stop reading. */
    private static final long QUEUED_BYTES_MAX = 32L << 20;

    /**
     * Shorter reads do not count against {@link #QUEUED_BYTES_MAX}, since raft's queue also limits
     * its number of items, and so their total size.
     */
    private static final int COUNTED_BYTES_MIN = 512;

    /** With less, an entry that follows a few heartbeats would need two reads and a copy. */
    private static final int READ_BYTES_MIN = 16 << 10;

    private static final int READ_BYTES_MAX = 64 << 10;
    private static final int READS_PER_TURN = 16;
    private static final int ERROR_BODY_BYTES_MAX = 1024;

    private final long memberId;
    private final StreamKind kind;
    private final UrlPicker urls;
    private final PeerStatus status;
    private final PeerContext peerContext;
    private final PeerMetrics metrics;
    private final MessageFilter filter;
    private final EventLoop loop;
    private final Runnable onConnectionRefused;
    private final AtomicLong queuedBytes = new AtomicLong();
    private volatile @Nullable Channel channel;
    private volatile boolean isAccepted;
    private volatile boolean isStopped;
    private long originRefusals;
    private long lastDialNanos;

    /**
     * @param onConnectionRefused runs whenever no one listens at the member's address
     */
    StreamReader(
            long memberId,
            StreamKind kind,
            UrlPicker urls,
            PeerStatus status,
            PeerContext peerContext,
            PeerMetrics metrics,
            MessageFilter filter,
            EventLoop loop,
            Runnable onConnectionRefused) {
        this.memberId = memberId;
        this.kind = kind;
        this.urls = urls;
        this.status = status;
        this.peerContext = peerContext;
        this.metrics = metrics;
        this.filter = filter;
        this.loop = loop;
        this.onConnectionRefused = onConnectionRefused;
    }

    void start() {
        loop.execute(this::dial);
    }

    boolean isOpen() {
        return channel != null;
    }

    /** Whether the member has accepted the stream, and it is still open. */
    boolean isAccepted() {
        return isAccepted;
    }

    void stop() {
        isStopped = true;
        Channel open = channel;
        if (open != null) {
            var _ = open.close();
        }
    }

    /** Whether the address was reached, but no one listens there. */
    private static boolean isConnectionRefused(Throwable cause) {
        return cause instanceof ConnectException
                && String.valueOf(cause.getMessage()).contains("Connection refused");
    }

    private long readTimeoutNanos() {
        return peerContext.dialer().timeouts().readNanos();
    }

    private void dial() {
        if (isStopped) {
            return;
        }
        lastDialNanos = peerContext.clock().monotonicNanos();
        PeerUrl url = urls.pick();
        Attempt attempt = new Attempt(url);
        peerContext
                .dialer()
                .connect(url, loop, attempt)
                .addListener(done -> {
                    if (!done.isSuccess()) {
                        attempt.onConnectFailed(done.cause());
                    }
                });
    }

    private void redial() {
        if (isStopped) {
            return;
        }
        long since = peerContext.clock().monotonicNanos() - lastDialNanos;
        var _ = loop.schedule(this::dial, Math.max(0, REDIAL_NANOS - since), TimeUnit.NANOSECONDS);
    }

    /** A single connection, from its request to its end. */
    private final class Attempt extends ChannelInboundHandlerAdapter {
        private final PeerUrl url;
        private final List<Message> arrived = new ArrayList<>();
        private final StringBuilder errorBody = new StringBuilder();
        private final Consumer<Message> onMessage = this::admit;

        /** Null until the member has accepted the stream. */
        private @Nullable StreamDecoder decoder;

        private @Nullable Future<?> silenceCheck;

        /** The HTTP status with which the member has rejected the stream; 0 if it has not. */
        private int errorStatus;

        private long arrivedBytes;
        private long lastReadNanos;
        private long silenceEndNanos;
        private boolean isDroppingProposals;
        private boolean isEnded;
        private boolean peerRunsOlderRelease;

        /**
         * Whether further bytes must be ignored. After an error, TLS may still pass on bytes that
         * it has read, but our position in the stream is lost.
         */
        private boolean isBroken;

        Attempt(PeerUrl url) {
            this.url = url;
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            channel = context.channel();
            if (isStopped) {
                var _ = context.close();
                return;
            }
            var sizes =
                    new AdaptiveRecvByteBufAllocator(
                            READ_BYTES_MIN, READ_BYTES_MIN, READ_BYTES_MAX);
            context.channel()
                    .config()
                    .setRecvByteBufAllocator(sizes.maxMessagesPerRead(READS_PER_TURN));
            lastReadNanos = peerContext.clock().monotonicNanos();
            checkSilence(context);
            PeerIdentity self = peerContext.self();
            var request =
                    new DefaultFullHttpRequest(
                            HttpVersion.HTTP_1_1,
                            HttpMethod.GET,
                            "/raft/stream/" + kind.path() + "/" + MemberIds.text(self.memberId()));
            request.headers().set(HttpHeaderNames.HOST, url.hostHeader());
            PeerHeaders.addIdentity(request.headers(), self);
            request.headers().set(PeerHeaders.TO, MemberIds.text(memberId));
            var _ = context.writeAndFlush(request);
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object part) throws IOException {
            try {
                if (isBroken
                        || closeIfOlderMemberRefused(context)
                        || closeIfOriginRefused(context)) {
                    return;
                }
                recordArrivalOrThrowIfStale();
                if (part instanceof HttpObject object && object.decoderResult().isFailure()) {
                    throw new IOException("malformed response", object.decoderResult().cause());
                }
                if (part instanceof HttpResponse response) {
                    onResponseHead(context, response);
                }
                if (part instanceof HttpContent content) {
                    onBody(content.content());
                }
                if (part instanceof LastHttpContent) {
                    onResponseEnd(context);
                }
            } finally {
                ReferenceCountUtil.release(part);
            }
        }

        /**
         * Closes the connection and returns true if the member runs etcd or Plinth up to 0.4.0, and
         * such members are refused. The refusal may be switched on while the stream is open, so
         * each read calls this.
         */
        private boolean closeIfOlderMemberRefused(ChannelHandlerContext context) {
            if (!peerRunsOlderRelease || !filter.refusesOlderMembers()) {
                return false;
            }
            isBroken = true;
            status.recordRefusal();
            var _ = context.close();
            return true;
        }

        /**
         * Closes an open stream and returns true if the member has another log. Either origin may
         * become known while the stream is open, so each read calls this.
         */
        private boolean closeIfOriginRefused(ChannelHandlerContext context) {
            Origin origin = status.origin();
            if (decoder == null || origin == null || !filter.refusesOrigin(memberId, origin)) {
                return false;
            }
            isBroken = true;
            arrived.clear();
            var _ = context.close();
            return true;
        }

        private void checkSilence(ChannelHandlerContext context) {
            long left = readTimeoutNanos() - (peerContext.clock().monotonicNanos() - lastReadNanos);
            if (left > 0) {
                silenceCheck =
                        loop.schedule(() -> checkSilence(context), left, TimeUnit.NANOSECONDS);
            } else {
                exceptionCaught(context, new IOException("the peer is silent"));
            }
        }

        /**
         * Records that data has arrived, and throws if the data is stale. The peer writes something
         * at least every two seconds, and a timer closes a connection that stays silent for the
         * read timeout. So if data arrives after a longer silence, this process was frozen while
         * the data lay in the socket.
         *
         * <p>If the read timeout was increased, the connection can survive a silence that is longer
         * than a proposal may wait. Arriving proposals are then dropped for a while.
         */
        private void recordArrivalOrThrowIfStale() throws IOException {
            long now = peerContext.clock().monotonicNanos();
            long silenceNanos = now - lastReadNanos;
            if (silenceNanos >= readTimeoutNanos()) {
                throw new IOException(
                        "the received data is older than " + readTimeoutNanos() + " ns");
            }
            lastReadNanos = now;
            if (silenceNanos >= MessageReceiver.PROPOSAL_WAIT_NANOS_MAX) {
                isDroppingProposals = true;
                silenceEndNanos = now;
            }
        }

        private void dropOldProposals() {
            if (isDroppingProposals) {
                arrived.removeIf(message -> message.type() == MessageType.PROP);
                isDroppingProposals = lastReadNanos - silenceEndNanos < DROP_PROPOSALS_NANOS;
            }
        }

        private void onResponseHead(ChannelHandlerContext context, HttpResponse response) {
            int code = response.status().code();
            // Only Plinth after 0.4.0 sends this header.
            boolean isCurrentRelease = response.headers().contains(PeerHeaders.ACCESS);
            // An error without the header may come from a proxy.
            if (isCurrentRelease || code == 200) {
                peerRunsOlderRelease = !isCurrentRelease;
                status.setRunsOlderRelease(peerRunsOlderRelease);
            }
            if (closeIfOlderMemberRefused(context)) {
                return;
            }
            if (code == 200) {
                decoder = kind.newDecoder(memberId, peerContext.self().memberId());
                if (kind == StreamKind.MESSAGE) {
                    // The member counts as warm until it says on this stream that it is warming up.
                    status.setCold(false);
                    status.setOrigin(PeerHeaders.origin(response.headers()));
                }
                filter.programs().record(memberId, PeerHeaders.program(response.headers()));
                isAccepted = true;
                status.activate();
                streamLog().info("established TCP streaming connection with remote peer");
            } else {
                errorStatus = code;
            }
        }

        private void admit(Message message) {
            if (WarmUpNotice.isNotice(message)) {
                status.setCold(WarmUpNotice.saysCold(message));
            } else if (OriginNotice.isNotice(message)) {
                status.setOrigin(OriginNotice.origin(message));
            } else if (filter.admits(message)) {
                arrived.add(message);
            }
        }

        private void onBody(ByteBuf bytes) throws StreamFormatException {
            StreamDecoder open = decoder;
            if (open != null) {
                arrivedBytes += bytes.readableBytes();
                open.decode(bytes, onMessage);
            } else if (errorBody.length() < ERROR_BODY_BYTES_MAX) {
                errorBody.append(bytes.toString(StandardCharsets.UTF_8));
            }
        }

        /** Passes the messages that have arrived together to raft, as one batch. */
        @Override
        public void channelReadComplete(ChannelHandlerContext context) {
            if (arrived.isEmpty() || closeIfOriginRefused(context)) {
                return;
            }
            dropOldProposals();
            List<Message> messages =
                    arrived.size() == 1 ? List.of(arrived.getFirst()) : List.copyOf(arrived);
            arrived.clear();
            long bytes = arrivedBytes;
            arrivedBytes = 0;
            metrics.receiveMetrics().received(bytes);
            if (messages.isEmpty()) {
                return;
            }
            Runnable onDequeued = addQueuedBytes(context.channel(), bytes);
            if (!peerContext.receiver().receive(messages, onDequeued)) {
                onDequeued.run();
                metrics.receiveMetrics().failed();
                peerContext
                        .log()
                        .warn(
                                "dropped Raft messages since receiving buffer is full",
                                "from",
                                MemberIds.text(memberId),
                                "count",
                                messages.size());
            }
        }

        /**
         * Counts bytes that wait for raft, and stops reading if there are too many. Returns the
         * callback to run once raft has taken them.
         */
        private Runnable addQueuedBytes(Channel source, long bytes) {
            if (bytes < COUNTED_BYTES_MIN) {
                return () -> {};
            }
            if (queuedBytes.addAndGet(bytes) > QUEUED_BYTES_MAX) {
                source.config().setAutoRead(false);
            }
            return () -> removeQueuedBytes(source, bytes);
        }

        private void removeQueuedBytes(Channel source, long takenBytes) {
            queuedBytes.addAndGet(-takenBytes);
            if (!source.config().isAutoRead() && queuedBytes.get() <= QUEUED_BYTES_MAX / 2) {
                source.config().setAutoRead(true);
            }
        }

        private void onResponseEnd(ChannelHandlerContext context) {
            if (errorStatus != 0) {
                handleErrorResponse(errorStatus, errorBody.toString().strip());
            }
            var _ = context.close();
        }

        private void handleErrorResponse(int code, String text) {
            var log = peerContext.log();
            String peer = MemberIds.text(memberId);
            switch (code) {
                case 410 -> {
                    // The peer says that this member was removed from the cluster.
                    isStopped = true;
                    peerContext.receiver().removalReportedBy(memberId);
                }
                case 404 -> {
                    urls.failed(url);
                    log.debug(
                            "peer failed to find local node",
                            "remote-peer-id",
                            peer,
                            "local-member-id",
                            MemberIds.text(peerContext.self().memberId()));
                }
                case 412 -> {
                    // Another member may have taken over this address.
                    urls.failed(url);
                    if (text.equals(PeerHeaders.ORIGIN_MISMATCH)
                            && originRefusals++ % MessageFilter.REFUSALS_PER_WARNING != 0) {
                        return;
                    }
                    log.warn(
                            "request sent was ignored by remote peer",
                            "remote-peer-id",
                            peer,
                            "remote-peer-url",
                            url.toString(),
                            "error",
                            isKnownPreconditionError(text)
                                    ? text
                                    : "unhandled error \"" + text + "\" when precondition failed");
                }
                default -> {
                    urls.failed(url);
                    log.warn(
                            "failed to dial stream",
                            "remote-peer-id",
                            peer,
                            "error",
                            "unhandled http status " + code);
                }
            }
        }

        private static boolean isKnownPreconditionError(String text) {
            return text.equals(PeerHeaders.INCOMPATIBLE_VERSION)
                    || text.equals(PeerHeaders.CLUSTER_MISMATCH)
                    || text.equals(PeerHeaders.ORIGIN_MISMATCH);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            if (isEnded) {
                return;
            }
            isEnded = true;
            if (silenceCheck != null) {
                silenceCheck.cancel(/* mayInterruptIfRunning= */ false);
            }
            channel = null;
            isAccepted = false;
            if (decoder != null && !isStopped) {
                status.deactivate(kind.path() + " stream reader", "connection closed");
                streamLog().warn("lost TCP streaming connection with remote peer", "error", "EOF");
            }
            redial();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            isBroken = true;
            if (decoder == null) {
                urls.failed(url);
            }
            peerContext
                    .log()
                    .debug(
                            "stream failed",
                            "stream-reader-type",
                            kind.path(),
                            "remote-peer-id",
                            MemberIds.text(memberId),
                            "error",
                            HandshakeErrors.ofConnection(cause));
            var _ = context.close();
        }

        /** The connection could not be opened. */
        private void onConnectFailed(Throwable cause) {
            urls.failed(url);
            status.deactivate("dial " + kind.path(), HandshakeErrors.ofConnection(cause));
            if (isConnectionRefused(cause)) {
                onConnectionRefused.run();
            }
            redial();
        }
    }

    private Log streamLog() {
        return peerContext
                .log()
                .with(
                        "stream-reader-type",
                        kind.path(),
                        "local-member-id",
                        MemberIds.text(peerContext.self().memberId()),
                        "remote-peer-id",
                        MemberIds.text(memberId));
    }
}

package dev.plinth.server.replication.peer;

import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerUrl;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP request that sends a snapshot, or the rest of an interrupted one. The writing thread
 * waits while the socket is full or the rate limit is reached, and at the end for the receiver's
 * response. Only one thread may write.
 */
final class SnapshotUpload implements WritableByteChannel {
    /** How much to send at once, and roughly how much text of the response to keep. */
    private static final int PIECE_BYTES = 64 << 10;

    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    /** Give up if the receiver accepts no data for this long. */
    private static final long STALL_TIMEOUT_NANOS = 5 * NANOS_PER_SECOND;

    /**
     * Give up if the response takes longer than this. The receiver syncs the whole file before it
     * responds.
     */
    private static final long RESPONSE_TIMEOUT_NANOS = 60 * NANOS_PER_SECOND;

    /** The receiver has responded with a rejection, so resuming would not help. */
    static final class RefusedException extends IOException {
        private static final long serialVersionUID = 1;

        private RefusedException(String message) {
            super(message);
        }
    }

    private final PeerContext peerContext;
    private final Channel channel;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final SnapshotPace pace;

    // Guarded by the lock. Most are set by the event loop.
    private boolean isClosed;
    private int status;

    /** Whether the whole request has been written, so that only the response is missing. */
    private boolean isRequestComplete;

    private boolean hasResponse;
    private String failure = "connection closed";
    private final StringBuilder responseText = new StringBuilder();

    private SnapshotUpload(PeerContext peerContext, PeerUrl url) throws IOException {
        this.peerContext = peerContext;
        var connecting =
                peerContext
                        .dialer()
                        .connect(url, peerContext.dialer().nextLoop(), new ResponseHandler());
        connecting.awaitUninterruptibly();
        if (!connecting.isSuccess()) {
            throw new IOException(HandshakeErrors.ofConnection(connecting.cause()));
        }
        channel = connecting.getNow();
        SnapshotTransferSettings settings = peerContext.snapshots();
        pace =
                new SnapshotPace(
                        settings.bytesPerSecond(),
                        settings.commits(),
                        peerContext.clock().monotonicNanos());
    }

    /**
     * Connects and sends the request's headers.
     *
     * @param transferName identifies the whole transfer; this request may be a later part of it
     * @param offset position in the database at which this request continues
     */
    static SnapshotUpload open(
            PeerUrl url, PeerContext peerContext, String transferName, long offset)
            throws IOException {
        SnapshotUpload upload = new SnapshotUpload(peerContext, url);
        var request =
                new DefaultHttpRequest(
                        HttpVersion.HTTP_1_1,
                        HttpMethod.POST,
                        peerContext.dialer().pathPrefix() + "/raft/snapshot");
        request.headers()
                .set(HttpHeaderNames.HOST, url.hostHeader())
                .set(HttpHeaderNames.CONTENT_TYPE, "application/octet-stream");
        PeerHeaders.addIdentity(request.headers(), peerContext.self());
        request.headers().set(PeerHeaders.TRANSFER, transferName);
        if (offset > 0) {
            request.headers().set(PeerHeaders.OFFSET, offset);
        }
        HttpUtil.setTransferEncodingChunked(request, true);
        var _ = upload.channel.writeAndFlush(request);
        return upload;
    }

    /** Sends raft's message that describes the database, preceded by its length. */
    void writeRaftMessage(byte[] message) throws IOException {
        ByteBuf head = Unpooled.buffer(Long.BYTES);
        head.writeLong(message.length);
        send(Unpooled.wrappedBuffer(head, Unpooled.wrappedBuffer(message)));
    }

    @Override
    public int write(ByteBuffer source) throws IOException {
        int taken = source.remaining();
        while (source.hasRemaining()) {
            int length = Math.min(source.remaining(), PIECE_BYTES);
            ByteBuf piece = channel.alloc().ioBuffer(length);
            piece.writeBytes(source.slice(source.position(), length));
            source.position(source.position() + length);
            send(piece);
        }
        return taken;
    }

    private void send(ByteBuf piece) throws IOException {
        try {
            awaitReadyToSend(piece.readableBytes());
        } catch (IOException e) {
            piece.release();
            throw e;
        }
        var _ = channel.writeAndFlush(new DefaultHttpContent(piece));
    }

    /** Waits until the socket accepts more data and the rate limit allows it. */
    private void awaitReadyToSend(int bytes) throws IOException {
        long due = pace.nextSendNanos(bytes, peerContext.clock().monotonicNanos());
        lock.lock();
        try {
            long stallLeft = STALL_TIMEOUT_NANOS;
            // Ask the channel. Its event would come late from a busy loop, and pieces would pile
            // up.
            while (!channel.isWritable() && !isClosed) {
                if (stallLeft <= 0) {
                    throw new IOException("the receiver accepted no data for five seconds");
                }
                stallLeft = changed.awaitNanos(stallLeft);
            }
            for (long wait = due - peerContext.clock().monotonicNanos();
                    wait > 0 && !isClosed;
                    wait = due - peerContext.clock().monotonicNanos()) {
                var _ = changed.await(wait, TimeUnit.NANOSECONDS);
            }
            requireOpen();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("stopped");
        } finally {
            lock.unlock();
        }
    }

    private void requireOpen() throws IOException {
        // A response before the end of the request is always a rejection.
        if (hasResponse) {
            throw refusal();
        }
        if (isClosed) {
            throw new IOException(failure);
        }
    }

    private IOException refusal() {
        return new RefusedException(
                String.format(
                        Locale.ROOT,
                        "http status %d: %s",
                        status,
                        responseText.toString().strip()));
    }

    /** Ends the request and waits until the receiver has the snapshot on its disk. */
    void finish() throws IOException {
        lock.lock();
        try {
            isRequestComplete = true;
            var _ = channel.writeAndFlush(LastHttpContent.EMPTY_LAST_CONTENT);
            long left = RESPONSE_TIMEOUT_NANOS;
            while (!hasResponse && !isClosed) {
                if (left <= 0) {
                    throw new IOException("no response to the snapshot");
                }
                left = changed.awaitNanos(left);
            }
            if (!hasResponse) {
                throw new IOException(failure);
            }
            if (status != 204) {
                throw refusal();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("stopped");
        } finally {
            lock.unlock();
        }
    }

    /**
     * Call this when the receiver has reconnected. It may have restarted and then knows nothing of
     * this request, while the old connection can still look open. So if only the response is
     * missing, this stops waiting for it. Any thread.
     */
    void receiverReconnected() {
        lock.lock();
        try {
            if (isRequestComplete && !isClosed) {
                isClosed = true;
                failure = "the receiver has reconnected";
                changed.signalAll();
            }
        } finally {
            lock.unlock();
        }
    }

    @Override
    public boolean isOpen() {
        return channel.isOpen();
    }

    @Override
    public void close() {
        var _ = channel.close();
    }

    private final class ResponseHandler extends SimpleChannelInboundHandler<HttpObject> {
        @Override
        protected void channelRead0(ChannelHandlerContext context, HttpObject part) {
            lock.lock();
            try {
                if (part instanceof HttpResponse response) {
                    status = response.status().code();
                }
                if (part instanceof HttpContent content && responseText.length() < PIECE_BYTES) {
                    responseText.append(content.content().toString(StandardCharsets.UTF_8));
                }
                if (part instanceof LastHttpContent) {
                    hasResponse = true;
                    changed.signalAll();
                }
            } finally {
                lock.unlock();
            }
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            updateState(/* closeReason= */ null);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            updateState("connection closed");
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            updateState(HandshakeErrors.ofConnection(cause));
            var _ = context.close();
        }

        /** Updates the state of the connection and wakes the writing thread. */
        private void updateState(@Nullable String closeReason) {
            lock.lock();
            try {
                if (closeReason != null && !isClosed) {
                    isClosed = true;
                    failure = closeReason;
                }
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }
    }
}

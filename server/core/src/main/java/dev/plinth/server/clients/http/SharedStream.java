package dev.plinth.server.clients.http;

import dev.plinth.server.clients.http.HttpConnection.IgnoredBody;
import dev.plinth.server.http2.HeaderBlock;
import dev.plinth.server.http2.RequestHead;
import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.HttpConversionUtil;
import java.net.SocketAddress;
import java.util.ArrayDeque;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves one plain HTTP request on an HTTP/2 stream, whose connection gRPC calls may share. It
 * passes the body to the request's {@link Exchange}, and writes the response.
 *
 * <p>If the exchange does not accept the body fast enough, HTTP/2's flow control stops the client.
 * If the client does not read the response, {@link #isWritable} returns false. All state belongs to
 * the event loop.
 */
final class SharedStream implements HttpResponder, StreamListener {
    /** The exchange gets the body in parts of at most this size, so that it can stop in between. */
    private static final int PART_BYTES_MAX = 16 << 10;

    /** The stream's window is widened to at most this size for a long body. */
    private static final int EXPECTED_BYTES_MAX = 2 << 20;

    private final ServerStream stream;
    private final EventLoop loop;
    private final HttpHeaders headers = new DefaultHttpHeaders();

    /** Received parts of the body that the exchange has not accepted yet. */
    private final ArrayDeque<ByteBuf> ahead = new ArrayDeque<>();

    private Exchange exchange = IgnoredBody.INSTANCE;
    private @Nullable Future<?> bodyDeadline;
    private boolean isHead;

    /** Whether the request may never end by itself, like a watch. */
    private boolean mayBeEndless;

    /** The length of the body according to the headers; -1 if they do not tell. */
    private long declaredBytes;

    private long receivedBytes;

    /** True while {@link #drain} runs, because the exchange may call it again from there. */
    private boolean isDraining;

    /** True while the client may send no more, because the exchange waits for memory. */
    private boolean isHeld;

    /** Whether the stream's window has been widened for the rest of the body. */
    private boolean isWindowWidened;

    private boolean hasBodyEnded;

    /** Whether the exchange was told that the body has ended. */
    private boolean hasToldEnd;

    /** Whether the whole response has been written. */
    private boolean hasResponse;

    private boolean isClosed;

    private SharedStream(ServerStream stream) {
        this.stream = stream;
        this.loop = stream.channel().eventLoop();
    }

    /**
     * Starts handling a request.
     *
     * @throws Http2Exception if its headers are malformed
     */
    static SharedStream begin(
            ServerStream stream, RequestHead head, HttpConnection.Dispatcher dispatcher)
            throws Http2Exception {
        HttpRequest request = request(stream.id(), head);
        // Let the client finish sending its body even if the response comes first.
        stream.readAfterResponse();
        SharedStream shared = new SharedStream(stream);
        shared.dispatch(request, dispatcher);
        return shared;
    }

    /**
     * Converts the headers to Netty's form of a request. If they are malformed, it throws an error
     * that resets only this stream. Any other exception would close the connection, with all gRPC
     * calls on it.
     */
    private static HttpRequest request(int streamId, RequestHead head) throws Http2Exception {
        try {
            Http2Headers headers = head.copy();
            if (headers.method() == null || headers.path() == null) {
                throw new IllegalArgumentException("no method or path");
            }
            HttpRequest request =
                    HttpConversionUtil.toHttpRequest(
                            streamId, headers, /* validateHttpHeaders= */ true);
            if (request.headers().contains(HttpHeaderNames.CONTENT_LENGTH)
                    && HttpUtil.getContentLength(request) < 0) {
                throw new IllegalArgumentException("negative length");
            }
            return request;
        } catch (IllegalArgumentException | Http2Exception e) {
            throw Http2Exception.streamError(
                    streamId, Http2Error.PROTOCOL_ERROR, e, "malformed request");
        }
    }

    private void dispatch(HttpRequest request, HttpConnection.Dispatcher dispatcher) {
        isHead = request.method().equals(HttpMethod.HEAD);
        mayBeEndless = HttpConnection.mayBeEndless(request.uri());
        declaredBytes = HttpUtil.getContentLength(request, -1L);
        if (!HttpConnection.isReadable(request.uri())) {
            HttpConnection.refuseMalformed(this);
            return;
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            writeHeaders(head(HttpResponseStatus.CONTINUE), /* isLast= */ false);
        }
        exchange = dispatcher.dispatch(request, this, loop, RemoteIdentity.of(stream.channel()));
        limitBodyPause();
    }

    @Override
    public void data(ByteBuf bytes, boolean isLast) {
        endBodyPause();
        receivedBytes += bytes.readableBytes();
        if (declaredBytes >= 0
                && (isLast ? receivedBytes != declaredBytes : receivedBytes > declaredBytes)) {
            stream.reset(Http2Error.PROTOCOL_ERROR);
            return;
        }
        if (bytes.isReadable()) {
            keep(bytes);
        }
        hasBodyEnded |= isLast;
        drain();
    }

    /**
     * Adds received bytes to {@link #ahead}. It copies them, because even a slice of one byte would
     * keep the whole buffer of its read in memory.
     */
    private void keep(ByteBuf bytes) {
        ByteBuf part = ahead.peekLast();
        if (part == null || part.readableBytes() + bytes.readableBytes() > PART_BYTES_MAX) {
            part = stream.channel().alloc().ioBuffer(bytes.readableBytes());
            ahead.add(part);
        }
        part.writeBytes(bytes);
    }

    /**
     * Passes the received parts of the body to the exchange while it has room, and then the end of
     * the body.
     */
    private void drain() {
        if (isDraining || isClosed) {
            return;
        }
        isDraining = true;
        while (!ahead.isEmpty()
                && isWritable()
                && (exchange.hasRoom() || exchange.awaitsMemory())) {
            ByteBuf part = ahead.remove();
            int length = part.readableBytes();
            try {
                exchange.content(part);
            } finally {
                part.release();
            }
            adjustWindow();
            // This lets the client send as many more bytes, unless the stream is held.
            stream.consumed(length);
        }
        if (isHeld) {
            adjustWindow();
        }
        isDraining = false;
        if (hasBodyEnded && !hasToldEnd && !isClosed && ahead.isEmpty()) {
            hasToldEnd = true;
            exchange.end();
        }
        limitBodyPause();
    }

    /**
     * Closes this stream's window while the exchange waits for memory, and widens it otherwise. The
     * connection's window stays open. If a waiting request used up a part of the connection's
     * window, the requests whose memory it waits for might never arrive.
     */
    private void adjustWindow() {
        boolean wasHeld = isHeld;
        isHeld = exchange.awaitsMemory();
        long missingBytes = declaredBytes - receivedBytes;
        if (isHeld) {
            stream.holdRequest();
        } else if (wasHeld || (missingBytes > 0 && !isWindowWidened && !exchange.takesStream())) {
            // Through a narrow window, a long body would take many round trips.
            isWindowWidened = true;
            stream.expect(Math.clamp(missingBytes, PART_BYTES_MAX, EXPECTED_BYTES_MAX));
        }
    }

    /** Limits how long the client may pause within the body. */
    private void limitBodyPause() {
        if (!hasBodyEnded
                && !isClosed
                && !isHeld
                && bodyDeadline == null
                && !exchange.takesStream()) {
            bodyDeadline =
                    loop.schedule(this::reset, HttpConnection.BODY_PAUSE_SECONDS, TimeUnit.SECONDS);
        }
    }

    /** Cancels the deadline that {@link #limitBodyPause} has set. */
    private void endBodyPause() {
        Future<?> pending = bodyDeadline;
        if (pending != null) {
            pending.cancel(false);
            bodyDeadline = null;
        }
    }

    @Override
    public void ready() {
        exchange.writable();
        drain();
    }

    /**
     * Whether a connection that is being shut down should wait for this stream. It stops waiting
     * for a call that may never end once quick calls have had their time.
     */
    @Override
    public boolean isAwaited(boolean isLate) {
        return !(isLate && mayBeEndless);
    }

    @Override
    public void closed(boolean isSent) {
        isClosed = true;
        endBodyPause();
        ahead.forEach(ByteBuf::release);
        ahead.clear();
        if (!hasResponse || !hasToldEnd) {
            exchange.aborted();
        }
    }

    @Override
    public void header(String name, String value) {
        headers.set(name, value);
    }

    @Override
    public void respond(HttpResponseStatus status, String contentType, byte[] body) {
        onLoop(() -> {
            HttpResponse head = head(status, contentType);
            HttpUtil.setContentLength(head, body.length);
            boolean hasNoBody = isHead || body.length == 0;
            hasResponse = true;
            writeHeaders(head, hasNoBody);
            if (!hasNoBody) {
                writeData(body, /* isLast= */ true);
            }
        });
    }

    @Override
    public void begin(HttpResponseStatus status, String contentType) {
        onLoop(() -> writeHeaders(head(status, contentType), /* isLast= */ false));
    }

    private static HttpResponse head(HttpResponseStatus status) {
        return new DefaultHttpResponse(HttpVersion.HTTP_1_1, status);
    }

    private HttpResponse head(HttpResponseStatus status, String contentType) {
        HttpResponse head = head(status);
        head.headers().set(headers);
        ResponseHead.complete(head.headers(), contentType);
        return head;
    }

    @Override
    public void chunk(byte[] bytes, boolean endsDocument) {
        onLoop(() -> writeData(bytes, /* isLast= */ false));
    }

    @Override
    public void finish() {
        onLoop(() -> {
            hasResponse = true;
            writeData(new byte[0], /* isLast= */ true);
        });
    }

    @Override
    public void cutOff() {
        onLoop(this::reset);
    }

    @Override
    public boolean isWritable() {
        return stream.isReady();
    }

    @Override
    public void keepQueueShort() {
        stream.keepShort();
    }

    @Override
    public @Nullable SocketAddress client() {
        return stream.channel().remoteAddress();
    }

    @Override
    public LongSupplier connectionBytes() {
        return stream.connectionBytes();
    }

    @Override
    public void readOn() {
        onLoop(this::drain);
    }

    private void onLoop(Runnable action) {
        HttpConnection.onLoop(loop, action);
    }

    private void reset() {
        stream.reset(Http2Error.CANCEL);
    }

    private void writeHeaders(HttpResponse head, boolean isLast) {
        HeaderBlock.Builder block = HeaderBlock.headers(head.status().code());
        // This puts the names into lower case, and leaves out what only HTTP/1.1 may have.
        HttpConversionUtil.toHttp2Headers(head.headers(), /* validateHeaders= */ true)
                .forEach(header -> block.add(header.getKey(), header.getValue()));
        stream.writeHeaders(block.build(), isLast);
        stream.flush();
    }

    private void writeData(byte[] bytes, boolean isLast) {
        stream.write(Unpooled.wrappedBuffer(bytes));
        if (isLast) {
            stream.writeEnd();
            // Count the unsent rest toward the connection's memory.
            stream.countResponse();
        }
        stream.flush();
    }
}

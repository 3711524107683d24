package dev.plinth.server.clients.http;

import dev.plinth.server.clients.http.HttpConnection.IgnoredBody;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.HeaderBlock;
import dev.plinth.server.http2.RequestHead;
import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import dev.plinth.server.threads.EventLoopThrottle;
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
 * Serves one HTTP request that is not a gRPC call, on an HTTP/2 stream. gRPC calls may use the same
 * connection. It passes the body to the request's handler, an {@link Exchange}, and writes the
 * response.
 *
 * <p>If the exchange does not accept the body fast enough, HTTP/2's flow control stops the client.
 * If the client does not read the response, {@link #isWritable} returns false. All state belongs to
 * the event loop.
 */
final class Http2RequestStream implements HttpResponder, StreamListener {
    /** The exchange gets the body in parts of at most this size, so that it can stop in between. */
    private static final int PART_BYTES_MAX = 16 << 10;

    /** The stream's window is widened to at most this size for a long body. */
    private static final int WIDENED_WINDOW_BYTES_MAX = 2 << 20;

    private final ServerStream stream;
    private final EventLoop loop;
    private final HttpHeaders responseHeaders = new DefaultHttpHeaders();

    /** Received parts of the body that the exchange has not accepted yet. */
    private final ArrayDeque<ByteBuf> queuedParts = new ArrayDeque<>();

    private Exchange exchange = IgnoredBody.INSTANCE;
    private @Nullable Future<?> bodyDeadline;
    private boolean isHeadRequest;

    /** Whether the request may never end by itself, like a watch. */
    private boolean mayBeEndless;

    /** The length of the body according to the headers; -1 if they do not tell. */
    private long declaredBytes;

    private long receivedBytes;

    /** True while {@link #deliverBody} runs, because the exchange may call it again from there. */
    private boolean isDelivering;

    /** True while the client may send no more, because the exchange waits for memory. */
    private boolean isWindowPaused;

    /** Whether the stream's window has been widened for the rest of the body. */
    private boolean isWindowWidened;

    private boolean hasBodyEnded;

    /** Whether the exchange was told that the body has ended. */
    private boolean isEndDelivered;

    /** Whether the whole response has been written. */
    private boolean isResponseComplete;

    private boolean isClosed;

    private Http2RequestStream(ServerStream stream) {
        this.stream = stream;
        this.loop = stream.channel().eventLoop();
    }

    /**
     * Starts handling a request.
     *
     * @throws Http2Exception if its headers are malformed
     */
    static Http2RequestStream begin(
            ServerStream stream, RequestHead head, HttpConnection.Dispatcher dispatcher)
            throws Http2Exception {
        HttpRequest request = request(stream.id(), head);
        // Let the client finish sending its body even if the response comes first.
        stream.readAfterResponse();
        Http2RequestStream requestStream = new Http2RequestStream(stream);
        requestStream.dispatch(request, dispatcher);
        return requestStream;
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
        isHeadRequest = request.method().equals(HttpMethod.HEAD);
        mayBeEndless = HttpConnection.mayBeEndless(request.uri());
        declaredBytes = HttpUtil.getContentLength(request, -1L);
        if (!HttpConnection.hasValidEscapes(request.uri())) {
            HttpConnection.refuseMalformed(this);
            return;
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            writeHeaders(head(HttpResponseStatus.CONTINUE), /* isLast= */ false);
        }
        exchange = dispatcher.dispatch(request, this, loop, RemoteIdentity.of(stream.channel()));
        startBodyDeadline();
    }

    @Override
    public void onData(ByteBuf bytes, boolean isLast) {
        cancelBodyDeadline();
        receivedBytes += bytes.readableBytes();
        if (declaredBytes >= 0
                && (isLast ? receivedBytes != declaredBytes : receivedBytes > declaredBytes)) {
            stream.reset(Http2Error.PROTOCOL_ERROR);
            return;
        }
        if (bytes.isReadable()) {
            enqueue(bytes);
        }
        hasBodyEnded |= isLast;
        deliverBody();
    }

    /**
     * Adds received bytes to {@link #queuedParts}. It copies them, because even a slice of one byte
     * would keep the whole buffer of its read in memory.
     */
    private void enqueue(ByteBuf bytes) {
        ByteBuf part = queuedParts.peekLast();
        if (part == null || part.readableBytes() + bytes.readableBytes() > PART_BYTES_MAX) {
            part = stream.channel().alloc().ioBuffer(bytes.readableBytes());
            queuedParts.add(part);
        }
        part.writeBytes(bytes);
    }

    /**
     * Passes the received parts of the body to the exchange while it has room, and then the end of
     * the body. An exchange that waits for memory gets them too; see {@link #adjustWindow}.
     */
    private void deliverBody() {
        if (isDelivering || isClosed) {
            return;
        }
        isDelivering = true;
        while (!queuedParts.isEmpty()
                && isWritable()
                && (exchange.hasRoom() || exchange.awaitsMemory())) {
            ByteBuf part = queuedParts.remove();
            int length = part.readableBytes();
            try {
                exchange.content(part);
            } finally {
                part.release();
            }
            adjustWindow();
            // Return these bytes to flow control. The stream's own window stays closed while it is
            // paused.
            stream.markConsumed(length);
        }
        if (isWindowPaused) {
            adjustWindow();
        }
        isDelivering = false;
        if (hasBodyEnded && !isEndDelivered && !isClosed && queuedParts.isEmpty()) {
            isEndDelivered = true;
            exchange.end();
        }
        startBodyDeadline();
    }

    /**
     * Pauses this stream's window updates while the exchange waits for memory, and widens the
     * window otherwise. The connection's window must stay open: other requests on it may hold that
     * memory, and they need the rest of their bodies to finish.
     */
    private void adjustWindow() {
        boolean wasPaused = isWindowPaused;
        isWindowPaused = exchange.awaitsMemory();
        long missingBytes = declaredBytes - receivedBytes;
        if (isWindowPaused) {
            stream.pauseWindowUpdates();
        } else if (wasPaused || (missingBytes > 0 && !isWindowWidened && !exchange.takesStream())) {
            // Through a narrow window, a long body would take many round trips.
            isWindowWidened = true;
            stream.widenReceiveWindow(
                    Math.clamp(missingBytes, PART_BYTES_MAX, WIDENED_WINDOW_BYTES_MAX));
        }
    }

    /** Limits how long the client may pause within the body. */
    private void startBodyDeadline() {
        if (!hasBodyEnded
                && !isClosed
                && !isWindowPaused
                && bodyDeadline == null
                && !exchange.takesStream()) {
            bodyDeadline =
                    loop.schedule(this::reset, HttpConnection.BODY_PAUSE_SECONDS, TimeUnit.SECONDS);
        }
    }

    private void cancelBodyDeadline() {
        Future<?> pending = bodyDeadline;
        if (pending != null) {
            pending.cancel(false);
            bodyDeadline = null;
        }
    }

    @Override
    public void onReady() {
        exchange.writable();
        deliverBody();
    }

    /**
     * Whether a connection that is being shut down should wait for this stream. If the request may
     * never end, the connection waits only until the grace period is over.
     */
    @Override
    public boolean delaysDrain(boolean isGraceOver) {
        return !(isGraceOver && mayBeEndless);
    }

    @Override
    public void onClosed(boolean isSent) {
        isClosed = true;
        cancelBodyDeadline();
        queuedParts.forEach(ByteBuf::release);
        queuedParts.clear();
        if (!isResponseComplete || !isEndDelivered) {
            exchange.aborted();
        }
    }

    @Override
    public void header(String name, String value) {
        responseHeaders.set(name, value);
    }

    @Override
    public void respond(HttpResponseStatus status, String contentType, byte[] body) {
        onLoop(() -> {
            HttpResponse head = head(status, contentType);
            HttpUtil.setContentLength(head, body.length);
            boolean hasNoBody = isHeadRequest || body.length == 0;
            isResponseComplete = true;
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
        head.headers().set(responseHeaders);
        ResponseHead.addContentTypeAndDate(head.headers(), contentType);
        return head;
    }

    @Override
    public void chunk(byte[] bytes, boolean endsDocument) {
        onLoop(() -> writeData(bytes, /* isLast= */ false));
    }

    @Override
    public void finish() {
        onLoop(() -> {
            isResponseComplete = true;
            writeData(new byte[0], /* isLast= */ true);
        });
    }

    @Override
    public void abort() {
        onLoop(this::reset);
    }

    @Override
    public boolean isWritable() {
        return stream.isReady();
    }

    @Override
    public void keepQueueShort() {
        stream.useSmallLimit();
    }

    @Override
    public ConnectionActivity activity() {
        return ConnectionActivity.of(stream.channel());
    }

    @Override
    public @Nullable SocketAddress client() {
        return stream.channel().remoteAddress();
    }

    @Override
    public LongSupplier connectionBytes() {
        return stream.connectionReceivedBytes();
    }

    @Override
    public void resumeReading() {
        onLoop(this::deliverBody);
    }

    @Override
    public void runInTurn(EventLoopThrottle throttle, Runnable action) {
        HttpConnection.onLoopInTurn(stream.channel(), throttle, action);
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
            stream.countUnsentResponse();
        }
        stream.flush();
    }
}

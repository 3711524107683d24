package dev.plinth.server.clients.http;

import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.threads.EventLoopThrottle;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.util.AttributeKey;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.EventExecutor;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Serves an HTTP/1.1 connection, as its last handler. It handles one request after another, and
 * only looks at the next one after responding to the previous one.
 *
 * <p>It reads one message at a time. So if a client sends several requests at once, sends too fast
 * or does not read its responses, it is slowed down by its socket. Apart from that, there is always
 * one pending read, to notice when the client disconnects during a streaming response. All state
 * belongs to the event loop.
 */
public final class HttpConnection extends ChannelInboundHandlerAdapter
        implements NonGrpcHandlers.Connection {
    /** Decides how to handle a request. */
    interface Dispatcher {
        /**
         * Starts handling a request. The result receives the body.
         *
         * @param identity the client; null without TLS
         */
        Exchange dispatch(
                HttpRequest request,
                HttpResponder responder,
                Executor loop,
                @Nullable RemoteIdentity identity);

        /**
         * Maximum message size for the web socket that a request may open; 0 if it may not open
         * one.
         */
        default int webSocketBytesMax(HttpRequest request, @Nullable RemoteIdentity identity) {
            return 0;
        }

        /**
         * Asks whether a request may begin now, and returns false if it must wait; see {@link
         * EventLoopThrottle#admitOrQueue}.
         *
         * @param begin runs when that wait is over, and returns false if the connection has closed
         */
        default boolean takeTurnOrWait(
                HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
            return true;
        }
    }

    /**
     * An optional test for each request of a connection. If it returns true, the request gets the
     * status 421, and the connection ends.
     */
    public static final AttributeKey<Predicate<HttpRequest>> IS_MISDIRECTED =
            AttributeKey.valueOf("isMisdirected");

    /** How long a client may pause in the middle of a body, unless it is a stream of requests. */
    static final long BODY_PAUSE_SECONDS = 60;

    /**
     * The assumed memory for the raw bytes of all messages in {@link #queued} together. These
     * messages come from about one read of the socket, and keep that read's buffer or a copy of it.
     */
    private static final int READ_BYTES = 16 << 10;

    /** A client that has been silent for this long is unlikely to have a request on its way. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * The paths of calls that may never end by themselves, because they wait for their own client
     * or for another one.
     */
    private static final Pattern ENDLESS_CALL_PATHS =
            Pattern.compile(
                    "/v3\\w*/(watch|lease/keepalive|lock/lock|election/(campaign|observe))\\b");

    private final Dispatcher dispatcher;
    private final Consumer<Object> onDecoded;

    /** Received messages that cannot be handled yet. */
    private final ArrayDeque<Object> queued = new ArrayDeque<>();

    /** The estimated memory of the messages in {@link #queued}, without their raw bytes. */
    private long queuedOverheadBytes;

    private final ConnectionActivity activity;

    private @Nullable Exchange exchange;
    private @Nullable Http1Response openResponse;
    private boolean bodyEnded;

    /** Whether a read was requested and has not ended. */
    private boolean readPending = true;

    /** True while {@link #handleQueued} runs, because handling a message may call it again. */
    private boolean isHandling;

    /** True after the last response. We ignore any further requests. */
    private boolean isClosing;

    /**
     * True once the connection is to close after the request in progress, as when the member stops.
     */
    private boolean isLastRequest;

    /** The URI of the request in progress; empty if there is none. */
    private String uri = "";

    /** When the latest request began; before the first one, when the connection was set up. */
    private long requestStartNanos;

    private @Nullable ChannelHandlerContext context;

    /** True after the client has closed its half of the connection. */
    private boolean hasInputEnded;

    /** How far the next request has got in asking the dispatcher whether it may begin. */
    private Turn turn = Turn.NOT_ASKED;

    private @Nullable Future<?> bodyDeadline;

    private enum Turn {
        NOT_ASKED,
        AWAITED,
        GIVEN
    }

    /**
     * @param onDecoded called for each received message
     */
    HttpConnection(Dispatcher dispatcher, ConnectionActivity activity, Consumer<Object> onDecoded) {
        this.activity = activity;
        this.dispatcher = dispatcher;
        this.onDecoded = onDecoded;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
        requestStartNanos = ctx.executor().ticker().nanoTime();
        ctx.read();
    }

    static boolean mayBeEndless(String uri) {
        return ENDLESS_CALL_PATHS.matcher(uri).lookingAt();
    }

    /**
     * Brings the connection closer to its end while the member stops. An idle connection closes,
     * and a request in progress becomes the last one. Returns whether the connection is closing.
     *
     * @param isGraceOver whether the drain has lasted long enough for a quick request to arrive and
     *     finish. A call that may never end is then cut off
     */
    @Override
    public boolean drain(boolean isGraceOver) {
        ChannelHandlerContext ctx = Objects.requireNonNull(context);
        isLastRequest = true;
        Http1Response current = openResponse;
        if (current == null) {
            if (isGraceOver
                    || ctx.executor().ticker().nanoTime() - requestStartNanos > IDLE_NANOS) {
                closeAfterResponse();
            }
        } else if (isGraceOver && mayBeEndless(uri)) {
            isClosing = true;
            close(ctx);
        } else {
            current.endKeepAlive();
        }
        return isClosing;
    }

    @Override
    public boolean awaitsResult() {
        return openResponse != null && bodyEnded && !openResponse.hasBegun();
    }

    @Override
    public void closeAfterResponse() {
        isLastRequest = true;
        if (openResponse == null && !isClosing) {
            isClosing = true;
            releaseQueued();
            Objects.requireNonNull(context)
                    .writeAndFlush(Unpooled.EMPTY_BUFFER)
                    .addListener(ChannelFutureListener.CLOSE);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (isClosing) {
            ReferenceCountUtil.release(message);
            return;
        }
        onDecoded.accept(message);
        cancelBodyDeadline();
        queued.add(message);
        queuedOverheadBytes += MeteredRequestDecoder.overheadBytes(message);
        handleQueued(ctx);
    }

    /** About how much memory the messages take that cannot be handled yet. */
    long queuedBytes() {
        return queued.isEmpty() ? 0 : READ_BYTES + queuedOverheadBytes;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        readPending = false;
        readMore(ctx);
    }

    /** Handles the received messages, up to the end of the request in progress. */
    private void handleQueued(ChannelHandlerContext ctx) {
        if (isHandling) {
            return;
        }
        isHandling = true;
        while (!queued.isEmpty() && !(exchange != null && bodyEnded) && hasRoom(ctx)) {
            if (queued.peek() instanceof HttpRequest request && !takeTurnOrWait(ctx, request)) {
                break;
            }
            Object message = queued.remove();
            queuedOverheadBytes -= MeteredRequestDecoder.overheadBytes(message);
            handle(ctx, message);
        }
        isHandling = false;
    }

    /**
     * Whether the next request may begin now. If not, the dispatcher calls {@link #onTurnGiven}
     * later.
     */
    private boolean takeTurnOrWait(ChannelHandlerContext ctx, HttpRequest request) {
        boolean passes =
                switch (turn) {
                    case NOT_ASKED ->
                            dispatcher.takeTurnOrWait(
                                    request, ctx.executor(), () -> onTurnGiven(ctx));
                    case AWAITED -> false;
                    case GIVEN -> true;
                };
        turn = passes ? Turn.NOT_ASKED : Turn.AWAITED;
        return passes;
    }

    /** Begins the request that has waited. Returns false if the connection has closed meanwhile. */
    private boolean onTurnGiven(ChannelHandlerContext ctx) {
        if (!ctx.channel().isActive()) {
            return false;
        }
        turn = Turn.GIVEN;
        try {
            handleAndReadMore(ctx);
        } catch (RuntimeException | Error fault) {
            // No handler of the connection sees this exception. Close the connection, or its client
            // would wait for ever.
            exceptionCaught(ctx, fault);
        }
        return true;
    }

    private boolean hasRoom(ChannelHandlerContext ctx) {
        Exchange current = exchange;
        return ctx.channel().isWritable() && (current == null || current.hasRoom());
    }

    private void handleAndReadMore(ChannelHandlerContext ctx) {
        handleQueued(ctx);
        readMore(ctx);
    }

    /**
     * Requests the next read of the socket if there is room, and limits how long the client may
     * pause within a body.
     */
    private void readMore(ChannelHandlerContext ctx) {
        if (hasInputEnded) {
            closeIfAbandoned(ctx);
            return;
        }
        if (queued.isEmpty() && !readPending && hasRoom(ctx)) {
            readPending = true;
            ctx.read();
        }
        // A pause counts against the client only while a read is pending, and all received messages
        // are handled.
        boolean isWaiting = readPending && queued.isEmpty();
        Exchange current = exchange;
        if (isWaiting
                && current != null
                && !bodyEnded
                && !current.takesStream()
                && bodyDeadline == null) {
            bodyDeadline =
                    ctx.executor().schedule(() -> close(ctx), BODY_PAUSE_SECONDS, TimeUnit.SECONDS);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            hasInputEnded = true;
            handleAndReadMore(ctx);
        }
        ctx.fireUserEventTriggered(event);
    }

    /**
     * Decides what happens after the client has closed its half of the connection. A health check
     * through {@code nc} or {@code socat} does that after its request, and must still get the
     * response. But a client that has gone looks the same, and its call of the JSON API might go on
     * waiting for a lock. So calls of the JSON API are cancelled, as in etcd. Their exchange is
     * never {@link IgnoredBody}.
     */
    private void closeIfAbandoned(ChannelHandlerContext ctx) {
        Exchange current = exchange;
        if (isHandling || isClosing) {
            return;
        }
        if (current != null && current != IgnoredBody.INSTANCE) {
            close(ctx);
        } else if (queued.isEmpty() && (current == null || !bodyEnded)) {
            // There is no request in progress, or its body can never be completed.
            isClosing = true;
            ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }
    }

    private static void close(ChannelHandlerContext ctx) {
        var _ = ctx.close();
    }

    /** Cancels the deadline for the client's pause within a body. */
    private void cancelBodyDeadline() {
        Future<?> pending = bodyDeadline;
        if (pending != null) {
            pending.cancel(false);
            bodyDeadline = null;
        }
    }

    private void handle(ChannelHandlerContext ctx, Object message) {
        try {
            if (message instanceof HttpRequest request) {
                begin(ctx, request);
            }
            Exchange current = exchange;
            if (message instanceof HttpContent content && current != null) {
                if (content.decoderResult().isFailure() && !(message instanceof HttpRequest)) {
                    // The end of a malformed body is unknown, so no request can follow it.
                    close(ctx);
                    return;
                }
                ByteBuf bytes = content.content();
                if (bytes.isReadable()) {
                    current.content(bytes);
                }
                if (message instanceof LastHttpContent) {
                    bodyEnded = true;
                    current.end();
                    finishIfComplete(ctx);
                }
            }
        } finally {
            ReferenceCountUtil.release(message);
        }
    }

    /**
     * Starts a request: refuses it, turns the connection into a web socket, or passes the request
     * to the dispatcher.
     */
    private void begin(ChannelHandlerContext ctx, HttpRequest request) {
        activity.countRequest();
        request.setUri(withoutHost(request.uri()));
        uri = request.uri();
        requestStartNanos = ctx.executor().ticker().nanoTime();
        Predicate<HttpRequest> isMisdirected = ctx.channel().attr(IS_MISDIRECTED).get();
        HttpResponseStatus refusal =
                isMisdirected != null && isMisdirected.test(request)
                        ? HttpResponseStatus.MISDIRECTED_REQUEST
                        : refusal(request);
        boolean keepsAlive =
                refusal == null
                        && !isLastRequest
                        && HttpUtil.isKeepAlive(request)
                        && !BareLineFeeds.wereUsed(ctx.channel());
        Http1Response response =
                new Http1Response(
                        ctx,
                        request,
                        keepsAlive,
                        () -> {
                            finishIfComplete(ctx);
                            // This also skips the rest of a body that no one needs.
                            handleAndReadMore(ctx);
                        });
        openResponse = response;
        // The length of a refused request's body is in doubt, so the connection ends without it.
        bodyEnded = refusal != null;
        if (refusal != null) {
            exchange = IgnoredBody.INSTANCE;
            response.respond(refusal, HttpResponder.TEXT, JsonMapping.utf8(refusal.toString()));
            return;
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            response.sendContinue();
        }
        RemoteIdentity identity = RemoteIdentity.of(ctx.channel());
        if (WebSocketHandshake.isUpgradeRequest(request) && !hasInputEnded) {
            int bytesMax = dispatcher.webSocketBytesMax(request, identity);
            if (bytesMax > 0) {
                HttpResponseStatus invalid = WebSocketHandshake.refusal(request);
                if (invalid == null) {
                    releaseQueued();
                    WebSocketConnection.open(ctx, dispatcher, request, bytesMax);
                } else {
                    exchange = IgnoredBody.INSTANCE;
                    response.header("Sec-Websocket-Version", "13");
                    refuse(response, invalid, invalid.reasonPhrase() + "\n");
                }
                return;
            }
        }
        exchange = dispatcher.dispatch(request, response, ctx.executor(), identity);
    }

    /**
     * The HTTP status with which a malformed or unsupported request is refused; null if the request
     * is acceptable.
     */
    private static @Nullable HttpResponseStatus refusal(HttpRequest request) {
        Throwable failure = request.decoderResult().cause();
        if (failure instanceof TooLongFrameException) {
            return HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE;
        }
        HttpHeaders headers = request.headers();
        List<String> codings = headers.getAll(HttpHeaderNames.TRANSFER_ENCODING);
        if (codings.size() > 1 || !codings.stream().allMatch("chunked"::equalsIgnoreCase)) {
            return HttpResponseStatus.NOT_IMPLEMENTED;
        }
        if (failure != null
                || !hasValidEscapes(request.uri())
                || headers.getAll(HttpHeaderNames.HOST).size() > 1) {
            return HttpResponseStatus.BAD_REQUEST;
        }
        String expected = headers.get(HttpHeaderNames.EXPECT, "");
        return expected.isEmpty() || expected.equalsIgnoreCase("100-continue")
                ? null
                : HttpResponseStatus.EXPECTATION_FAILED;
    }

    /**
     * Removes the scheme and the host from a URI. Some proxies request {@code http://host/path}
     * instead of {@code /path}.
     */
    private static String withoutHost(String uri) {
        int scheme = uri.indexOf("://");
        if (scheme < 0 || uri.startsWith("/")) {
            return uri;
        }
        int path = uri.indexOf('/', scheme + 3);
        return path < 0 ? "/" : uri.substring(path);
    }

    static void refuseMalformed(HttpResponder responder) {
        responder.respond(
                HttpResponseStatus.BAD_REQUEST,
                HttpResponder.TEXT,
                JsonMapping.utf8("400 Bad Request"));
    }

    /** Responds with plain text that a browser cannot interpret as anything else. */
    public static void refuse(HttpResponder responder, HttpResponseStatus status, String text) {
        responder.header("X-Content-Type-Options", "nosniff");
        responder.respond(status, HttpResponder.TEXT, JsonMapping.utf8(text));
    }

    /** Whether the escape sequences in the URI are valid. */
    static boolean hasValidEscapes(String uri) {
        try {
            QueryStringDecoder parts = new QueryStringDecoder(uri);
            // Neither result is ever null. The calls decode the URI, and throw if that fails.
            return parts.path() != null && parts.parameters() != null;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    /** Continues with the next request, if this one was read and answered completely. */
    private void finishIfComplete(ChannelHandlerContext ctx) {
        Http1Response current = openResponse;
        if (current == null || !current.isComplete() || !bodyEnded) {
            return;
        }
        exchange = null;
        openResponse = null;
        uri = "";
        activity.markIdle();
        if (!current.keepsAlive() || isLastRequest) {
            isClosing = true;
            releaseQueued();
            current.closeWhenSent();
            return;
        }
        handleAndReadMore(ctx);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (!ctx.channel().isWritable()) {
            return;
        }
        Exchange current = exchange;
        if (current != null) {
            current.writable();
        }
        handleAndReadMore(ctx);
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        cancelBodyDeadline();
        Exchange current = exchange;
        exchange = null;
        openResponse = null;
        releaseQueued();
        if (current != null) {
            current.aborted();
        }
    }

    private void releaseQueued() {
        queued.forEach(ReferenceCountUtil::release);
        queued.clear();
        queuedOverheadBytes = 0;
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        var _ = ctx.close();
    }

    static void onLoop(ChannelHandlerContext ctx, Runnable action) {
        onLoop(ctx.executor(), action);
    }

    static void onLoop(EventExecutor loop, Runnable action) {
        if (loop.inEventLoop()) {
            action.run();
        } else {
            loop.execute(action);
        }
    }

    /** Implements {@link HttpResponder#runInTurn}. */
    static void onLoopInTurn(Channel channel, EventLoopThrottle throttle, Runnable action) {
        BooleanSupplier step =
                () -> {
                    action.run();
                    return channel.isActive();
                };
        onLoop(
                channel.eventLoop(),
                () -> {
                    if (throttle.admitOrQueue(channel.eventLoop(), step)) {
                        action.run();
                    }
                });
    }

    /** Skips a body that no one needs. */
    public enum IgnoredBody implements Exchange {
        INSTANCE;

        @Override
        public void content(ByteBuf bytes) {}

        @Override
        public boolean wantsMore() {
            return true;
        }

        @Override
        public void end() {}

        @Override
        public void writable() {}

        @Override
        public void aborted() {}
    }
}

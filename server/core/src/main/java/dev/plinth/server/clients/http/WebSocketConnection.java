package dev.plinth.server.clients.http;

import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionMeter;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.websocketx.BinaryWebSocketFrame;
import io.netty.handler.codec.http.websocketx.CloseWebSocketFrame;
import io.netty.handler.codec.http.websocketx.ContinuationWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PingWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PongWebSocketFrame;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameDecoder;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameEncoder;
import io.netty.util.ReferenceCountUtil;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * A JSON gateway call over a web socket, for browsers, which have no other way to send a stream of
 * requests. Each incoming message is one JSON document of the request. Each document of the
 * response goes out as a text message. That message is one frame, unless its size is unknown
 * because it is still being read from the store. The connection is closed at the end of the call.
 *
 * <p>This class reads one frame at a time, and passes it to the {@link Exchange}, which serves the
 * call. All state belongs to the event loop.
 */
final class WebSocketConnection extends ChannelInboundHandlerAdapter
        implements HttpResponder, NonGrpcHandlers.Connection {
    /** The first byte of a text message's only frame. */
    private static final int WHOLE_TEXT = 0x81;

    /**
     * As the second byte of a frame, this value says that a length of two bytes follows. The value
     * 127 says that a length of eight bytes follows.
     */
    private static final int TWO_BYTE_LENGTH = 126;

    /** Buffers up to this size are those of ordinary reads, which every connection has. */
    private static final int USUAL_BUFFER_BYTES = 64 << 10;

    /** Collects each frame as a whole. */
    private static final class FrameDecoder extends WebSocket13FrameDecoder {
        FrameDecoder(int bytesMax) {
            super(/* expectMaskedFrames= */ true, /* allowExtensions= */ false, bytesMax);
        }

        /**
         * The capacity of the decoder's buffer if it is unusually large; otherwise 0. The capacity
         * counts, not the content, because a single byte of the next frame keeps the whole buffer
         * of the previous frame in memory.
         */
        int largeBufferBytes() {
            int bytes = internalBuffer().capacity();
            return bytes > USUAL_BUFFER_BYTES ? bytes : 0;
        }

        /**
         * The capacity of the decoder's buffer if it has the usual size; otherwise 0. It counts
         * toward the connection's memory, and not the call's.
         */
        int usualBufferBytes() {
            return internalBuffer().capacity() - largeBufferBytes();
        }
    }

    private final HttpConnection.Dispatcher dispatcher;
    private final HttpRequest request;
    private final FrameDecoder frameDecoder;

    private @Nullable ChannelHandlerContext context;
    private @Nullable Exchange exchange;

    /**
     * Whether the exchange was told that the request has ended. The response may continue after
     * that.
     */
    private boolean hasRequestEnded;

    /** Nothing may be sent any more. */
    private boolean isOver;

    /** The last frame sent was not the last one of its document. */
    private boolean isWithinDocument;

    /** The head of a frame was sent, but not its end. No other frame may come in between. */
    private boolean isWithinFrame;

    /**
     * The content of the latest ping that is not answered yet, because it arrived while a frame was
     * being sent.
     */
    private byte @Nullable [] pendingPong;

    /** The last read has ended, and the next one has not been requested. */
    private boolean needsRead;

    /** The size of the decoder's buffer that was last reported to the exchange. */
    private int reportedBytes;

    private WebSocketConnection(
            HttpConnection.Dispatcher dispatcher, HttpRequest request, int messageBytesMax) {
        this.frameDecoder = new FrameDecoder(messageBytesMax);
        this.dispatcher = dispatcher;
        this.request = request;
    }

    /**
     * Accepts a valid handshake, and replaces the handlers that have read it.
     *
     * @param httpContext the context of the HTTP handler that has read the handshake
     * @param messageBytesMax maximum frame size
     */
    static void open(
            ChannelHandlerContext httpContext,
            HttpConnection.Dispatcher dispatcher,
            HttpRequest request,
            int messageBytesMax) {
        WebSocketConnection connection =
                new WebSocketConnection(
                        dispatcher, WebSocketHandshake.asCall(request), messageBytesMax);
        httpContext.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
        httpContext
                .writeAndFlush(WebSocketHandshake.response(request))
                .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
        ChannelPipeline pipeline = httpContext.pipeline();
        // HeaderDeadline would mistake the first frame for the start of a request.
        var _ = pipeline.remove(HeaderDeadline.class);
        String decoder = pipeline.context(HttpRequestDecoder.class).name();
        pipeline.addBefore(
                decoder, /* name= */ null, new WebSocket13FrameEncoder(/* maskPayload= */ false));
        pipeline.replace(httpContext.handler(), /* newName= */ null, connection);
        ConnectionMeter.include(httpContext.channel(), connection.frameDecoder::usualBufferBytes);
        connection.begin();
        // The decoder is replaced last, because it may pass on frames that have arrived already.
        pipeline.replace(decoder, /* newName= */ null, connection.frameDecoder);
        connection.context().read();
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
    }

    @Override
    public void closeAfterResponse() {
        // Most of these calls are streams, which have no last response.
        abort();
    }

    @Override
    public boolean drain(boolean isGraceOver) {
        if (isGraceOver) {
            abort();
        }
        return isOver;
    }

    private ChannelHandlerContext context() {
        ChannelHandlerContext present = context;
        if (present == null) {
            throw new IllegalStateException("not in a pipeline");
        }
        return present;
    }

    private void begin() {
        ChannelHandlerContext ctx = context();
        exchange =
                dispatcher.dispatch(
                        request, this, ctx.executor(), RemoteIdentity.of(ctx.channel()));
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        try {
            switch (message) {
                case TextWebSocketFrame frame -> onFrameContent(frame.content());
                case BinaryWebSocketFrame frame -> onFrameContent(frame.content());
                case ContinuationWebSocketFrame frame -> onFrameContent(frame.content());
                case PingWebSocketFrame frame -> {
                    pendingPong = ByteBufUtil.getBytes(frame.content());
                    sendPong();
                }
                case CloseWebSocketFrame frame -> closedByClient(frame);
                default -> {} // The end of the handshake request, or a pong.
            }
        } finally {
            ReferenceCountUtil.release(message);
        }
    }

    private void sendPong() {
        byte[] content = pendingPong;
        if (content != null && !isWithinFrame) {
            pendingPong = null;
            send(new PongWebSocketFrame(Unpooled.wrappedBuffer(content)));
        }
    }

    private void closedByClient(CloseWebSocketFrame frame) {
        if (isWithinFrame) {
            abort();
            return;
        }
        if (!isOver) {
            // Echo the client's status code, which is the first two bytes.
            ByteBuf code =
                    frame.content().readRetainedSlice(Math.min(2, frame.content().readableBytes()));
            send(new CloseWebSocketFrame(/* finalFragment= */ true, /* rsv= */ 0, code));
        }
        finish();
    }

    private void send(Object frameOrPart) {
        context().writeAndFlush(frameOrPart).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    }

    /** Passes the content of a frame to the exchange. */
    private void onFrameContent(ByteBuf bytes) {
        Exchange current = exchange;
        if (current == null || isOver) {
            return;
        }
        // The frame is complete, so its buffer is no longer charged.
        reportBuffer(/* bufferBytes= */ 0);
        current.content(bytes);
        // A web socket does not mark the end of a request, so the request ends when the exchange
        // needs no more.
        if (!hasRequestEnded && !current.wantsMore()) {
            hasRequestEnded = true;
            current.end();
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        reportBuffer(frameDecoder.largeBufferBytes());
        closeIfLargeFrameRemains();
        needsRead = true;
        readMore(ctx);
    }

    /**
     * Tells the exchange the size of the decoder's large buffer if that has changed, so that it can
     * charge the buffer to its call.
     */
    private void reportBuffer(int bufferBytes) {
        Exchange current = exchange;
        if (current != null && bufferBytes != reportedBytes) {
            reportedBytes = bufferBytes;
            current.buffered(bufferBytes);
        }
    }

    /**
     * Closes the connection if the call is over and a large frame is still buffered. No call is
     * charged for that buffer any more, and a client that does not read could keep it for ever.
     */
    private void closeIfLargeFrameRemains() {
        if (isOver && frameDecoder.largeBufferBytes() > 0) {
            abort();
        }
    }

    /**
     * Asks for the next read, unless the exchange is full or the client is not reading its
     * responses, including pongs.
     */
    private void readMore(ChannelHandlerContext ctx) {
        Exchange current = exchange;
        if (needsRead && ctx.channel().isWritable() && (current == null || current.hasRoom())) {
            needsRead = false;
            ctx.read();
        }
    }

    @Override
    public ConnectionActivity activity() {
        return ConnectionActivity.of(context().channel());
    }

    @Override
    public @Nullable SocketAddress client() {
        return context().channel().remoteAddress();
    }

    @Override
    public void resumeReading() {
        HttpConnection.onLoop(context(), () -> readMore(context()));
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
        readMore(ctx);
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        Exchange current = exchange;
        exchange = null;
        isOver = true;
        if (current != null) {
            current.aborted();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        var _ = ctx.close();
    }

    @Override
    public void respond(HttpResponseStatus status, String contentType, byte[] body) {
        chunk(body, /* endsDocument= */ true);
        finish();
    }

    /** Does nothing, because the handshake has already started the response. */
    @Override
    public void begin(HttpResponseStatus status, String contentType) {}

    /**
     * Sends the head of a frame for the whole document. The parts from {@link #chunk} then follow
     * as that frame's content.
     */
    @Override
    public void announceDocument(long documentBytes, boolean isLine) {
        // The line break at the end is not sent.
        long length = isLine ? documentBytes - 1 : documentBytes;
        HttpConnection.onLoop(
                context(),
                () -> {
                    if (isOver) {
                        return;
                    }
                    isWithinFrame = true;

                    ByteBuf head = Unpooled.buffer(2 + Long.BYTES).writeByte(WHOLE_TEXT);
                    if (length < TWO_BYTE_LENGTH) {
                        head.writeByte((int) length);
                    } else if (length < 1 << Short.SIZE) {
                        head.writeByte(TWO_BYTE_LENGTH).writeShort((int) length);
                    } else {
                        head.writeByte(TWO_BYTE_LENGTH + 1).writeLong(length);
                    }
                    send(head);
                });
    }

    /** Sends the next part of a document. The line break at the document's end is left out. */
    @Override
    public void chunk(byte[] bytes, boolean endsDocument) {
        HttpConnection.onLoop(
                context(),
                () -> {
                    if (!isOver) {
                        sendPart(bytes, endsDocument);
                    }
                });
    }

    private void sendPart(byte[] bytes, boolean endsDocument) {
        boolean endsLine = endsDocument && bytes.length > 0 && bytes[bytes.length - 1] == '\n';
        ByteBuf text = Unpooled.wrappedBuffer(bytes, 0, bytes.length - (endsLine ? 1 : 0));
        if (isWithinFrame) {
            send(text);
            isWithinFrame = !endsDocument;
            sendPong();
        } else {
            send(
                    isWithinDocument
                            ? new ContinuationWebSocketFrame(endsDocument, /* rsv= */ 0, text)
                            : new TextWebSocketFrame(endsDocument, /* rsv= */ 0, text));
            isWithinDocument = !endsDocument;
        }
    }

    @Override
    public void abort() {
        isOver = true;
        var _ = context().close();
    }

    @Override
    public void finish() {
        HttpConnection.onLoop(
                context(),
                () -> {
                    if (!isOver) {
                        isOver = true;
                        // Closes the connection once everything before this was sent.
                        context()
                                .writeAndFlush(Unpooled.EMPTY_BUFFER)
                                .addListener(ChannelFutureListener.CLOSE);
                        closeIfLargeFrameRemains();
                    }
                });
    }

    @Override
    public boolean isWritable() {
        return context().channel().isWritable();
    }

    /** Does nothing, because the handshake has already sent all headers. */
    @Override
    public void header(String name, String value) {}
}

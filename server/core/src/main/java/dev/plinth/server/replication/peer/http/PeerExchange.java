package dev.plinth.server.replication.peer.http;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.handler.timeout.IdleStateHandler;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/** A peer's request and its response. Any thread may send the response. */
public final class PeerExchange {
    public static final String TEXT = "text/plain; charset=utf-8";
    public static final String JSON = "application/json";
    public static final String NO_SUCH_PATH = "404 page not found";

    private final ChannelHandlerContext context;
    private final HttpRequest request;
    private String path;
    private final Runnable onResponse;
    private final AtomicBoolean hasResponse = new AtomicBoolean();
    private final Map<String, String> responseHeaders = new HashMap<>();

    PeerExchange(ChannelHandlerContext context, HttpRequest request, Runnable onResponse) {
        this.context = context;
        this.request = request;
        this.path = new QueryStringDecoder(request.uri()).path();
        this.onResponse = onResponse;
    }

    public String method() {
        return request.method().name();
    }

    public String path() {
        return path;
    }

    /** Hides the start of the path from the next endpoint. Call this on the event loop. */
    public void stripPathPrefix(int length) {
        path = path.substring(length);
    }

    public HttpHeaders headers() {
        return request.headers();
    }

    public Channel channel() {
        return context.channel();
    }

    /** Adds a header to the response to this request. */
    public void setResponseHeader(String name, String value) {
        responseHeaders.put(name, value);
    }

    /** Sends the response. Only the first call counts. */
    public void respond(int status, String type, byte[] body) {
        send(status, type, body, HttpUtil.isKeepAlive(request));
    }

    public void respond(int status, String type, String body) {
        respond(status, type, body.getBytes(StandardCharsets.UTF_8));
    }

    /** Responds with success and no body. */
    public void respondNoContent() {
        send(204, /* type= */ "", new byte[0], HttpUtil.isKeepAlive(request));
    }

    /** Responds with an error in plain text. */
    public void refuse(int status, String text) {
        setResponseHeader("X-Content-Type-Options", "nosniff");
        respond(status, TEXT, text + "\n");
    }

    /**
     * Responds in plain text and then closes the connection, which discards the rest of the peer's
     * data.
     */
    public void respondAndClose(int status, String text) {
        setResponseHeader("X-Content-Type-Options", "nosniff");
        send(
                status,
                TEXT,
                (text + "\n").getBytes(StandardCharsets.UTF_8),
                /* isKeptAlive= */ false);
    }

    /** Responds that the method is not allowed. */
    public void refuseMethod(String allowed) {
        setResponseHeader(HttpHeaderNames.ALLOW.toString(), allowed);
        refuse(405, "Method Not Allowed");
    }

    private void send(int status, String type, byte[] body, boolean isKeptAlive) {
        if (!hasResponse.compareAndSet(false, true)) {
            return;
        }
        FullHttpResponse response =
                new DefaultFullHttpResponse(
                        HttpVersion.HTTP_1_1,
                        HttpResponseStatus.valueOf(status),
                        Unpooled.wrappedBuffer(body));
        responseHeaders.forEach((name, value) -> response.headers().set(name, value));
        if (!type.isEmpty()) {
            response.headers().set(HttpHeaderNames.CONTENT_TYPE, type);
        }
        HttpUtil.setKeepAlive(response, isKeptAlive);
        if (status != 204) {
            HttpUtil.setContentLength(response, body.length);
        }
        context.executor()
                .execute(() -> {
                    context.writeAndFlush(response)
                            .addListener(
                                    isKeptAlive
                                            ? ChannelFutureListener.CLOSE_ON_FAILURE
                                            : ChannelFutureListener.CLOSE);
                    onResponse.run();
                });
    }

    /**
     * Switches the connection from HTTP to another protocol. Call this on the event loop.
     *
     * @param handler gets the bytes from now on
     */
    public void upgrade(String protocol, ChannelHandler handler) {
        hasResponse.set(true);
        var response =
                new DefaultFullHttpResponse(
                        HttpVersion.HTTP_1_1, HttpResponseStatus.SWITCHING_PROTOCOLS);
        response.headers()
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
                .set(HttpHeaderNames.UPGRADE, protocol);
        var _ = context.writeAndFlush(response);
        ChannelPipeline pipeline = context.pipeline();
        pipeline.remove(IdleStateHandler.class);
        pipeline.remove(PeerConnection.class);
        pipeline.addLast(handler);
        pipeline.remove(HttpServerCodec.class);
    }

    /**
     * Starts a response with an endless body. The request never counts as answered, so {@link
     * PeerConnection} accepts no other one on this connection. Call this on the event loop.
     */
    public Channel beginStream() {
        hasResponse.set(true);
        var response = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
        responseHeaders.forEach((name, value) -> response.headers().set(name, value));
        HttpUtil.setTransferEncodingChunked(response, true);
        var _ = context.writeAndFlush(response);
        return context.channel();
    }
}

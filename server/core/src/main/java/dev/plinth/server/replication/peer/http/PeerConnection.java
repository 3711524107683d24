package dev.plinth.server.replication.peer.http;

import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.http2.ConnectionActivity;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The Netty handler of a connection that the peer port has accepted. It passes each request to its
 * endpoint, and the body to the handler that the endpoint returns. If nothing arrives for too long,
 * it closes the connection, unless this member still has to respond to a request or is writing a
 * stream. It stops reading while the channel is not writable. Only for the event loop.
 */
public final class PeerConnection extends ChannelInboundHandlerAdapter {
    private final PeerRequests requests;
    private @Nullable RequestBody body;
    private boolean isResponseOwed;

    public PeerConnection(PeerRequests requests) {
        this.requests = requests;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object part) throws IOException {
        try {
            if (part instanceof HttpObject object && object.decoderResult().isFailure()) {
                if (body != null) {
                    body.malformed();
                }
                throw new IOException("malformed request", object.decoderResult().cause());
            }
            if (part instanceof HttpRequest request) {
                beginRequest(context, request);
            }
            RequestBody currentBody = body;
            if (part instanceof HttpContent content && currentBody != null) {
                currentBody.content(content.content());
                if (part instanceof LastHttpContent) {
                    body = null;
                    currentBody.end();
                }
            }
        } finally {
            ReferenceCountUtil.release(part);
        }
    }

    private void beginRequest(ChannelHandlerContext context, HttpRequest request)
            throws IOException {
        if (isResponseOwed) {
            throw new IOException("a new request arrived before the previous one was answered");
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            var _ = context.writeAndFlush(continueResponse());
        }
        isResponseOwed = true;
        ConnectionActivity activity = ConnectionActivity.of(context.channel());
        activity.countRequest();
        // Members do not log in.
        activity.admit();
        Runnable onAnswered =
                () -> {
                    isResponseOwed = false;
                    activity.markIdle();
                };
        body = requests.route(new PeerExchange(context, request, onAnswered));
    }

    private static FullHttpResponse continueResponse() {
        return new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        context.channel().config().setAutoRead(context.channel().isWritable());
        // A message stream on this connection continues when there is room again.
        context.fireChannelWritabilityChanged();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
        if (event instanceof IdleStateEvent) {
            boolean isBodyStalled = body != null;
            if (isBodyStalled || !isResponseOwed) {
                var _ = context.close();
            }
            return;
        }
        super.userEventTriggered(context, event);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) throws Exception {
        RequestBody currentBody = body;
        body = null;
        if (currentBody != null) {
            currentBody.aborted();
        }
        super.channelInactive(context);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        requests.log()
                .debug(
                        "closed connection of a peer",
                        "remote-address",
                        String.valueOf(context.channel().remoteAddress()),
                        "error",
                        HandshakeErrors.ofConnection(cause));
        var _ = context.close();
    }
}

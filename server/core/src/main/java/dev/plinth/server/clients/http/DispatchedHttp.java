package dev.plinth.server.clients.http;

import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.http2.RequestHandler;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.util.concurrent.EventExecutor;
import java.util.function.BooleanSupplier;

/**
 * Passes all HTTP requests to one dispatcher, whether they arrive over HTTP/1.1, over HTTP/2, or
 * over an HTTP/2 connection that gRPC also uses.
 */
public interface DispatchedHttp extends NonGrpcHandlers, HttpConnection.Dispatcher {
    @Override
    default boolean takeTurnOrWait(HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
        return RequestThrottle.common().takeTurnOrWait(request, loop, begin);
    }

    @Override
    default void serve(ChannelPipeline pipeline) {
        HttpPipeline.addHttp1Handlers(pipeline, this);
    }

    @Override
    default void serveHttp2(ChannelPipeline pipeline) {
        HttpPipeline.addHttp2Handlers(pipeline, http2RequestHandler());
    }

    @Override
    default RequestHandler http2RequestHandler() {
        return (stream, head) -> Http2RequestStream.begin(stream, head, this);
    }
}

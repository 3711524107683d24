package dev.plinth.server.clients.http;

import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionMeter;
import dev.plinth.server.http2.ConnectionSettings;
import dev.plinth.server.http2.RequestHandler;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;

/**
 * The handlers for an HTTP connection of either version, including the limits for what a client may
 * send.
 */
final class HttpPipeline {
    private static final int REQUEST_LINE_MAX = 8 << 10;
    private static final int HEADERS_MAX = 64 << 10;
    private static final int CHUNK_MAX = 64 << 10;
    private static final int STREAMS_MAX = 250;

    /** Time limit from the first byte of an HTTP/1.1 request to the end of its headers. */
    static final long HEADERS_SECONDS = 60;

    private HttpPipeline() {}

    static void http1(ChannelPipeline pipeline, HttpConnection.Dispatcher dispatcher) {
        pipeline.channel().config().setAutoRead(false);
        pipeline.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        HeaderDeadline deadline = new HeaderDeadline(HEADERS_SECONDS);
        MeteredRequestDecoder decoder =
                new MeteredRequestDecoder(
                        new HttpDecoderConfig()
                                .setMaxInitialLineLength(REQUEST_LINE_MAX)
                                .setMaxHeaderSize(HEADERS_MAX)
                                .setMaxChunkSize(CHUNK_MAX)
                                .setAllowDuplicateContentLengths(true));
        HttpConnection connection = new HttpConnection(dispatcher, deadline::decoded);
        // Count what these handlers keep toward the connection's memory.
        ConnectionMeter.include(
                pipeline.channel(), () -> decoder.heldBytes() + connection.aheadBytes());
        pipeline.addLast(deadline, new BareLineFeeds(), decoder, connection);
    }

    static void http2(ChannelPipeline pipeline, RequestHandler requests) {
        // Pings are not limited, and the server sends none.
        ConnectionSettings settings =
                new ConnectionSettings(
                        STREAMS_MAX,
                        /* pingPauseNanos= */ 0,
                        /* silenceNanos= */ 0,
                        /* pingResponseNanos= */ 0);
        pipeline.addLast(new ConnectionHandler(settings, requests));
    }
}

package dev.plinth.server.clients.http;

import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionMeter;
import dev.plinth.server.http2.ConnectionSettings;
import dev.plinth.server.http2.RequestHandler;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;

/**
 * Adds the handlers for HTTP/1.1 or HTTP/2 to a connection, with the limits for what a client may
 * send.
 */
final class HttpPipeline {
    private static final int REQUEST_LINE_BYTES_MAX = 8 << 10;
    private static final int HEADER_BYTES_MAX = 64 << 10;
    private static final int CHUNK_BYTES_MAX = 64 << 10;
    private static final int STREAMS_MAX = 250;

    /** Time limit from the first byte of an HTTP/1.1 request to the end of its headers. */
    static final long HEADERS_TIMEOUT_SECONDS = 60;

    private HttpPipeline() {}

    static void addHttp1Handlers(ChannelPipeline pipeline, HttpConnection.Dispatcher dispatcher) {
        pipeline.channel().config().setAutoRead(false);
        pipeline.channel().config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        HeaderDeadline deadline = new HeaderDeadline(HEADERS_TIMEOUT_SECONDS);
        MeteredRequestDecoder decoder =
                new MeteredRequestDecoder(
                        new HttpDecoderConfig()
                                .setMaxInitialLineLength(REQUEST_LINE_BYTES_MAX)
                                .setMaxHeaderSize(HEADER_BYTES_MAX)
                                .setMaxChunkSize(CHUNK_BYTES_MAX)
                                .setAllowDuplicateContentLengths(true));
        HttpConnection connection =
                new HttpConnection(
                        dispatcher, ConnectionActivity.of(pipeline.channel()), deadline::decoded);
        // The bytes that these handlers buffer count toward the connection's memory.
        ConnectionMeter.include(
                pipeline.channel(), () -> decoder.heldBytes() + connection.queuedBytes());
        pipeline.addLast(deadline, new BareLineFeeds(), decoder, connection);
    }

    static void addHttp2Handlers(ChannelPipeline pipeline, RequestHandler requests) {
        // Pings are not limited, and the server sends none.
        ConnectionSettings settings =
                new ConnectionSettings(
                        STREAMS_MAX,
                        /* minPingIntervalNanos= */ 0,
                        /* keepAliveIntervalNanos= */ 0,
                        /* keepAliveTimeoutNanos= */ 0);
        pipeline.addLast(new ConnectionHandler(settings, requests));
    }
}

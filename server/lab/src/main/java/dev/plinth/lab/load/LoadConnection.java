package dev.plinth.lab.load;

import com.google.protobuf.MessageLite;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.ssl.SslContext;
import io.netty.util.collection.IntObjectHashMap;
import io.netty.util.collection.IntObjectMap;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * A minimal gRPC client connection over HTTP/2, with which benchmarks generate load at little cost.
 * A general gRPC client needs as much CPU time for a call as a fast server, so on the same machine
 * it would hide the server's speed. The server sees a usual client.
 *
 * <p>Everything that listeners send while a batch of responses is read goes out in one write. The
 * connection is never opened again: once it is lost, all calls fail. Except for {@link #open}, only
 * the event loop may use it.
 */
final class LoadConnection {
    private static final int STREAM_WINDOW_BYTES = 1 << 20;
    private static final int CONNECTION_WINDOW_BYTES = 10 * STREAM_WINDOW_BYTES;

    private final Channel channel = new EpollSocketChannel();
    private final LoadFrameWriter frames = new LoadFrameWriter(channel);
    private final LoadHeaderCodec headerCodec;
    private final IntObjectMap<LoadStream> streams = new IntObjectHashMap<>();

    /** Streams with something to send. They may wait for a window or for other streams to end. */
    private final Queue<LoadStream> pendingStreams = new ArrayDeque<>();

    // The server's limits. No stream starts before its first settings have arrived.
    private boolean hasSettings;
    private long streamsMax = Long.MAX_VALUE;
    private long initialStreamWindow = Http2CodecUtil.DEFAULT_WINDOW_SIZE;
    private long connectionWindow = Http2CodecUtil.DEFAULT_WINDOW_SIZE;

    private int nextStreamId = 1;

    /** Received bytes for which this client has not sent a window update yet. */
    private int unacknowledgedBytes;

    private boolean isFlushScheduled;

    /** Why no more streams can start; null while they can. */
    private @Nullable Status refusal;

    private LoadConnection(String scheme, String endpoint) {
        headerCodec = new LoadHeaderCodec(scheme, endpoint);
    }

    /**
     * Starts to connect to a host and port. Calls need not wait for the result.
     *
     * @param tls null for plain text
     */
    static LoadConnection open(EventLoop loop, String endpoint, @Nullable SslContext tls) {
        InetSocketAddress address = addressOf(endpoint);
        LoadConnection connection = new LoadConnection(tls == null ? "http" : "https", endpoint);
        Channel channel = connection.channel;
        if (tls != null) {
            channel.pipeline()
                    .addLast(
                            tls.newHandler(
                                    channel.alloc(), address.getHostString(), address.getPort()));
        }
        channel.pipeline().addLast(new LoadFrameReader(connection));
        var _ = loop.register(channel).syncUninterruptibly();
        var _ =
                channel.connect(address)
                        .addListener(connected -> {
                            if (!connected.isSuccess()) {
                                connection.fail(String.valueOf(connected.cause()));
                            }
                        });
        return connection;
    }

    static InetSocketAddress addressOf(String endpoint) {
        int colon = endpoint.lastIndexOf(':');
        return new InetSocketAddress(
                endpoint.substring(0, colon), Integer.parseInt(endpoint.substring(colon + 1)));
    }

    /**
     * Makes a call with a single request. The listener is never called before this method returns.
     */
    void call(MethodDescriptor<?, ?> method, MessageLite request, LoadStream.Listener listener) {
        LoadStream stream = new LoadStream(this, method, listener);
        stream.send(request);
        stream.halfClose();
    }

    /** Whether all further calls fail. */
    boolean isLost() {
        return refusal != null;
    }

    /**
     * Whether the server's first SETTINGS frame has not arrived yet, so that calls only queue up
     * here.
     */
    boolean isOpening() {
        return !hasSettings && refusal == null;
    }

    EventLoop eventLoop() {
        return channel.eventLoop();
    }

    /** Queues a stream that has something to send, and makes sure that a flush follows. */
    void scheduleWrite(LoadStream stream) {
        pendingStreams.add(stream);
        if (!isFlushScheduled) {
            isFlushScheduled = true;
            channel.eventLoop().execute(this::flush);
        }
    }

    /** Sends what the server's limits allow. */
    void flush() {
        isFlushScheduled = false;
        for (int left = pendingStreams.size(); left > 0; left--) {
            LoadStream stream = pendingStreams.remove();
            // A stream's ID is 0 until the stream has started.
            if (stream.id == 0 && !stream.hasEnded) {
                start(stream);
            }
            if (stream.id != 0 && !stream.hasEnded) {
                long allowed =
                        Math.min(connectionWindow, initialStreamWindow + stream.sendWindowDelta);
                connectionWindow -= stream.write(frames, allowed);
            }
            if (stream.hasUnsent() && !stream.hasEnded) {
                pendingStreams.add(stream);
            }
        }
        frames.flush();
    }

    /**
     * Writes the headers of a stream if the server allows another stream, or ends the stream if it
     * can never start.
     */
    private void start(LoadStream stream) {
        if (refusal != null) {
            end(stream, refusal);
        } else if (nextStreamId < 0) {
            // The ID has overflowed.
            end(stream, Status.UNAVAILABLE.withDescription("all stream numbers are used up"));
        } else if (hasSettings && streams.size() < streamsMax) {
            try {
                frames.headers(
                        nextStreamId, headerCodec.encodeRequest(nextStreamId, stream.method));
            } catch (Http2Exception e) {
                end(stream, Status.INTERNAL.withDescription(e.toString()));
                return;
            }
            stream.id = nextStreamId;
            nextStreamId += 2;
            streams.put(stream.id, stream);
        }
    }

    private void end(LoadStream stream, Status status) {
        streams.remove(stream.id);
        stream.hasEnded = true;
        stream.listener.onEnd(status);
    }

    /**
     * Ends a stream whose server side has closed. If the client's side is still open, it is
     * cancelled, because it would count against the server's limit of streams.
     */
    private void endByServer(LoadStream stream, Status status) {
        if (!stream.isHalfClosed()) {
            frames.cancel(stream.id);
        }
        end(stream, status);
    }

    // The LoadFrameReader calls the following methods.

    void onConnected() {
        frames.preface(STREAM_WINDOW_BYTES, CONNECTION_WINDOW_BYTES);
        frames.flush();
    }

    /**
     * Notes that frames are being read. The reader calls {@link #flush} after them, so no flush has
     * to be scheduled.
     */
    void onReadStart() {
        isFlushScheduled = true;
    }

    /** Takes a DATA frame, whose {@code length} includes padding. */
    void onData(int id, ByteBuf bytes, int length, boolean isLast) throws IOException {
        unacknowledgedBytes =
                updateWindowIfDue(
                        /* id= */ 0, unacknowledgedBytes + length, CONNECTION_WINDOW_BYTES);
        LoadStream stream = streams.get(id);
        if (stream == null) {
            return;
        }
        stream.listener.onData(bytes);
        if (isLast) {
            endByServer(stream, Status.INTERNAL.withDescription("the response has no trailers"));
        } else {
            stream.unacknowledgedBytes =
                    updateWindowIfDue(id, stream.unacknowledgedBytes + length, STREAM_WINDOW_BYTES);
        }
    }

    /**
     * Sends a window update once a quarter of a window is used, as gRPC for Go does. Returns the
     * bytes for which no update has been sent yet.
     *
     * @param id the stream, or 0 for the connection
     */
    private int updateWindowIfDue(int id, int used, int size) {
        if (used < size / 4) {
            return used;
        }
        frames.windowUpdate(id, used);
        return 0;
    }

    void onHeaders(int id, ByteBuf block, boolean isLast) throws Http2Exception {
        // Decode even headers that are not needed, because they may change the HPACK table.
        Http2Headers decoded = headerCodec.decodeResponse(id, block);
        LoadStream stream = streams.get(id);
        if (isLast && stream != null) {
            endByServer(stream, LoadHeaderCodec.status(decoded));
        }
    }

    void onSettings(ByteBuf payload) throws Http2Exception {
        while (payload.isReadable()) {
            char setting = payload.readChar();
            long value = payload.readUnsignedInt();
            switch (setting) {
                case Http2CodecUtil.SETTINGS_HEADER_TABLE_SIZE -> headerCodec.limitTable(value);
                case Http2CodecUtil.SETTINGS_MAX_CONCURRENT_STREAMS -> streamsMax = value;
                case Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE -> initialStreamWindow = value;
                default -> {
                    // The others do not limit what this client sends.
                }
            }
        }
        hasSettings = true;
        frames.acknowledgeSettings();
    }

    void onPing(long payload) {
        frames.acknowledgePing(payload);
    }

    void onWindowUpdate(int id, int bytes) {
        LoadStream stream = streams.get(id);
        if (id == 0) {
            connectionWindow += bytes;
        } else if (stream != null) {
            stream.sendWindowDelta += bytes;
        }
    }

    void onReset(int id, String reason) {
        LoadStream stream = streams.get(id);
        if (stream != null) {
            end(stream, Status.UNAVAILABLE.withDescription("RST_STREAM: " + reason));
        }
    }

    /** Takes a GOAWAY frame. The server still responds to the streams up to {@code lastId}. */
    void onGoAway(int lastId, String reason) {
        refuseAbove(lastId, "GOAWAY: " + reason);
    }

    void fail(String reason) {
        refuseAbove(/* lastId= */ 0, reason);
        flush();
        var _ = channel.close();
    }

    /**
     * Ends the streams above {@code lastId}, and refuses new ones. All get the status of the first
     * refusal.
     */
    private void refuseAbove(int lastId, String reason) {
        Status first = refusal == null ? Status.UNAVAILABLE.withDescription(reason) : refusal;
        refusal = first;
        for (LoadStream stream : List.copyOf(streams.values())) {
            if (stream.id > lastId) {
                end(stream, first);
            }
        }
    }
}

package dev.plinth.server.boot.warmup;

import io.grpc.MethodDescriptor;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads the HTTP/2 frames that a scratch member (a temporary member of the warm-up) sends to a
 * {@link ScratchClient}. It skips all but the beginning of each frame, and sends window updates and
 * pings as etcd's Go client does.
 */
final class ScratchResponseReader extends ChannelInboundHandlerAdapter {
    private static final int TIMEOUT_SECONDS = 30;

    /**
     * The flow-control window of a stream. A long list fills the socket, and then has to wait for
     * this window too.
     */
    private static final int STREAM_WINDOW_BYTES = 512 << 10;

    private static final int CONNECTION_WINDOW_BYTES = 1 << 20;
    private static final int HEADER_BYTES = Http2CodecUtil.FRAME_HEADER_LENGTH;

    /**
     * How much of each frame is kept: its header, and etcd's response header up to the revision.
     */
    private static final int KEPT_BYTES = 64;

    /**
     * Where the fields of etcd's response header begin: after the frame's header, gRPC's prefix (5
     * bytes), and the tag and the length of the response's header (1 byte each).
     */
    private static final int FIRST_FIELD_OFFSET = HEADER_BYTES + 7;

    /** Protobuf's tag for field 3 as a varint, which is the revision in the response header. */
    private static final int REVISION_TAG = 3 << 3;

    /** The payload of the ping with which gRPC for Go estimates the bandwidth. */
    private static final long BANDWIDTH_PING = 0x0204_1010_090e_0707L;

    /** The response of a call, or the first one of a stream. */
    static final class Response {
        private final int stream;
        private final MethodDescriptor<?, ?> method;
        private final CountDownLatch arrived = new CountDownLatch(1);
        private volatile long revision = -1;

        /** The bytes received on this stream since its last window update. */
        private int bytesSinceWindowUpdate;

        private Response(int stream, MethodDescriptor<?, ?> method) {
            this.stream = stream;
            this.method = method;
        }

        int stream() {
            return stream;
        }

        /** Waits for the response, and returns the revision in its header. */
        long await() throws IOException, InterruptedException {
            if (!arrived.await(TIMEOUT_SECONDS, TimeUnit.SECONDS) || revision < 0) {
                throw new IOException("a call of " + method.getFullMethodName() + " has failed");
            }
            return revision;
        }
    }

    private final Map<Integer, Response> openCalls = new ConcurrentHashMap<>();
    private final CountDownLatch settingsReceived = new CountDownLatch(1);
    private volatile boolean isClosed;
    private volatile @Nullable Throwable failure;

    // Only the event loop uses the remaining fields.

    /** The first bytes of the current frame. */
    private final byte[] frameStart = new byte[KEPT_BYTES];

    private final ByteBuffer frameStartView = ByteBuffer.wrap(frameStart);

    /** How many bytes of the current frame have arrived. */
    private int position;

    /**
     * The size of the current frame, including its header. Until the header has arrived, this is
     * {@link #HEADER_BYTES}.
     */
    private int frameBytes = HEADER_BYTES;

    /** The bytes received on the connection since its last window update. */
    private int bytesSinceWindowUpdate;

    private boolean awaitsPingAck;
    private @Nullable ByteBuf controlFramesToSend;

    /** Writes the header of a frame. */
    static ByteBuf writeFrameHeader(ByteBuf out, int length, byte type, int flags, int stream) {
        return out.writeMedium(length).writeByte(type).writeByte(flags).writeInt(stream);
    }

    /** Writes the first frames of a connection. */
    static void writeInitialFrames(ByteBuf out) {
        writeFrameHeader(
                        out,
                        Http2CodecUtil.SETTING_ENTRY_LENGTH,
                        Http2FrameTypes.SETTINGS,
                        /* flags= */ 0,
                        /* stream= */ 0)
                .writeShort(Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE)
                .writeInt(STREAM_WINDOW_BYTES);
        writeWindowUpdate(out, /* stream= */ 0, CONNECTION_WINDOW_BYTES);
    }

    /** Writes a window update for a stream, or for the connection if the stream is 0. */
    private static void writeWindowUpdate(ByteBuf out, int stream, int bytes) {
        writeFrameHeader(out, Integer.BYTES, Http2FrameTypes.WINDOW_UPDATE, /* flags= */ 0, stream)
                .writeInt(bytes);
    }

    /** Waits for the server's settings, which follow the handshake of TLS. */
    void awaitSettings() throws IOException, InterruptedException {
        if (!settingsReceived.await(TIMEOUT_SECONDS, TimeUnit.SECONDS) || isClosed) {
            throw new IOException("a scratch member has not accepted its client: " + failure);
        }
    }

    Response expect(int stream, MethodDescriptor<?, ?> method) {
        Response response = new Response(stream, method);
        openCalls.put(stream, response);
        if (isClosed) {
            response.arrived.countDown();
        }
        return response;
    }

    void forget(int stream) {
        openCalls.remove(stream);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ByteBuf in = (ByteBuf) message;
        try {
            while (in.isReadable()) {
                int end = position < KEPT_BYTES ? Math.min(frameBytes, KEPT_BYTES) : frameBytes;
                int bytes = Math.min(in.readableBytes(), end - position);
                if (position < KEPT_BYTES) {
                    in.readBytes(frameStart, position, bytes);
                } else {
                    in.skipBytes(bytes);
                }
                position += bytes;
                // A frame's header has the length (3 bytes), type (1), flags (1) and stream (4).
                if (position == HEADER_BYTES) {
                    frameBytes += frameStartView.getInt(0) >>> Byte.SIZE;
                }
                if (position == frameBytes) {
                    onFrame(ctx, frameStart[3], frameStart[4], frameStartView.getInt(5));
                    position = 0;
                    frameBytes = HEADER_BYTES;
                }
            }
        } finally {
            in.release();
        }
    }

    private void onFrame(ChannelHandlerContext ctx, byte type, byte flags, int stream) {
        boolean isAck = (flags & Http2Flags.ACK) != 0;
        if (type == Http2FrameTypes.DATA) {
            onData(ctx, stream, frameBytes - HEADER_BYTES);
        } else if (type == Http2FrameTypes.RST_STREAM
                || (type == Http2FrameTypes.HEADERS && (flags & Http2Flags.END_STREAM) != 0)) {
            Response ended = openCalls.remove(stream);
            if (ended != null) {
                ended.arrived.countDown();
            }
        } else if (type == Http2FrameTypes.PING && isAck) {
            awaitsPingAck = false;
        } else if (type == Http2FrameTypes.PING) {
            writeFrameHeader(
                            controlFramesToSend(ctx),
                            Long.BYTES,
                            type,
                            Http2Flags.ACK,
                            /* stream= */ 0)
                    .writeLong(frameStartView.getLong(HEADER_BYTES));
        } else if (type == Http2FrameTypes.SETTINGS && !isAck) {
            settingsReceived.countDown();
            writeFrameHeader(
                    controlFramesToSend(ctx),
                    /* length= */ 0,
                    type,
                    Http2Flags.ACK,
                    /* stream= */ 0);
        }
    }

    private void onData(ChannelHandlerContext ctx, int stream, int bytes) {
        bytesSinceWindowUpdate += bytes;
        // Data triggers a window update and a bandwidth ping. Until that ping is acknowledged, a
        // further update is sent only for each quarter of the window.
        if (bytes > 0
                && (!awaitsPingAck || bytesSinceWindowUpdate >= CONNECTION_WINDOW_BYTES / 4)) {
            writeWindowUpdate(controlFramesToSend(ctx), /* stream= */ 0, bytesSinceWindowUpdate);
            bytesSinceWindowUpdate = 0;
            if (!awaitsPingAck) {
                awaitsPingAck = true;
                writeFrameHeader(
                                controlFramesToSend(ctx),
                                Long.BYTES,
                                Http2FrameTypes.PING,
                                /* flags= */ 0,
                                /* stream= */ 0)
                        .writeLong(BANDWIDTH_PING);
            }
        }
        Response response = openCalls.get(stream);
        if (response == null) {
            return;
        }
        if (response.revision < 0) {
            response.revision = parseRevision();
            if (!response.method.getType().serverSendsOneMessage()) {
                response.arrived.countDown();
            }
        }
        response.bytesSinceWindowUpdate += bytes;
        if (response.bytesSinceWindowUpdate >= STREAM_WINDOW_BYTES / 4) {
            writeWindowUpdate(controlFramesToSend(ctx), stream, response.bytesSinceWindowUpdate);
            response.bytesSinceWindowUpdate = 0;
        }
    }

    /**
     * Reads the revision from the kept bytes. It is the third of the varints with which etcd's
     * response header begins. Returns 0 if the frame ends before it.
     */
    private long parseRevision() {
        int end = Math.min(frameBytes, KEPT_BYTES);
        for (int at = FIRST_FIELD_OFFSET; at < end; ) {
            int tag = frameStart[at++];
            long value = 0;
            for (int shift = 0; at < end; shift += 7) {
                value |= (frameStart[at] & 0x7fL) << shift;
                if (frameStart[at++] >= 0) {
                    break;
                }
            }
            if (tag == REVISION_TAG) {
                return value;
            }
        }
        return 0;
    }

    private ByteBuf controlFramesToSend(ChannelHandlerContext ctx) {
        if (controlFramesToSend == null) {
            controlFramesToSend = ctx.alloc().ioBuffer();
        }
        return controlFramesToSend;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        if (controlFramesToSend != null) {
            ByteBuf out = controlFramesToSend;
            controlFramesToSend = null;
            var _ = ctx.writeAndFlush(out);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        channelReadComplete(ctx);
        isClosed = true;
        settingsReceived.countDown();
        openCalls.values().forEach(response -> response.arrived.countDown());
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        failure = cause;
        var _ = ctx.close();
    }
}

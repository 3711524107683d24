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
final class ScratchResponses extends ChannelInboundHandlerAdapter {
    private static final int LIMIT_SECONDS = 30;

    /**
     * The flow-control window of a stream. A long list fills the socket, and then has to wait for
     * this window too.
     */
    private static final int STREAM_WINDOW_BYTES = 512 << 10;

    private static final int CONNECTION_WINDOW_BYTES = 1 << 20;
    private static final int HEADER_BYTES = Http2CodecUtil.FRAME_HEADER_LENGTH;

    /** Room for a frame's header, and for the header of a response up to its revision. */
    private static final int KEPT_BYTES = 64;

    /**
     * Where the fields of etcd's response header begin: after the frame's header, gRPC's prefix (5
     * bytes), and the tag and the length of the response's header (1 byte each).
     */
    private static final int FIRST_FIELD = HEADER_BYTES + 7;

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
        private int unreturnedBytes;

        private Response(int stream, MethodDescriptor<?, ?> method) {
            this.stream = stream;
            this.method = method;
        }

        int stream() {
            return stream;
        }

        /** Waits for the response, and returns the revision in its header. */
        long await() throws IOException, InterruptedException {
            if (!arrived.await(LIMIT_SECONDS, TimeUnit.SECONDS) || revision < 0) {
                throw new IOException("a call of " + method.getFullMethodName() + " has failed");
            }
            return revision;
        }
    }

    private final Map<Integer, Response> open = new ConcurrentHashMap<>();
    private final CountDownLatch greeted = new CountDownLatch(1);
    private volatile boolean isClosed;
    private volatile @Nullable Throwable failure;

    // Only the event loop uses the remaining fields.

    /** The first bytes of the current frame. */
    private final byte[] kept = new byte[KEPT_BYTES];

    private final ByteBuffer fields = ByteBuffer.wrap(kept);

    /** How many bytes of the current frame have arrived. */
    private int position;

    /** The size of the current frame; only that of a header until the header has arrived. */
    private int frameBytes = HEADER_BYTES;

    /** The bytes received on the connection since its last window update. */
    private int unreturnedBytes;

    private boolean awaitsPingAck;
    private @Nullable ByteBuf replies;

    /** Writes the header of a frame. */
    static ByteBuf frame(ByteBuf out, int length, byte type, int flags, int stream) {
        return out.writeMedium(length).writeByte(type).writeByte(flags).writeInt(stream);
    }

    /** Writes the first frames of a connection. */
    static void openWindows(ByteBuf out) {
        frame(
                        out,
                        Http2CodecUtil.SETTING_ENTRY_LENGTH,
                        Http2FrameTypes.SETTINGS,
                        /* flags= */ 0,
                        /* stream= */ 0)
                .writeShort(Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE)
                .writeInt(STREAM_WINDOW_BYTES);
        widen(out, /* stream= */ 0, CONNECTION_WINDOW_BYTES);
    }

    /** Writes a window update for a stream, or for the connection if the stream is 0. */
    private static void widen(ByteBuf out, int stream, int bytes) {
        frame(out, Integer.BYTES, Http2FrameTypes.WINDOW_UPDATE, /* flags= */ 0, stream)
                .writeInt(bytes);
    }

    /** Waits for the server's settings, which follow the handshake of TLS. */
    void awaitGreeting() throws IOException, InterruptedException {
        if (!greeted.await(LIMIT_SECONDS, TimeUnit.SECONDS) || isClosed) {
            throw new IOException("a scratch member has not accepted its client: " + failure);
        }
    }

    Response expect(int stream, MethodDescriptor<?, ?> method) {
        Response response = new Response(stream, method);
        open.put(stream, response);
        if (isClosed) {
            response.arrived.countDown();
        }
        return response;
    }

    void forget(int stream) {
        open.remove(stream);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ByteBuf in = (ByteBuf) message;
        try {
            while (in.isReadable()) {
                int end = position < KEPT_BYTES ? Math.min(frameBytes, KEPT_BYTES) : frameBytes;
                int bytes = Math.min(in.readableBytes(), end - position);
                if (position < KEPT_BYTES) {
                    in.readBytes(kept, position, bytes);
                } else {
                    in.skipBytes(bytes);
                }
                position += bytes;
                // A frame's header has the length (3 bytes), type (1), flags (1) and stream (4).
                if (position == HEADER_BYTES) {
                    frameBytes += fields.getInt(0) >>> Byte.SIZE;
                }
                if (position == frameBytes) {
                    received(ctx, kept[3], kept[4], fields.getInt(5));
                    position = 0;
                    frameBytes = HEADER_BYTES;
                }
            }
        } finally {
            in.release();
        }
    }

    private void received(ChannelHandlerContext ctx, byte type, byte flags, int stream) {
        boolean isAck = (flags & Http2Flags.ACK) != 0;
        if (type == Http2FrameTypes.DATA) {
            data(ctx, stream, frameBytes - HEADER_BYTES);
        } else if (type == Http2FrameTypes.RST_STREAM
                || (type == Http2FrameTypes.HEADERS && (flags & Http2Flags.END_STREAM) != 0)) {
            Response ended = open.remove(stream);
            if (ended != null) {
                ended.arrived.countDown();
            }
        } else if (type == Http2FrameTypes.PING && isAck) {
            awaitsPingAck = false;
        } else if (type == Http2FrameTypes.PING) {
            frame(replies(ctx), Long.BYTES, type, Http2Flags.ACK, /* stream= */ 0)
                    .writeLong(fields.getLong(HEADER_BYTES));
        } else if (type == Http2FrameTypes.SETTINGS && !isAck) {
            greeted.countDown();
            frame(replies(ctx), /* length= */ 0, type, Http2Flags.ACK, /* stream= */ 0);
        }
    }

    private void data(ChannelHandlerContext ctx, int stream, int bytes) {
        unreturnedBytes += bytes;
        if (bytes > 0 && (!awaitsPingAck || unreturnedBytes >= CONNECTION_WINDOW_BYTES / 4)) {
            widen(replies(ctx), /* stream= */ 0, unreturnedBytes);
            unreturnedBytes = 0;
            if (!awaitsPingAck) {
                awaitsPingAck = true;
                frame(
                                replies(ctx),
                                Long.BYTES,
                                Http2FrameTypes.PING,
                                /* flags= */ 0,
                                /* stream= */ 0)
                        .writeLong(BANDWIDTH_PING);
            }
        }
        Response response = open.get(stream);
        if (response == null) {
            return;
        }
        if (response.revision < 0) {
            response.revision = revision();
            if (!response.method.getType().serverSendsOneMessage()) {
                response.arrived.countDown();
            }
        }
        response.unreturnedBytes += bytes;
        if (response.unreturnedBytes >= STREAM_WINDOW_BYTES / 4) {
            widen(replies(ctx), stream, response.unreturnedBytes);
            response.unreturnedBytes = 0;
        }
    }

    /**
     * Reads the revision from the kept bytes. It is the third of the varints with which etcd's
     * response header begins. Returns 0 if the frame ends before it.
     */
    private long revision() {
        int end = Math.min(frameBytes, KEPT_BYTES);
        for (int at = FIRST_FIELD; at < end; ) {
            int tag = kept[at++];
            long value = 0;
            for (int shift = 0; at < end; shift += 7) {
                value |= (kept[at] & 0x7fL) << shift;
                if (kept[at++] >= 0) {
                    break;
                }
            }
            if (tag == REVISION_TAG) {
                return value;
            }
        }
        return 0;
    }

    private ByteBuf replies(ChannelHandlerContext ctx) {
        if (replies == null) {
            replies = ctx.alloc().ioBuffer();
        }
        return replies;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        if (replies != null) {
            ByteBuf out = replies;
            replies = null;
            var _ = ctx.writeAndFlush(out);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        channelReadComplete(ctx);
        isClosed = true;
        greeted.countDown();
        open.values().forEach(response -> response.arrived.countDown());
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        failure = cause;
        var _ = ctx.close();
    }
}

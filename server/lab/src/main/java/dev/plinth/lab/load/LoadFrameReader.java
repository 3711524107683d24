package dev.plinth.lab.load;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/**
 * Splits what a server sends into HTTP/2 frames, and hands their contents to a {@link
 * LoadConnection} without copying them. A malformed frame fails the connection.
 */
final class LoadFrameReader extends ByteToMessageDecoder {
    private static final int PRIORITY_BYTES = 5;
    private static final int HEADER_BLOCK_BYTES_MAX = 1 << 20;

    private final LoadConnection connection;

    /** The first frames of a header block that has several. */
    private final ByteBuf headerBlock = Unpooled.buffer(0, HEADER_BLOCK_BYTES_MAX);

    /**
     * Whether the last HEADERS frame had END_STREAM, which its CONTINUATION frames do not repeat.
     */
    private boolean hasEndStreamFlag;

    LoadFrameReader(LoadConnection connection) {
        this.connection = connection;
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        connection.onConnected();
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> unused)
            throws IOException, Http2Exception {
        connection.onReadStart();
        while (in.readableBytes() >= Http2CodecUtil.FRAME_HEADER_LENGTH) {
            int length = in.getUnsignedMedium(in.readerIndex());
            if (length > Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE) {
                in.skipBytes(in.readableBytes());
                throw new IOException("not HTTP/2: a frame of " + length + " bytes");
            }
            if (in.readableBytes() < Http2CodecUtil.FRAME_HEADER_LENGTH + length) {
                return;
            }
            // The first three bytes are the length, which was read above.
            byte type = in.skipBytes(3).readByte();
            int flags = in.readUnsignedByte();
            int stream = Http2CodecUtil.readUnsignedInt(in);
            handleFrame(type, flags, stream, in.readSlice(length));
        }
    }

    private void handleFrame(byte type, int flags, int stream, ByteBuf payload)
            throws IOException, Http2Exception {
        switch (type) {
            case Http2FrameTypes.DATA -> {
                int length = payload.readableBytes();
                boolean isLast = has(flags, Http2Flags.END_STREAM);
                connection.onData(stream, unpadded(flags, payload), length, isLast);
            }
            case Http2FrameTypes.HEADERS -> {
                hasEndStreamFlag = has(flags, Http2Flags.END_STREAM);
                int priorityBytes = has(flags, Http2Flags.PRIORITY) ? PRIORITY_BYTES : 0;
                handleHeaderFragment(
                        flags, stream, unpadded(flags, payload).skipBytes(priorityBytes));
            }
            case Http2FrameTypes.CONTINUATION -> handleHeaderFragment(flags, stream, payload);
            case Http2FrameTypes.SETTINGS -> {
                if (!has(flags, Http2Flags.ACK)) {
                    connection.onSettings(payload);
                }
            }
            case Http2FrameTypes.PING -> {
                if (!has(flags, Http2Flags.ACK)) {
                    connection.onPing(payload.readLong());
                }
            }
            case Http2FrameTypes.WINDOW_UPDATE ->
                    connection.onWindowUpdate(stream, Http2CodecUtil.readUnsignedInt(payload));
            case Http2FrameTypes.RST_STREAM -> connection.onReset(stream, readErrorName(payload));
            case Http2FrameTypes.GO_AWAY -> {
                int lastStream = Http2CodecUtil.readUnsignedInt(payload);
                String reason =
                        readErrorName(payload) + " " + payload.toString(StandardCharsets.UTF_8);
                connection.onGoAway(lastStream, reason.strip());
            }
            default -> {
                // HTTP/2 requires that unknown frames are ignored.
            }
        }
    }

    private void handleHeaderFragment(int flags, int stream, ByteBuf part) throws Http2Exception {
        if (!has(flags, Http2Flags.END_HEADERS)) {
            headerBlock.writeBytes(part);
            return;
        }
        ByteBuf whole = headerBlock.isReadable() ? headerBlock.writeBytes(part) : part;
        connection.onHeaders(stream, whole, hasEndStreamFlag);
        headerBlock.clear();
    }

    private static boolean has(int flags, int flag) {
        return (flags & flag) != 0;
    }

    private static ByteBuf unpadded(int flags, ByteBuf payload) {
        int padding = has(flags, Http2Flags.PADDED) ? payload.readUnsignedByte() : 0;
        return payload.writerIndex(payload.writerIndex() - padding);
    }

    private static String readErrorName(ByteBuf payload) {
        long code = payload.readUnsignedInt();
        return Objects.toString(Http2Error.valueOf(code), "error " + code);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        super.channelReadComplete(context);
        connection.flush();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) throws Exception {
        super.channelInactive(context);
        connection.fail("the connection was closed");
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        connection.fail(cause.toString());
    }
}

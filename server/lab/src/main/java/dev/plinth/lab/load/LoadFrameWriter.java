package dev.plinth.lab.load;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Collects the HTTP/2 frames of a client in one buffer, so that all of them cost one system call.
 * Only the event loop of the channel may use it.
 */
final class LoadFrameWriter {
    private static final int INITIAL_BYTES = 4096;
    private static final int SETTING_BYTES = 6;

    private final Channel channel;
    private @Nullable ByteBuf pendingFrames;

    LoadFrameWriter(Channel channel) {
        this.channel = channel;
    }

    /**
     * Writes the client's preface, which turns off server push and announces the two flow-control
     * windows, in bytes.
     */
    void preface(int streamWindow, int connectionWindow) {
        buffer().writeBytes(Http2CodecUtil.connectionPrefaceBuf());
        frame(Http2FrameTypes.SETTINGS, /* flags= */ 0, /* stream= */ 0, 2 * SETTING_BYTES)
                .writeChar(Http2CodecUtil.SETTINGS_ENABLE_PUSH)
                .writeInt(0)
                .writeChar(Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE)
                .writeInt(streamWindow);
        windowUpdate(/* stream= */ 0, connectionWindow - Http2CodecUtil.DEFAULT_WINDOW_SIZE);
    }

    /** Opens a stream. The block must fit into one frame. */
    void headers(int stream, byte[] block) {
        frame(Http2FrameTypes.HEADERS, Http2Flags.END_HEADERS, stream, block.length)
                .writeBytes(block);
    }

    /**
     * Writes a DATA frame with the next {@code length} bytes of a heap buffer, and advances that
     * buffer's position.
     */
    void data(int stream, ByteBuffer from, int length, boolean isLast) {
        frame(Http2FrameTypes.DATA, isLast ? Http2Flags.END_STREAM : 0, stream, length)
                .writeBytes(from.array(), from.arrayOffset() + from.position(), length);
        from.position(from.position() + length);
    }

    void windowUpdate(int stream, int bytes) {
        frame(Http2FrameTypes.WINDOW_UPDATE, /* flags= */ 0, stream, Integer.BYTES).writeInt(bytes);
    }

    void cancel(int stream) {
        frame(Http2FrameTypes.RST_STREAM, /* flags= */ 0, stream, Integer.BYTES)
                .writeInt((int) Http2Error.CANCEL.code());
    }

    void acknowledgeSettings() {
        frame(Http2FrameTypes.SETTINGS, Http2Flags.ACK, /* stream= */ 0, /* length= */ 0);
    }

    void acknowledgePing(long payload) {
        frame(Http2FrameTypes.PING, Http2Flags.ACK, /* stream= */ 0, Long.BYTES).writeLong(payload);
    }

    /** Sends the frames since the last call. */
    void flush() {
        if (pendingFrames != null) {
            ByteBuf frames = pendingFrames;
            pendingFrames = null;
            var _ = channel.writeAndFlush(frames, channel.voidPromise());
        }
    }

    /** Writes the header of a frame, and returns the buffer for its payload. */
    private ByteBuf frame(byte type, int flags, int stream, int length) {
        return buffer().writeMedium(length).writeByte(type).writeByte(flags).writeInt(stream);
    }

    private ByteBuf buffer() {
        if (pendingFrames == null) {
            pendingFrames = channel.alloc().ioBuffer(INITIAL_BYTES);
        }
        return pendingFrames;
    }
}

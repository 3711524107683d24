package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE;
import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.ssl.SslHandler;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects the frames for a client, and passes them to the socket together. Short frames share a
 * buffer, and a {@link ServerStream#newChunk chunk} becomes a frame without a copy. Each buffer
 * fits into one TLS record, so TLS need not copy them together. Only the connection's event loop
 * uses this class.
 */
final class Http2FrameWriter {
    private static final int BUFFER_BYTES_MIN = 512;

    /** The most that a TLS record holds. */
    static final int TLS_RECORD_BYTES = 16 << 10;

    // The first bytes of HPACK's instructions, and the index of the newest entry of its table.
    private static final int INDEXED = 0x80;
    private static final int LITERAL_WITH_INDEXING = 0x40;
    private static final int EMPTY_THE_TABLE = 0x20;
    private static final int NEWEST_INDEX = 62;

    private final ChannelHandlerContext ctx;

    /**
     * The header blocks that have an entry in the client's HPACK table, the oldest first. Only the
     * last header of a block can go into the table; see {@link HeaderBlock#indexedHeaderOffset}.
     */
    private final List<HeaderBlock> blocksInTable = new ArrayList<>();

    private boolean usesTable = true;

    /**
     * Whether the next header block must begin by setting the size of the client's HPACK table to
     * 0.
     */
    private boolean needsTableSizeUpdate;

    /**
     * The buffer that collects frames; null if no frame has been written since the previous buffer
     * went to the channel.
     */
    private @Nullable ByteBuf out;

    /** Whether a buffer has gone to the channel since the last flush. */
    private boolean needsFlush;

    /** The stream of the last frame in {@link #out}, if that is a frame of data; otherwise 0. */
    private int lastDataStreamId;

    /** The offset in {@link #out} at which that DATA frame begins. */
    private int lastDataFrameOffset;

    Http2FrameWriter(ChannelHandlerContext ctx) {
        this.ctx = ctx;
        SslHandler tls = ctx.pipeline().get(SslHandler.class);
        if (tls != null) {
            // With 0, Netty encrypts each buffer as it is, and does not copy buffers together.
            tls.setWrapDataSize(0);
        }
    }

    /**
     * Stops using the client's HPACK table. Call this if the client makes that table smaller than
     * the default.
     */
    void stopUsingHpackTable() {
        needsTableSizeUpdate |= usesTable;
        usesTable = false;
    }

    void headers(int streamId, HeaderBlock block, boolean endsStream) {
        int flags = endsStream ? Http2Flags.END_STREAM : 0;
        int indexedOffset = block.indexedHeaderOffset;
        if (indexedOffset < 0 || !usesTable) {
            literalHeaders(streamId, flags, block.bytes);
            return;
        }
        flags |= Http2Flags.END_HEADERS;
        int position = blocksInTable.indexOf(block);
        if (position >= 0) {
            // The client's table has the last header, so one byte with its index replaces it.
            beginFrame(indexedOffset + 1, Http2FrameTypes.HEADERS, flags, streamId)
                    .writeBytes(block.bytes, 0, indexedOffset)
                    .writeByte(INDEXED | (NEWEST_INDEX + blocksInTable.size() - 1 - position));
        } else {
            // Sends the whole block, and marks its last header as one that the client adds to its
            // table.
            blocksInTable.add(block);
            ByteBuf frame =
                    beginFrame(block.bytes.length, Http2FrameTypes.HEADERS, flags, streamId);
            int start = frame.writerIndex();
            frame.writeBytes(block.bytes).setByte(start + indexedOffset, LITERAL_WITH_INDEXING);
        }
    }

    /** Writes a header block without using the client's table, in as many frames as it needs. */
    private void literalHeaders(int streamId, int flags, byte[] block) {
        byte[] bytes = block;
        if (needsTableSizeUpdate) {
            needsTableSizeUpdate = false;
            bytes = new byte[block.length + 1];
            bytes[0] = EMPTY_THE_TABLE;
            System.arraycopy(block, 0, bytes, 1, block.length);
        }
        int at = 0;
        do {
            int length = Math.min(bytes.length - at, DEFAULT_MAX_FRAME_SIZE);
            int endFlag = at + length == bytes.length ? Http2Flags.END_HEADERS : 0;
            ByteBuf frame =
                    at == 0
                            ? beginFrame(length, Http2FrameTypes.HEADERS, flags | endFlag, streamId)
                            : beginFrame(length, Http2FrameTypes.CONTINUATION, endFlag, streamId);
            frame.writeBytes(bytes, at, length);
            at += length;
        } while (at < bytes.length);
    }

    void data(int streamId, byte[] bytes, int offset, int length) {
        beginOrExtendDataFrame(streamId, length).writeBytes(bytes, offset, length);
    }

    void data(int streamId, ByteBuf bytes, int length) {
        beginOrExtendDataFrame(streamId, length).writeBytes(bytes, length);
    }

    /**
     * Returns a buffer to which the caller must append {@code length} bytes of data. If the last
     * frame has data of the same stream, this extends that frame, because each frame costs the
     * client time.
     */
    private ByteBuf beginOrExtendDataFrame(int streamId, int length) {
        ByteBuf current = out;
        if (current == null
                || lastDataStreamId != streamId
                || current.writerIndex() + length > TLS_RECORD_BYTES) {
            ByteBuf frame = beginFrame(length, Http2FrameTypes.DATA, 0, streamId);
            lastDataStreamId = streamId;
            lastDataFrameOffset = frame.writerIndex() - FRAME_HEADER_LENGTH;
            return frame;
        }
        // The first three bytes of a frame are its length.
        return bufferWithRoom(length)
                .setMedium(
                        lastDataFrameOffset,
                        current.getUnsignedMedium(lastDataFrameOffset) + length);
    }

    /**
     * Sends a buffer from {@link ServerStream#newChunk} as one DATA frame, without a copy. The
     * frame's header goes into the room before the data, and the channel releases the buffer.
     */
    void wholeChunk(int streamId, ByteBuf chunk) {
        int end = chunk.writerIndex();
        int length = chunk.readableBytes();
        writeFrameHeader(chunk.clear(), length, Http2FrameTypes.DATA, 0, streamId).writerIndex(end);
        // First write the frames that were collected before the chunk, and then the chunk itself.
        writeBufferToChannel();
        out = chunk;
        writeBufferToChannel();
    }

    void endOfData(int streamId) {
        var _ = beginFrame(0, Http2FrameTypes.DATA, Http2Flags.END_STREAM, streamId);
    }

    void reset(int streamId, Http2Error reason) {
        beginFrame(Integer.BYTES, Http2FrameTypes.RST_STREAM, 0, streamId)
                .writeInt((int) reason.code());
    }

    void windowUpdate(int streamId, int increment) {
        beginFrame(Integer.BYTES, Http2FrameTypes.WINDOW_UPDATE, 0, streamId).writeInt(increment);
    }

    void ping(boolean isAck, long content) {
        beginFrame(Long.BYTES, Http2FrameTypes.PING, isAck ? Http2Flags.ACK : 0, 0)
                .writeLong(content);
    }

    void settings(int streamsMax, int streamWindow, int headerBytesMax) {
        beginFrame(3 * Http2CodecUtil.SETTING_ENTRY_LENGTH, Http2FrameTypes.SETTINGS, 0, 0)
                .writeShort(Http2CodecUtil.SETTINGS_MAX_CONCURRENT_STREAMS)
                .writeInt(streamsMax)
                .writeShort(Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE)
                .writeInt(streamWindow)
                .writeShort(Http2CodecUtil.SETTINGS_MAX_HEADER_LIST_SIZE)
                .writeInt(headerBytesMax);
    }

    void settingsAck() {
        var _ = beginFrame(0, Http2FrameTypes.SETTINGS, Http2Flags.ACK, 0);
    }

    void goAway(int lastStreamId, Http2Error reason, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        beginFrame(2 * Integer.BYTES + bytes.length, Http2FrameTypes.GO_AWAY, 0, 0)
                .writeInt(lastStreamId)
                .writeInt((int) reason.code())
                .writeBytes(bytes);
    }

    /** Writes the header of a frame. Returns a buffer with room for the payload. */
    private ByteBuf beginFrame(int length, byte type, int flags, int streamId) {
        lastDataStreamId = 0;
        return writeFrameHeader(
                bufferWithRoom(FRAME_HEADER_LENGTH + length), length, type, flags, streamId);
    }

    private static ByteBuf writeFrameHeader(
            ByteBuf to, int length, byte type, int flags, int streamId) {
        return to.writeInt(length << Byte.SIZE | type).writeByte(flags).writeInt(streamId);
    }

    private ByteBuf bufferWithRoom(int bytes) {
        ByteBuf current = out;
        if (current != null && current.writerIndex() + bytes <= TLS_RECORD_BYTES) {
            // Grow to the full size in one step, so that the collected frames are copied only once.
            return current.isWritable(bytes) ? current : current.capacity(TLS_RECORD_BYTES);
        }
        writeBufferToChannel();
        // If a buffer has already gone out since the last flush, much more will probably follow.
        int minCapacity = needsFlush ? TLS_RECORD_BYTES : BUFFER_BYTES_MIN;
        ByteBuf next = ctx.alloc().ioBuffer(Math.max(bytes, minCapacity));
        out = next;
        return next;
    }

    private void writeBufferToChannel() {
        ByteBuf full = out;
        if (full != null) {
            out = null;
            needsFlush = true;
            var _ = ctx.write(full, ctx.voidPromise());
        }
    }

    /** Sends all frames, as far as the socket accepts them. */
    void flush() {
        writeBufferToChannel();
        flushFullBuffers();
    }

    /** Like {@link #flush}, but goes on collecting frames in the latest buffer. */
    void flushFullBuffers() {
        if (needsFlush) {
            needsFlush = false;
            ctx.flush();
        }
    }
}

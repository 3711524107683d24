package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE;
import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;
import static io.netty.handler.codec.http2.Http2Error.ENHANCE_YOUR_CALM;
import static io.netty.handler.codec.http2.Http2Error.FLOW_CONTROL_ERROR;
import static io.netty.handler.codec.http2.Http2Error.FRAME_SIZE_ERROR;
import static io.netty.handler.codec.http2.Http2Error.PROTOCOL_ERROR;
import static io.netty.handler.codec.http2.Http2Exception.connectionError;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Cuts the bytes from a client into frames, and checks their form. It removes padding, joins the
 * parts of a header block, and skips the frames that a server may ignore.
 *
 * <pre>
 *  +------------+----------+-----------+------------+---------+
 *  | length (3) | type (1) | flags (1) | stream (4) | payload |
 *  +------------+----------+-----------+------------+---------+
 * </pre>
 *
 * <p>A complete frame is read in place, without a copy. If a frame arrives in several reads, it is
 * collected in a buffer until it is complete. The exception is a DATA frame, whose parts are
 * usually passed on as they arrive.
 */
final class Http2FrameReader {
    /** Receives the frames. Buffers are valid only during the call. */
    interface Listener {
        void onHeaders(int streamId, ByteBuf block, boolean endsStream) throws Http2Exception;

        /**
         * Receives a part of a request's body.
         *
         * @param windowBytes the bytes that count against the flow-control windows: the data and
         *     its padding
         */
        void onData(int streamId, ByteBuf bytes, int windowBytes, boolean endsStream)
                throws Http2Exception;

        /**
         * Whether the stream is open and its request has not ended. Only then is an incomplete DATA
         * frame passed on in parts. Otherwise the listener gets the whole frame, so that it refuses
         * the frame only once.
         */
        boolean awaitsData(int streamId);

        void onReset(int streamId) throws Http2Exception;

        /**
         * Receives the client's settings, as far as they concern a server.
         *
         * @param shrinksTable whether the client has made its header table smaller than usual
         * @param initialWindow the size with which the client's stream windows start from now on;
         *     -1 for no change
         */
        void onSettings(boolean shrinksTable, int initialWindow) throws Http2Exception;

        void onPing(boolean isAck, long content) throws Http2Exception;

        void onWindowUpdate(int streamId, int increment) throws Http2Exception;

        /** Reports a frame without any content or effect, which may be part of a flood. */
        void onUselessFrame() throws Http2Exception;
    }

    private static final byte[] PREFACE =
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    /**
     * The longest header block that does not end the connection. It is a quarter above the limit
     * for headers, so that headers that are a little too long fail only their request.
     */
    private static final int HEADER_BLOCK_BYTES_MAX =
            RequestHead.BYTES_MAX + RequestHead.BYTES_MAX / 4;

    private static final int GO_AWAY_BYTES_MIN = 8;

    private final ByteBufAllocator allocator;
    private final Listener listener;

    /** How many bytes of the preface have arrived. */
    private int prefaceBytes;

    private boolean hasSettings;

    /** The start of a frame whose end has not arrived yet. */
    private @Nullable ByteBuf partialFrame;

    // The state of the DATA frame that is being passed on in parts.
    private int missingDataBytes;
    private int dataStreamId;
    private boolean dataEndsStream;

    /** The start of a header block that more frames continue. */
    private @Nullable ByteBuf partialBlock;

    private int blockStreamId;
    private boolean blockEndsStream;

    Http2FrameReader(ByteBufAllocator allocator, Listener listener) {
        this.allocator = allocator;
        this.listener = listener;
    }

    /**
     * Reads all bytes of a buffer.
     *
     * @throws Http2Exception if the connection cannot go on; do not call this method again then
     */
    void read(ByteBuf in) throws Http2Exception {
        while (prefaceBytes < PREFACE.length && in.isReadable()) {
            check(in.readByte() == PREFACE[prefaceBytes++], "wrong connection preface");
        }
        while (in.isReadable()) {
            if (missingDataBytes > 0) {
                readDataPart(in);
            } else if (partialFrame != null) {
                continuePartialFrame(partialFrame, in);
            } else if (missingBytes(in) <= 0) {
                readFrame(in);
            } else if (!tryBeginDataInParts(in)) {
                partialFrame =
                        allocator.ioBuffer(in.readableBytes() + missingBytes(in)).writeBytes(in);
            }
        }
    }

    private void continuePartialFrame(ByteBuf frameSoFar, ByteBuf in) throws Http2Exception {
        frameSoFar.writeBytes(in, Math.min(missingBytes(frameSoFar), in.readableBytes()));
        boolean isWhole = missingBytes(frameSoFar) == 0;
        // The buffer is no longer needed if the frame is complete, or if it holds just the header
        // of a DATA frame whose payload is passed on in parts.
        if (isWhole
                || (frameSoFar.readableBytes() == FRAME_HEADER_LENGTH
                        && tryBeginDataInParts(frameSoFar))) {
            partialFrame = null;
            try {
                if (isWhole) {
                    readFrame(frameSoFar);
                }
            } finally {
                frameSoFar.release();
            }
        }
    }

    /**
     * Consumes the header of an incomplete DATA frame and returns true, if its payload can be
     * passed on in parts. Otherwise it consumes nothing.
     */
    private boolean tryBeginDataInParts(ByteBuf in) {
        if (in.readableBytes() < FRAME_HEADER_LENGTH || partialBlock != null) {
            return false;
        }
        int start = in.readerIndex();
        int lengthAndType = in.getInt(start);
        int flags = in.getByte(start + 4);
        int streamId = in.getInt(start + 5) & Integer.MAX_VALUE;
        if ((byte) lengthAndType != Http2FrameTypes.DATA
                || (flags & Http2Flags.PADDED) != 0
                || !listener.awaitsData(streamId)) {
            return false;
        }
        missingDataBytes = lengthAndType >>> Byte.SIZE;
        dataStreamId = streamId;
        dataEndsStream = (flags & Http2Flags.END_STREAM) != 0;
        in.skipBytes(FRAME_HEADER_LENGTH);
        return true;
    }

    private void readDataPart(ByteBuf in) throws Http2Exception {
        int limit = in.writerIndex();
        int length = Math.min(missingDataBytes, in.readableBytes());
        int end = in.readerIndex() + length;
        missingDataBytes -= length;
        // Narrows the buffer to this part for the listener's call, which saves a slice.
        listener.onData(
                dataStreamId, in.writerIndex(end), length, dataEndsStream && missingDataBytes == 0);
        in.setIndex(end, limit);
    }

    /**
     * How many bytes the next frame still lacks; at most 0 if it is complete. While its header is
     * incomplete, this counts only the bytes that the header lacks.
     */
    private static int missingBytes(ByteBuf in) throws Http2Exception {
        int bytes = in.readableBytes();
        if (bytes < FRAME_HEADER_LENGTH) {
            return FRAME_HEADER_LENGTH - bytes;
        }
        int length = in.getInt(in.readerIndex()) >>> Byte.SIZE;
        checkSize(length <= DEFAULT_MAX_FRAME_SIZE);
        return FRAME_HEADER_LENGTH + length - bytes;
    }

    private void readFrame(ByteBuf in) throws Http2Exception {
        int start = in.readerIndex();
        int limit = in.writerIndex();
        int lengthAndType = in.getInt(start);
        int flags = in.getByte(start + 4);
        int streamId = in.getInt(start + 5) & Integer.MAX_VALUE;
        int end = start + FRAME_HEADER_LENGTH + (lengthAndType >>> Byte.SIZE);
        // Narrowing the buffer to the payload saves a slice for each frame.
        in.setIndex(start + FRAME_HEADER_LENGTH, end);
        readPayload((byte) lengthAndType, flags, streamId, in);
        in.setIndex(end, limit);
    }

    private void readPayload(byte type, int flags, int streamId, ByteBuf in) throws Http2Exception {
        check(hasSettings || type == Http2FrameTypes.SETTINGS, "first frame is not SETTINGS");
        ByteBuf blockSoFar = partialBlock;
        if (blockSoFar != null) {
            check(
                    type == Http2FrameTypes.CONTINUATION && streamId == blockStreamId,
                    "header block is interrupted");
            readContinuation(blockSoFar, flags, in);
        } else if (type == Http2FrameTypes.DATA) {
            int windowBytes = in.readableBytes();
            removePadding(flags, in);
            listener.onData(streamId, in, windowBytes, (flags & Http2Flags.END_STREAM) != 0);
        } else if (type == Http2FrameTypes.HEADERS) {
            readHeaders(flags, streamId, in);
        } else {
            readControlFrame(type, flags, streamId, in);
        }
    }

    private static void removePadding(int flags, ByteBuf in) throws Http2Exception {
        if ((flags & Http2Flags.PADDED) != 0) {
            checkSize(in.isReadable());
            int padding = in.readUnsignedByte();
            check(padding <= in.readableBytes(), "padding is longer than its frame");
            in.writerIndex(in.writerIndex() - padding);
        }
    }

    private void readHeaders(int flags, int streamId, ByteBuf in) throws Http2Exception {
        removePadding(flags, in);
        if ((flags & Http2Flags.PRIORITY) != 0) {
            checkSize(in.readableBytes() >= Http2CodecUtil.PRIORITY_ENTRY_LENGTH);
            in.skipBytes(Http2CodecUtil.PRIORITY_ENTRY_LENGTH);
        }
        boolean endsStream = (flags & Http2Flags.END_STREAM) != 0;
        if ((flags & Http2Flags.END_HEADERS) != 0) {
            listener.onHeaders(streamId, in, endsStream);
        } else {
            partialBlock = allocator.ioBuffer(in.readableBytes()).writeBytes(in);
            blockStreamId = streamId;
            blockEndsStream = endsStream;
        }
    }

    private void readContinuation(ByteBuf blockSoFar, int flags, ByteBuf in) throws Http2Exception {
        if (blockSoFar.readableBytes() + in.readableBytes() > HEADER_BLOCK_BYTES_MAX) {
            throw connectionError(ENHANCE_YOUR_CALM, "headers are too long");
        }
        if (!in.isReadable()) {
            listener.onUselessFrame();
        }
        blockSoFar.writeBytes(in);
        if ((flags & Http2Flags.END_HEADERS) != 0) {
            partialBlock = null;
            try {
                listener.onHeaders(blockStreamId, blockSoFar, blockEndsStream);
            } finally {
                blockSoFar.release();
            }
        }
    }

    private void readControlFrame(byte type, int flags, int streamId, ByteBuf in)
            throws Http2Exception {
        int length = in.readableBytes();
        boolean isAck = (flags & Http2Flags.ACK) != 0;
        switch (type) {
            case Http2FrameTypes.WINDOW_UPDATE -> {
                checkSize(length == Integer.BYTES);
                listener.onWindowUpdate(streamId, in.readInt() & Integer.MAX_VALUE);
            }
            case Http2FrameTypes.RST_STREAM -> {
                checkSize(length == Integer.BYTES);
                listener.onReset(streamId);
            }
            case Http2FrameTypes.PING -> {
                check(streamId == 0, "PING on a stream");
                checkSize(length == Long.BYTES);
                listener.onPing(isAck, in.readLong());
            }
            case Http2FrameTypes.SETTINGS -> {
                check(streamId == 0, "SETTINGS on a stream");
                checkSize(isAck ? length == 0 : length % Http2CodecUtil.SETTING_ENTRY_LENGTH == 0);
                if (!isAck) {
                    hasSettings = true;
                    readSettings(in);
                }
            }
            case Http2FrameTypes.PRIORITY -> {
                check(streamId != 0, "PRIORITY without a stream");
                checkSize(length == Http2CodecUtil.PRIORITY_ENTRY_LENGTH);
            }
            case Http2FrameTypes.GO_AWAY -> {
                // The client closes the connection itself when its streams are done.
                check(streamId == 0, "GOAWAY on a stream");
                checkSize(length >= GO_AWAY_BYTES_MIN);
            }
            default ->
                    check(
                            type != Http2FrameTypes.CONTINUATION
                                    && type != Http2FrameTypes.PUSH_PROMISE,
                            "unexpected frame");
        }
    }

    private void readSettings(ByteBuf entries) throws Http2Exception {
        boolean shrinksTable = false;
        int initialWindow = -1;
        while (entries.isReadable()) {
            char setting = entries.readChar();
            long value = entries.readUnsignedInt();
            switch (setting) {
                case Http2CodecUtil.SETTINGS_HEADER_TABLE_SIZE ->
                        shrinksTable |= value < Http2CodecUtil.DEFAULT_HEADER_TABLE_SIZE;
                case Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE -> {
                    checkWindow(value <= Integer.MAX_VALUE);
                    // Only the last value is passed on, because applying a value can mean a loop
                    // over all streams.
                    initialWindow = (int) value;
                }
                case Http2CodecUtil.SETTINGS_ENABLE_PUSH -> check(value <= 1, "wrong setting");
                case Http2CodecUtil.SETTINGS_MAX_FRAME_SIZE ->
                        check(Http2CodecUtil.isMaxFrameSizeValid((int) value), "wrong setting");
                default -> {}
            }
        }
        listener.onSettings(shrinksTable, initialWindow);
    }

    static void checkWindow(boolean holds) throws Http2Exception {
        if (!holds) {
            throw connectionError(FLOW_CONTROL_ERROR, "window is exceeded");
        }
    }

    static void check(boolean holds, String errorText) throws Http2Exception {
        if (!holds) {
            throw connectionError(PROTOCOL_ERROR, errorText);
        }
    }

    private static void checkSize(boolean holds) throws Http2Exception {
        if (!holds) {
            throw connectionError(FRAME_SIZE_ERROR, "frame has a wrong length");
        }
    }

    /** The memory of incomplete frames and header blocks. */
    int heldBytes() {
        return (partialFrame == null ? 0 : partialFrame.capacity())
                + (partialBlock == null ? 0 : partialBlock.capacity());
    }

    /** Releases what is left of incomplete frames. */
    void release() {
        if (partialFrame != null) {
            partialFrame.release();
            partialFrame = null;
        }
        if (partialBlock != null) {
            partialBlock.release();
            partialBlock = null;
        }
    }
}

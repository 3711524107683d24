package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.handler.codec.http2.Http2Error;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A request and its response on a connection.
 *
 * <p>Any thread may write the response, and never waits for the client. Nothing is sent before
 * {@link #flush}. Whatever is written after the end of the response, or of the stream, is dropped.
 */
public final class ServerStream extends SendQueue {
    /** So much data makes a frame that fills a TLS record. */
    public static final int CHUNK_BYTES_MAX = Http2FrameWriter.RECORD_BYTES - FRAME_HEADER_LENGTH;

    /** Writes an item into an array. */
    @FunctionalInterface
    public interface Encoder<T> {
        /** Writes exactly {@code length} bytes. Runs under the stream's lock, so keep it short. */
        void encode(T item, byte[] target, int offset, int length);
    }

    final int id;

    /** By how much the request's headers are longer than usual. */
    final int extraHeaderBytes;

    private final ServerConnection connection;

    // The remaining fields belong to the event loop.

    /** Null until the request's handler has returned it. */
    @Nullable StreamListener listener;

    /** Null as long as the request needs none. Most end with their first frame. */
    private @Nullable ReceiveWindow receiveWindow;

    /** Bytes of the body that the listener has received but not consumed. */
    int heldBytes;

    /** How many of those no longer count against the connection's window. */
    int parkedBytes;

    /** What else it holds that no call is charged for. */
    int unchargedBytes;

    /** The send window minus the size with which the client starts its windows. */
    long sendCredit;

    /** How much data it has sent. */
    long sentBytes;

    boolean hasRequestEnded;
    boolean hasResponseEnded;
    boolean isClosed;

    /** Whether the response waits until the client opens this stream's window. */
    boolean isStalled;

    /** Whether the client may go on with its request after the end of the response. */
    boolean readsAfterResponse;

    /** The next one in its bucket of a {@link StreamTable}. */
    @Nullable ServerStream sameBucket;

    // The stream's place in a StreamList.
    @Nullable StreamList list;
    @Nullable ServerStream previous;
    @Nullable ServerStream next;

    ServerStream(ServerConnection connection, int id, int extraHeaderBytes, int otherStreams) {
        super(otherStreams);
        this.connection = connection;
        this.id = id;
        this.extraHeaderBytes = extraHeaderBytes;
    }

    ReceiveWindow receiveWindow() {
        if (receiveWindow == null) {
            receiveWindow = new ReceiveWindow(connection.streamWindowBytes);
        }
        return receiveWindow;
    }

    /** Counts received bytes. Returns false if the client was not allowed to send them. */
    boolean take(int bytes, boolean isLast) {
        // No window starts smaller than a frame.
        return (isLast && receiveWindow == null) || receiveWindow().take(bytes);
    }

    public int id() {
        return id;
    }

    public Channel channel() {
        return connection.channel();
    }

    /**
     * Writes headers or trailers.
     *
     * @param isLast whether the response ends with them
     */
    public void writeHeaders(HeaderBlock block, boolean isLast) {
        addHeaders(block, isLast);
    }

    /** Writes a short part of the body, of {@code length} bytes. It is encoded at once. */
    public <T> void write(T item, int length, Encoder<T> encoder) {
        add(item, length, encoder);
    }

    /** Writes a part of the body. The stream releases the buffer. */
    public void write(ByteBuf bytes) {
        add(bytes, /* isWholeFrame= */ false);
    }

    /**
     * A buffer for the next part of a long body, to be filled and passed to {@link #writeChunk}. It
     * has room for {@code bytes}, but for at most {@link #CHUNK_BYTES_MAX}.
     */
    public ByteBuf newChunk(long bytes) {
        int capacity = FRAME_HEADER_LENGTH + (int) Math.min(bytes, CHUNK_BYTES_MAX);
        return channel()
                .alloc()
                .ioBuffer(capacity, capacity)
                .setIndex(FRAME_HEADER_LENGTH, FRAME_HEADER_LENGTH);
    }

    /** Writes a buffer from {@link #newChunk}, and releases it. A full one is not copied. */
    public void writeChunk(ByteBuf chunk) {
        add(chunk, chunk.readableBytes() == CHUNK_BYTES_MAX);
    }

    /** Writes an array from an offset to its end. It is not copied, so it must never change. */
    public void writeShared(byte[] bytes, int offset) {
        addShared(bytes, offset);
    }

    /** Ends a response that has no trailers. */
    public void writeEnd() {
        addEnd();
    }

    /**
     * Writes the rest of the response, and flushes.
     *
     * @param headers null if they have been written
     * @param body must never change
     */
    public void finish(@Nullable HeaderBlock headers, byte[] body, HeaderBlock trailers) {
        if (addRest(headers, body, trailers)) {
            connection.sender().wake(this);
        }
    }

    /** Sends what has been written, as soon as the client accepts it. */
    public void flush() {
        if (announce()) {
            connection.sender().wake(this);
        }
    }

    /**
     * Keeps the stream open after the end of the response, until the request has ended too.
     * Otherwise, the client is told to stop sending. Only on the event loop.
     */
    public void readAfterResponse() {
        readsAfterResponse = true;
    }

    /** Allows the client to send this many more bytes. Only on the event loop. */
    public void consumed(int bytes) {
        connection.consumed(this, bytes);
    }

    /**
     * From now on, consumed bytes make room only for the connection's other streams. Only on the
     * event loop.
     */
    public void holdRequest() {
        receiveWindow().hold();
    }

    /**
     * Allows the client to send this many bytes without waiting, and ends {@link #holdRequest}.
     * Only on the event loop.
     */
    public void expect(int bytes) {
        connection.expect(this, bytes);
    }

    /**
     * Says that a call is charged for this stream and its headers, so that only unconsumed bytes
     * and this many more count for the {@link ConnectionMemory}. Only on the event loop.
     */
    public void chargedExcept(int bytes) {
        connection.chargedExcept(this, bytes);
    }

    /**
     * Says that the response is complete, and that no call is charged for what waits of it. That
     * then counts for the {@link ConnectionMemory} until the stream closes. Only on the event loop.
     */
    public void countResponse() {
        connection.countResponse(this);
    }

    /** Counts the bytes of all requests on this stream's connection. Any thread may read it. */
    public LongSupplier connectionBytes() {
        return connection.receivedBytes;
    }

    /**
     * Counts the data that the client has taken: that of this stream while its own window is
     * closed, and otherwise that of the whole connection. Only on the event loop.
     */
    public long takenBytes() {
        return isStalled ? sentBytes : connection.sender().sentBytes();
    }

    /** Ends the stream at once, and tells its listener. Only on the event loop. */
    public void reset(Http2Error reason) {
        connection.reset(this, reason);
    }
}

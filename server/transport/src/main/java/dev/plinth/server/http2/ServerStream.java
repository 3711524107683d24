package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.FRAME_HEADER_LENGTH;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.handler.codec.http2.Http2Error;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/2 stream: a request and its response.
 *
 * <p>Any thread may write the response, and never waits for the client. Nothing is sent before
 * {@link #flush}. Whatever is written after the end of the response, or of the stream, is dropped.
 *
 * <p>The memory that a stream holds is counted in one of two places. A gRPC call may be
 * <i>charged</i> for it in the member's memory budget. All other memory counts toward the limit of
 * the {@link ConnectionMemory}.
 */
public final class ServerStream extends SendQueue {
    /**
     * The most data in a chunk, which is a buffer from {@link #newChunk}. With its frame's header,
     * such a chunk exactly fills a TLS record.
     */
    public static final int CHUNK_BYTES_MAX =
            Http2FrameWriter.TLS_RECORD_BYTES - FRAME_HEADER_LENGTH;

    /** Writes an item into an array. */
    @FunctionalInterface
    public interface Encoder<T> {
        /** Writes exactly {@code length} bytes. Runs under the stream's lock, so keep it short. */
        void encode(T item, byte[] target, int offset, int length);
    }

    final int id;

    /** The bytes by which the request's headers exceed {@link RequestHead#USUAL_BYTES_MAX}. */
    final int extraHeaderBytes;

    private final ServerConnection connection;

    // The remaining fields belong to the event loop.

    /** Null until the request's handler has returned it. */
    @Nullable StreamListener listener;

    /** Created when it is first needed. Most requests end with their first frame, and need none. */
    private @Nullable ReceiveWindow receiveWindow;

    /** Bytes of the body that the listener has received but not consumed. */
    int unconsumedBytes;

    /**
     * The part of {@link #unconsumedBytes} that no longer counts against the connection's window,
     * because the client does not read this stream's response.
     */
    int parkedBytes;

    /**
     * The stream's memory for which no call is charged, apart from {@link #unconsumedBytes}. Both
     * count toward the {@link ConnectionMemory}. At first, this is the size of the stream's objects
     * and headers. {@link #markChargedToCall} and {@link #countUnsentResponse} change it.
     */
    int unchargedBytes;

    /**
     * The client's window updates for this stream, minus the data sent. Adding the client's initial
     * window size gives the stream's send window.
     */
    long sendCredit;

    /** The bytes of data that this stream has sent. */
    long sentBytes;

    boolean hasRequestEnded;
    boolean hasResponseEnded;
    boolean isClosed;

    /** Whether the response waits until the client opens this stream's window. */
    boolean isStalled;

    /** Whether the client may go on with its request after the end of the response. */
    boolean readsAfterResponse;

    /** The next stream in the same bucket of the {@link StreamTable}. */
    @Nullable ServerStream nextInBucket;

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

    /**
     * Subtracts received bytes from the stream's receive window. Returns false if the client has
     * sent more than the window allowed.
     */
    boolean tryReceive(int bytes, boolean isLast) {
        // A request that ends with its first DATA frame needs no window, because every window
        // starts larger than a frame.
        return (isLast && receiveWindow == null) || receiveWindow().tryReceive(bytes);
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
        if (markLoopNotified()) {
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

    /**
     * Reports that the listener has consumed this many bytes of the request, so that the client may
     * send as many more. Only on the event loop.
     */
    public void markConsumed(int bytes) {
        connection.markConsumed(this, bytes);
    }

    /**
     * Stops the client from sending more on this stream than its window allows now, until {@link
     * #widenReceiveWindow}. Consumed bytes still reopen the connection's window, for the other
     * streams. Only on the event loop.
     */
    public void pauseWindowUpdates() {
        receiveWindow().pause();
    }

    /**
     * Widens the stream's receive window so that the client can send this many bytes without
     * waiting. This ends {@link #pauseWindowUpdates}. Only on the event loop.
     */
    public void widenReceiveWindow(int bytes) {
        connection.widenReceiveWindow(this, bytes);
    }

    /**
     * Declares that the memory budget charges a call for this stream and its headers, so that the
     * {@link ConnectionMemory} need not count them. It still counts the request's unconsumed bytes.
     * This does nothing on a connection whose calls are not charged. Only on the event loop.
     *
     * @param unchargedBytes further memory that the call's charge does not cover
     */
    public void markChargedToCall(int unchargedBytes) {
        connection.markChargedToCall(this, unchargedBytes);
    }

    /**
     * Counts the unsent part of the response toward the {@link ConnectionMemory}, until the stream
     * closes. Call this after writing a complete response for which the memory budget charges no
     * call. Only on the event loop.
     */
    public void countUnsentResponse() {
        connection.countUnsentResponse(this);
    }

    /**
     * Returns a counter of the body bytes that have arrived on this stream's connection. Any thread
     * may read it.
     */
    public LongSupplier connectionReceivedBytes() {
        return connection.receivedBytes;
    }

    /**
     * Returns a counter that grows while the client reads, for detecting a client that has stopped.
     * While this stream's window is closed, it counts the data sent on this stream. Otherwise, it
     * counts the data sent on the whole connection, because the stream may just be waiting for its
     * turn. Only on the event loop.
     */
    public long sendProgressBytes() {
        return isStalled ? sentBytes : connection.sender().sentBytes();
    }

    /** Ends the stream at once, and tells its listener. Only on the event loop. */
    public void reset(Http2Error reason) {
        connection.reset(this, reason);
    }
}

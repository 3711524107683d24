package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE;
import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/**
 * The queue of one HTTP/2 stream's response: the headers and data that have been written, but not
 * yet turned into frames. Any thread adds to it, and the event loop takes from it, under this
 * object's lock. {@link ServerStream} extends this class, which saves each call an object.
 *
 * <p>Short messages are encoded into arrays, and share one when they wait together. Long ones are
 * in Netty's pooled memory, so that clients that do not read cannot fill the heap. Bytes that many
 * streams share stay where they are until they are framed.
 */
abstract sealed class SendQueue permits ServerStream {
    /** The queue is ready for more while it holds less than this. */
    static final int READY_BYTES = 32 << 10;

    /**
     * Replaces {@link #READY_BYTES} for a stream that opens while its connection has at least
     * {@link #MANY_STREAMS} other streams.
     */
    static final int MANY_STREAMS_READY_BYTES = 4 << 10;

    static final int MANY_STREAMS = 256;

    /** Replaces {@link #READY_BYTES} after {@link #useSmallLimit}. */
    static final int SMALL_READY_BYTES = 1 << 10;

    /** What the queue still has to send after {@link #drain}. */
    enum Remainder {
        NOTHING,
        DATA,
        /** The last frame of the response has been written. */
        ENDED
    }

    private abstract static sealed class Part {
        @Nullable Part next;
    }

    private static final class Headers extends Part {
        final HeaderBlock block;

        Headers(HeaderBlock block) {
            this.block = block;
        }
    }

    private static final class ArrayPart extends Part {
        final byte[] array;
        int start;
        int end;

        ArrayPart(int capacity) {
            array = new byte[capacity];
        }

        /**
         * Wraps an array that others may share. The part counts as full, so that nothing is
         * appended to it.
         */
        ArrayPart(byte[] shared, int start) {
            this.array = shared;
            this.start = start;
            this.end = shared.length;
        }
    }

    private static final class BufferPart extends Part {
        final ByteBuf content;

        /**
         * Whether the content is a full chunk from {@link ServerStream#newChunk}, of which nothing
         * has been sent.
         */
        boolean isWholeFrame;

        BufferPart(ByteBuf content, boolean isWholeFrame) {
            this.content = content;
            this.isWholeFrame = isWholeFrame;
        }
    }

    /** Ends a response that has no trailers. */
    private static final class End extends Part {}

    /**
     * The queue is ready while it holds fewer bytes than this. Threads without the lock see its
     * changes, because each is followed by a write of the volatile {@link #queuedBytes}.
     */
    private int readyLimitBytes;

    private boolean hasSmallLimit;
    private @Nullable Part first;
    private @Nullable Part last;

    // A response that was added in one step is kept here instead of in three parts, which saves
    // their objects.
    private @Nullable HeaderBlock wholeHeaders;
    private byte @Nullable [] wholeBody;
    private @Nullable HeaderBlock wholeTrailers;

    /** Whether the last part has been added. Later ones are dropped. */
    private boolean isComplete;

    private boolean hasHeaders;

    /** Whether the event loop knows that there are parts. */
    private boolean isLoopNotified;

    /** The bytes of data in the queue. Written with the lock held. */
    private volatile long queuedBytes;

    /** Whether the queue has been too full since it last became ready. */
    private boolean wasFull;

    /** The bytes of data that the last {@link #drain} has written. Only the event loop uses it. */
    int drainedBytes;

    /**
     * Whether the last {@link #drain} has made the queue ready again. Only the event loop uses it.
     */
    boolean hasBecomeReady;

    SendQueue(int otherStreams) {
        readyLimitBytes = otherStreams < MANY_STREAMS ? READY_BYTES : MANY_STREAMS_READY_BYTES;
    }

    /** Whether so little of the response waits to be sent that the caller should write more. */
    public final boolean isReady() {
        return queuedBytes < readyLimitBytes;
    }

    /**
     * Lowers the limit of {@link #isReady} to {@link #SMALL_READY_BYTES} from now on. Once the
     * queue has reached that limit, it becomes ready again only when it is empty, because the last
     * unsent byte of a part keeps the whole part in memory.
     */
    public final synchronized void useSmallLimit() {
        hasSmallLimit = true;
        readyLimitBytes = SMALL_READY_BYTES;
        // Adding 0 updates readyLimitBytes and wasFull for the new limit.
        addToQueuedBytes(0);
    }

    final long queuedBytes() {
        return queuedBytes;
    }

    synchronized void addHeaders(HeaderBlock block, boolean isLast) {
        hasHeaders = true;
        if (!isComplete) {
            append(new Headers(block));
            isComplete = isLast;
        }
    }

    /** Whether any part of the response was added. */
    synchronized boolean hasResponseBegun() {
        return hasHeaders || isComplete;
    }

    /** Adds the rest of the response. Returns whether the caller must wake the event loop. */
    synchronized boolean addRest(@Nullable HeaderBlock headers, byte[] body, HeaderBlock trailers) {
        if (isComplete) {
            return false;
        }
        isComplete = true;
        addToQueuedBytes(body.length);
        if (first == null && headers != null) {
            wholeHeaders = headers;
            wholeBody = body;
            wholeTrailers = trailers;
        } else {
            appendRest(headers, body, trailers);
        }
        boolean wasNotified = isLoopNotified;
        isLoopNotified = true;
        return !wasNotified;
    }

    private void appendRest(@Nullable HeaderBlock headers, byte[] body, HeaderBlock trailers) {
        if (headers != null) {
            append(new Headers(headers));
        }
        append(new ArrayPart(body, 0));
        append(new Headers(trailers));
    }

    synchronized void addEnd() {
        if (!isComplete) {
            append(new End());
            isComplete = true;
        }
    }

    /**
     * Encodes an item of {@code length} bytes into the queue. If the encoder throws, nothing is
     * added.
     */
    synchronized <T> void add(T item, int length, ServerStream.Encoder<T> encoder) {
        if (isComplete) {
            return;
        }
        if (last instanceof ArrayPart tail && tail.array.length - tail.end >= length) {
            encoder.encode(item, tail.array, tail.end, length);
            tail.end += length;
        } else {
            // Leave room for later items. If much is queued already, more will probably follow
            // before the event loop drains the queue.
            ArrayPart part =
                    new ArrayPart(
                            Math.max(length, (int) Math.min(queuedBytes, DEFAULT_MAX_FRAME_SIZE)));
            encoder.encode(item, part.array, 0, length);
            part.end = length;
            append(part);
        }
        addToQueuedBytes(length);
    }

    /** Adds an array from an offset to its end, without copying it. */
    synchronized void addShared(byte[] array, int offset) {
        if (!isComplete) {
            append(new ArrayPart(array, offset));
            addToQueuedBytes(array.length - offset);
        }
    }

    /**
     * Adds a buffer, which the queue releases.
     *
     * @param isWholeFrame whether it is a full chunk from {@link ServerStream#newChunk}, which has
     *     room for a frame's header before its data
     */
    synchronized void add(ByteBuf content, boolean isWholeFrame) {
        if (isComplete || !content.isReadable()) {
            content.release();
        } else {
            append(new BufferPart(content, isWholeFrame));
            addToQueuedBytes(content.readableBytes());
        }
    }

    private void append(Part part) {
        if (last == null) {
            first = part;
        } else {
            last.next = part;
        }
        last = part;
    }

    private void addToQueuedBytes(int deltaBytes) {
        long sum = queuedBytes + deltaBytes;
        if (hasSmallLimit) {
            // A limit of 1 means that the queue is ready again only when it is empty.
            readyLimitBytes = sum < readyLimitBytes ? SMALL_READY_BYTES : 1;
        }
        queuedBytes = sum;
        wasFull |= sum >= readyLimitBytes;
    }

    /**
     * Marks the waiting parts as known to the event loop. Returns true if there are parts that it
     * did not know of, so that the caller must wake it.
     */
    synchronized boolean markLoopNotified() {
        if (isLoopNotified || first == null) {
            return false;
        }
        isLoopNotified = true;
        return true;
    }

    /** Writes parts as frames, with at most {@code bytesMax} of data. */
    synchronized Remainder drain(Http2FrameWriter out, int streamId, int bytesMax) {
        int bytesLeft = bytesMax;
        byte[] body = wholeBody;
        if (body != null) {
            wholeBody = null;
            if (body.length <= bytesLeft) {
                out.headers(streamId, requireNonNull(wholeHeaders), /* endsStream= */ false);
                out.data(streamId, body, 0, body.length);
                out.headers(streamId, requireNonNull(wholeTrailers), /* endsStream= */ true);
                bytesLeft -= body.length;
            } else {
                appendRest(wholeHeaders, body, requireNonNull(wholeTrailers));
            }
        }
        // After the loop, "part" is the first one that is not completely written; null if all are.
        Part part = first;
        for (; part != null; part = part.next) {
            // If framing fails, the earlier parts must not be released a second time.
            first = part;
            boolean isLast = isComplete && part.next == null;
            if (part instanceof Headers headers) {
                out.headers(streamId, headers.block, isLast);
            } else if (part instanceof ArrayPart arrayPart) {
                int length = Math.min(bytesLeft, arrayPart.end - arrayPart.start);
                if (length > 0) {
                    out.data(streamId, arrayPart.array, arrayPart.start, length);
                }
                arrayPart.start += length;
                bytesLeft -= length;
                if (arrayPart.start < arrayPart.end) {
                    break;
                }
            } else if (part instanceof BufferPart bufferPart) {
                int length = bufferPart.content.readableBytes();
                if (bufferPart.isWholeFrame && length <= bytesLeft) {
                    out.wholeChunk(streamId, bufferPart.content);
                    bytesLeft -= length;
                    continue;
                }
                if (bytesLeft == 0 || (bufferPart.isWholeFrame && bytesLeft < bytesMax)) {
                    // Stop if there is no room. Also do not split a full chunk after other data:
                    // the next drain may have room for all of it, which saves a copy.
                    break;
                }
                length = Math.min(bytesLeft, length);
                out.data(streamId, bufferPart.content, length);
                bufferPart.isWholeFrame = false;
                bytesLeft -= length;
                if (bufferPart.content.isReadable()) {
                    break;
                }
                bufferPart.content.release();
            } else {
                out.endOfData(streamId);
            }
        }
        drainedBytes = bytesMax - bytesLeft;
        addToQueuedBytes(-drainedBytes);
        hasBecomeReady = wasFull && isReady();
        wasFull &= !hasBecomeReady;
        first = part;
        if (part != null) {
            return Remainder.DATA;
        }
        last = null;
        isLoopNotified = false;
        return isComplete ? Remainder.ENDED : Remainder.NOTHING;
    }

    /** Drops all parts, also those that are added later. */
    synchronized void discard() {
        isComplete = true;
        for (Part part = first; part != null; part = part.next) {
            if (part instanceof BufferPart bufferPart) {
                bufferPart.content.release();
            }
        }
        first = null;
        last = null;
        wholeBody = null;
        queuedBytes = 0;
    }
}

package dev.plinth.server.rpc;

import io.grpc.KnownLength;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.InputStream;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a request that have arrived and are not read yet. As a stream, it returns those of
 * one message. For one thread at a time.
 *
 * <p>The bytes of the newest frame are only borrowed, so a message that arrives at once goes from
 * the socket's buffer to its marshaller. Bytes that have to wait are packed into buffers of their
 * own. A slice would keep the frames of other requests in memory.
 */
final class ReceivedData extends InputStream implements KnownLength {
    private static final int CHUNK_BYTES_MIN = 256;
    private static final int CHUNK_BYTES_MAX = 16 << 10;

    private @Nullable ArrayDeque<ByteBuf> kept;
    private @Nullable ByteBuf borrowed;
    private int size;

    /** How much of the current message is left to read. */
    private int limit;

    /** All bytes that are not read yet. */
    int size() {
        return size;
    }

    /** Adds the bytes of a frame. Call {@link #keep} before that buffer becomes invalid. */
    void borrow(ByteBuf bytes) {
        borrowed = bytes;
        size += bytes.readableBytes();
    }

    /** Copies what is left of the borrowed bytes. */
    void keep(ByteBufAllocator allocator) {
        ByteBuf bytes = borrowed;
        borrowed = null;
        while (bytes != null && bytes.isReadable()) {
            ByteBuf chunk = chunks().peekLast();
            if (chunk == null || !chunk.isWritable()) {
                chunk = allocator.ioBuffer(Math.clamp(size, CHUNK_BYTES_MIN, CHUNK_BYTES_MAX));
                chunks().add(chunk);
            }
            chunk.writeBytes(bytes, Math.min(chunk.writableBytes(), bytes.readableBytes()));
        }
    }

    private ArrayDeque<ByteBuf> chunks() {
        if (kept == null) {
            kept = new ArrayDeque<>(1);
        }
        return kept;
    }

    /** Lets the stream return the next {@code bytes}, which must have arrived. */
    void expose(int bytes) {
        limit = bytes;
    }

    /** Moves the rest of the message to an object that another thread can read and release. */
    ReceivedData split() {
        ReceivedData message = new ReceivedData();
        message.size = limit;
        message.limit = limit;
        while (limit > 0) {
            ByteBuf from = first();
            int bytes = Math.min(limit, from.readableBytes());
            message.chunks().add(from.readBytes(bytes));
            taken(from, bytes);
        }
        return message;
    }

    void skipMessage() {
        while (limit > 0) {
            ByteBuf from = first();
            int bytes = Math.min(limit, from.readableBytes());
            taken(from.skipBytes(bytes), bytes);
        }
    }

    @Override
    public int available() {
        return limit;
    }

    @Override
    public int read() {
        if (limit == 0) {
            return -1;
        }
        ByteBuf from = first();
        int value = from.readUnsignedByte();
        taken(from, 1);
        return value;
    }

    @Override
    public int read(byte[] target, int offset, int length) {
        if (limit == 0) {
            return length == 0 ? 0 : -1;
        }
        ByteBuf from = first();
        int bytes = Math.min(Math.min(length, limit), from.readableBytes());
        taken(from.readBytes(target, offset, bytes), bytes);
        return bytes;
    }

    private ByteBuf first() {
        ByteBuf first = kept == null || kept.isEmpty() ? borrowed : kept.getFirst();
        if (first == null) {
            throw new IllegalStateException("the message is not complete");
        }
        return first;
    }

    private void taken(ByteBuf from, int bytes) {
        size -= bytes;
        limit -= bytes;
        if (kept != null && !kept.isEmpty() && !from.isReadable()) {
            kept.remove().release();
        }
    }

    /** Drops all bytes. Not {@link #close}, because marshallers call that after each message. */
    void release() {
        while (kept != null && !kept.isEmpty()) {
            kept.remove().release();
        }
        borrowed = null;
        size = 0;
        limit = 0;
    }
}

package dev.plinth.server.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.ArrayDeque;

/**
 * A queue for the request bytes that an {@link IncomingCall} has received, but cannot pass on yet.
 * It copies them into buffers of its own, because a slice of the socket's buffer would keep the
 * frames of other requests in memory. Only the connection's event loop uses this class.
 */
final class RequestByteQueue {
    private static final int CHUNK_BYTES_MIN = 256;
    private static final int CHUNK_BYTES_MAX = 16 << 10;

    private final ArrayDeque<ByteBuf> chunks = new ArrayDeque<>(1);
    private int size;

    int size() {
        return size;
    }

    /** The room in the buffers that holds no waiting bytes. */
    int spareBytes() {
        return size == 0 ? 0 : chunks.getFirst().readerIndex() + chunks.getLast().writableBytes();
    }

    /** Moves all readable bytes of a buffer to the end of the queue. */
    void add(ByteBuf bytes, ByteBufAllocator allocator) {
        int capacity =
                Math.clamp((long) size + bytes.readableBytes(), CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
        while (bytes.isReadable()) {
            ByteBuf chunk = chunks.peekLast();
            if (chunk == null || !chunk.isWritable()) {
                chunk = allocator.ioBuffer(capacity);
                chunks.add(chunk);
            }
            int part = Math.min(chunk.writableBytes(), bytes.readableBytes());
            chunk.writeBytes(bytes, part);
            size += part;
        }
    }

    int takeByte() {
        int value = chunks.getFirst().readUnsignedByte();
        finishTake(1);
        return value;
    }

    /** Moves up to {@code length} bytes to an array, and returns how many. */
    int take(byte[] target, int offset, int length) {
        int moved = 0;
        while (moved < length && size > 0) {
            int part = Math.min(length - moved, chunks.getFirst().readableBytes());
            chunks.getFirst().readBytes(target, offset + moved, part);
            finishTake(part);
            moved += part;
        }
        return moved;
    }

    /**
     * Counts bytes that were read from the first chunk, and releases that chunk if it is used up.
     */
    private void finishTake(int bytes) {
        size -= bytes;
        if (!chunks.getFirst().isReadable()) {
            chunks.remove().release();
        }
    }

    void release() {
        while (!chunks.isEmpty()) {
            chunks.remove().release();
        }
        size = 0;
    }
}

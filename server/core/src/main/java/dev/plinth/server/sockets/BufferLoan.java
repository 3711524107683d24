package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.util.concurrent.FastThreadLocal;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * Lends a connection one of the few buffers that its event loop keeps. Most buffers are released
 * within the read or flush that needs them, and reusing one runs far less code than Netty's
 * allocator.
 *
 * <p>A <em>loan</em> lasts from {@link #begin} to {@link #end}. If the buffer is still in use then,
 * its user keeps it. That wastes memory if the buffer is mostly empty, so the connection's next
 * loans are refused for a while.
 */
public final class BufferLoan {
    /** The size of each buffer, which is the most that a TLS record holds. */
    public static final int BUFFER_BYTES = 16 << 10;

    /** How many loans are refused after a buffer did not come back. */
    static final int REFUSALS_AFTER_KEPT_BUFFER = 64;

    private static final int SPARE_MAX = 8;

    private static final FastThreadLocal<ArrayDeque<ByteBuf>> SPARE_BUFFERS =
            new FastThreadLocal<>() {
                @Override
                protected ArrayDeque<ByteBuf> initialValue() {
                    return new ArrayDeque<>(SPARE_MAX);
                }

                @Override
                protected void onRemoval(ArrayDeque<ByteBuf> spare) {
                    spare.forEach(ByteBuf::release);
                }
            };

    private @Nullable ByteBuf lentBuffer;

    /** How many of the next loans are still refused. */
    private int refusalsLeft;

    BufferLoan() {}

    /**
     * Begins a loan, and returns an empty direct buffer, which its user releases like any other.
     *
     * @return null if the previous loan has not ended, or a recent buffer was still in use when its
     *     loan ended
     */
    @Nullable ByteBuf begin(ByteBufAllocator allocator) {
        if (lentBuffer != null) {
            return null;
        }
        if (refusalsLeft > 0) {
            refusalsLeft--;
            return null;
        }
        ByteBuf spare = SPARE_BUFFERS.get().pollLast();
        ByteBuf buffer = spare == null ? allocator.directBuffer(BUFFER_BYTES) : spare.clear();
        lentBuffer = buffer;
        // One reference is the user's. The other keeps the buffer for end().
        return buffer.retain();
    }

    /** Ends the loan, if there is one. */
    void end() {
        ByteBuf buffer = lentBuffer;
        if (buffer == null) {
            return;
        }
        lentBuffer = null;
        ArrayDeque<ByteBuf> spare = SPARE_BUFFERS.get();
        if (buffer.refCnt() > 1) {
            // The user has not released the buffer yet, and keeps it.
            refusalsLeft = REFUSALS_AFTER_KEPT_BUFFER;
            buffer.release();
        } else if (buffer.capacity() == BUFFER_BYTES && spare.size() < SPARE_MAX) {
            spare.addLast(buffer);
        } else {
            buffer.release();
        }
    }
}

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
 * <p>A buffer that is still in use when the loan ends stays with its user. It may be mostly empty,
 * which wastes memory, so that connection then has to do without loans for a while.
 */
public final class BufferLoan {
    /** The size of each buffer, which is the most that a TLS record holds. */
    public static final int BYTES = 16 << 10;

    /** How many loans are refused after a buffer did not come back. */
    static final int REFUSALS = 64;

    private static final int SPARE_MAX = 8;

    private static final FastThreadLocal<ArrayDeque<ByteBuf>> SPARE =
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

    private @Nullable ByteBuf lent;

    /** How many of the next loans are still refused. */
    private int refusals;

    BufferLoan() {}

    /**
     * Begins a loan, and returns an empty direct buffer, which its user releases like any other.
     *
     * @return null if the previous loan has not ended, or a recent buffer was still in use when its
     *     loan ended
     */
    @Nullable ByteBuf begin(ByteBufAllocator allocator) {
        if (lent != null) {
            return null;
        }
        if (refusals > 0) {
            refusals--;
            return null;
        }
        ByteBuf spare = SPARE.get().pollLast();
        ByteBuf buffer = spare == null ? allocator.directBuffer(BYTES) : spare.clear();
        lent = buffer;
        // One reference is the user's. The other keeps the buffer for end().
        return buffer.retain();
    }

    /** Ends the loan, if there is one. */
    void end() {
        ByteBuf buffer = lent;
        if (buffer == null) {
            return;
        }
        lent = null;
        ArrayDeque<ByteBuf> spare = SPARE.get();
        if (buffer.refCnt() > 1) {
            // The user has not released the buffer yet, and keeps it.
            refusals = REFUSALS;
            buffer.release();
        } else if (buffer.capacity() == BYTES && spare.size() < SPARE_MAX) {
            spare.addLast(buffer);
        } else {
            buffer.release();
        }
    }
}

package dev.plinth.server.threads;

import dev.plinth.walio.io.Clock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * A Netty receive buffer allocator that limits how long an event loop works for one connection
 * before it serves the next one.
 *
 * <p>A loop reads once from each connection in turn. How much it may read depends on how long it
 * took to handle the previous data. Most bytes cost nanoseconds, but a client can pack hundreds of
 * expensive requests into a few kilobytes, and the other connections would wait for all of them.
 */
public final class FairRecvAllocator implements RecvByteBufAllocator {
    /** How long handling the data of one read should take at most. */
    static final long HANDLING_NANOS_MAX = 500_000;

    private static final int INITIAL_BYTES = 2 << 10;

    /**
     * The lowest limit for the bytes of one read. It is high enough so that concurrent requests
     * still share a write of the log.
     */
    static final int LIMIT_MIN = 4096;

    private final RecvByteBufAllocator adaptiveAllocator;
    private final int bytesMax;
    private final Clock clock;

    /**
     * @param bytesMin size of the buffer for a connection that sends little
     * @param bytesMax maximum number of bytes in one read
     */
    public FairRecvAllocator(int bytesMin, int bytesMax, Clock clock) {
        this.adaptiveAllocator =
                new AdaptiveRecvByteBufAllocator(
                                bytesMin, Math.max(bytesMin, INITIAL_BYTES), bytesMax)
                        .maxMessagesPerRead(1);
        this.bytesMax = bytesMax;
        this.clock = clock;
    }

    @Override
    @SuppressWarnings("deprecation") // Netty has deprecated Handle, but has no successor yet.
    public Handle newHandle() {
        return new LimitingHandle((ExtendedHandle) adaptiveAllocator.newHandle());
    }

    /** The reads from one connection. */
    private final class LimitingHandle extends DelegatingHandle implements ExtendedHandle {
        private final ExtendedHandle adaptiveHandle;
        private int limit = bytesMax;
        private int readBytes;
        private long lastReadAtNanos;

        LimitingHandle(ExtendedHandle adaptiveHandle) {
            super(adaptiveHandle);
            this.adaptiveHandle = adaptiveHandle;
        }

        @Override
        public ByteBuf allocate(ByteBufAllocator allocator) {
            return allocator.ioBuffer(guess());
        }

        @Override
        public int guess() {
            return Math.min(super.guess(), limit);
        }

        @Override
        public void lastBytesRead(int bytes) {
            super.lastBytesRead(bytes);
            readBytes = bytes;
            lastReadAtNanos = clock.monotonicNanos();
        }

        /**
         * Netty calls this after the data of a read has been handled. It adjusts the limit to how
         * long that took.
         */
        @Override
        public void readComplete() {
            super.readComplete();
            long nanos = clock.monotonicNanos() - lastReadAtNanos;
            if (nanos > HANDLING_NANOS_MAX) {
                limit = (int) Math.max(LIMIT_MIN, readBytes * HANDLING_NANOS_MAX / nanos);
            } else if (limit < bytesMax && 2 * nanos <= HANDLING_NANOS_MAX) {
                limit = Math.min(bytesMax, 2 * limit);
            }
        }

        @Override
        public boolean continueReading(UncheckedBooleanSupplier hasMore) {
            return adaptiveHandle.continueReading(hasMore);
        }
    }
}

package dev.plinth.server.threads;

import dev.plinth.server.sockets.BufferLoan;
import dev.plinth.server.sockets.LoanedReads;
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
public final class FairReads implements RecvByteBufAllocator {
    /** How long handling the data of one read should take at most. */
    static final long TURN_NANOS = 500_000;

    private static final int BYTES_FIRST = 2 << 10;

    /**
     * The lowest limit for the bytes of one read. It is high enough so that concurrent requests
     * still share a write of the log.
     */
    static final int LIMIT_MIN = 4096;

    private final RecvByteBufAllocator sizes;
    private final int bytesMax;
    private final Clock clock;

    /**
     * @param bytesMin size of the buffer for a connection that sends little
     * @param bytesMax maximum number of bytes in one read
     */
    public FairReads(int bytesMin, int bytesMax, Clock clock) {
        this.sizes =
                new LoanedReads(
                        new AdaptiveRecvByteBufAllocator(
                                        bytesMin, Math.max(bytesMin, BYTES_FIRST), bytesMax)
                                .maxMessagesPerRead(1));
        this.bytesMax = bytesMax;
        this.clock = clock;
    }

    @Override
    @SuppressWarnings("deprecation") // Netty has deprecated Handle, but has no successor yet.
    public Handle newHandle() {
        return new Turns((ExtendedHandle) sizes.newHandle());
    }

    /** The reads from one connection. */
    private final class Turns extends DelegatingHandle implements ExtendedHandle {
        private final ExtendedHandle sizes;
        private int limit = bytesMax;
        private int readBytes;
        private long readNanos;

        Turns(ExtendedHandle sizes) {
            super(sizes);
            this.sizes = sizes;
        }

        @Override
        public ByteBuf allocate(ByteBufAllocator allocator) {
            // `sizes` returns a lent buffer of BufferLoan.BYTES, or one of the size that it
            // guesses. If the limit is lower, use a buffer that enforces it.
            boolean isLimited = limit < Math.max(BufferLoan.BYTES, sizes.guess());
            return isLimited ? allocator.ioBuffer(guess()) : sizes.allocate(allocator);
        }

        @Override
        public int guess() {
            return Math.min(super.guess(), limit);
        }

        @Override
        public void lastBytesRead(int bytes) {
            super.lastBytesRead(bytes);
            readBytes = bytes;
            readNanos = clock.monotonicNanos();
        }

        /**
         * Adjusts the limit to the time that handling the data has taken. Netty calls this
         * afterwards.
         */
        @Override
        public void readComplete() {
            super.readComplete();
            long nanos = clock.monotonicNanos() - readNanos;
            if (nanos > TURN_NANOS) {
                limit = (int) Math.max(LIMIT_MIN, readBytes * TURN_NANOS / nanos);
            } else if (limit < bytesMax && 2 * nanos <= TURN_NANOS) {
                limit = Math.min(bytesMax, 2 * limit);
            }
        }

        @Override
        public boolean continueReading(UncheckedBooleanSupplier hasMore) {
            return sizes.continueReading(hasMore);
        }
    }
}

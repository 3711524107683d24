package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * Makes Netty read from a socket into a reused 16 KiB buffer, which a {@link BufferLoan} lends,
 * unless Netty expects a larger read. Netty normally sizes a buffer by the previous reads. After a
 * few short messages, its buffer is small, so a put of 4 KiB would need two reads and a copy.
 *
 * @param delegate decides how often to read, and the sizes of all other buffers
 */
public record ReusedReadBufferAllocator(RecvByteBufAllocator delegate)
        implements RecvByteBufAllocator {
    @Override
    @SuppressWarnings("deprecation") // Netty deprecates Handle, but still requires it here.
    public Handle newHandle() {
        return new ReusingHandle((ExtendedHandle) delegate.newHandle());
    }

    private static final class ReusingHandle extends DelegatingHandle implements ExtendedHandle {
        private final ExtendedHandle delegate;
        private final BufferLoan loan = new BufferLoan();

        ReusingHandle(ExtendedHandle delegate) {
            super(delegate);
            this.delegate = delegate;
        }

        @Override
        public ByteBuf allocate(ByteBufAllocator allocator) {
            // Netty may read several times in a row, so end the previous read's loan.
            loan.end();
            ByteBuf lent =
                    delegate.guess() <= BufferLoan.BUFFER_BYTES ? loan.begin(allocator) : null;
            return lent == null ? delegate.allocate(allocator) : lent;
        }

        @Override
        public void readComplete() {
            loan.end();
            delegate.readComplete();
        }

        @Override
        public boolean continueReading(UncheckedBooleanSupplier hasMore) {
            return delegate.continueReading(hasMore);
        }
    }
}

package dev.plinth.server.threads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.RecvByteBufAllocator.Handle;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

@SuppressWarnings("deprecation") // netty's interface for reads, which has no successor yet
class FairRecvAllocatorTest {
    private static final int BYTES_MAX = 16 << 10;

    private long now;
    private final Handle handle =
            new FairRecvAllocator(64, BYTES_MAX, TestClock.ofNanos(() -> now)).newHandle();

    /** Fills a buffer and takes this long for each byte. Returns the size of the buffer. */
    private int read(long nanosPerByte) {
        handle.reset(new DefaultChannelConfig(new EmbeddedChannel()));
        ByteBuf buffer = handle.allocate(UnpooledByteBufAllocator.DEFAULT);
        int bytes = buffer.writableBytes();
        buffer.release();
        handle.attemptedBytesRead(bytes);
        handle.lastBytesRead(bytes);
        now += bytes * nanosPerByte;
        handle.readComplete();
        return bytes;
    }

    private int afterMany(long nanosPerByte) {
        for (int i = 0; i < 50; i++) {
            var _ = read(nanosPerByte);
        }
        return read(nanosPerByte);
    }

    @Test
    void readsOfCheapDataGrowToTheMaximum() {
        assertThat(afterMany(1)).isEqualTo(BYTES_MAX);
    }

    @Test
    void expensiveDataIsReadInShortTurns() {
        long nanosPerByte = 100;
        assertThat(afterMany(nanosPerByte) * nanosPerByte)
                .isBetween(
                        FairRecvAllocator.HANDLING_NANOS_MAX / 8,
                        FairRecvAllocator.HANDLING_NANOS_MAX);
        assertThat(afterMany(1)).as("when the data is cheap again").isEqualTo(BYTES_MAX);
    }

    @Test
    void requestOfNormalSizeStaysInOnePiece() {
        assertThat(afterMany(1_000_000))
                .isBetween(FairRecvAllocator.LIMIT_MIN / 2, FairRecvAllocator.LIMIT_MIN);
    }
}

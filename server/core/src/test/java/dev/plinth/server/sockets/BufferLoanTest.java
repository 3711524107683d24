package dev.plinth.server.sockets;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import org.junit.jupiter.api.Test;

class BufferLoanTest {
    private final BufferLoan loan = new BufferLoan();

    private static ByteBuf begin(BufferLoan loan) {
        return requireNonNull(loan.begin(ByteBufAllocator.DEFAULT));
    }

    @Test
    void releasedBufferServesTheNextConnectionEmpty() {
        ByteBuf first = begin(loan).writeByte(1);
        assertThat(loan.begin(ByteBufAllocator.DEFAULT)).isNull();
        first.release();
        loan.end();

        BufferLoan other = new BufferLoan();
        ByteBuf second = begin(other);
        assertThat(second).isSameAs(first);
        assertThat(second.writableBytes()).isEqualTo(BufferLoan.BUFFER_BYTES);
        second.release();
        other.end();
    }

    @Test
    void bufferInUseStaysWithItsUserWhoGetsNoOtherForAWhile() {
        ByteBuf first = begin(loan).writeByte(1);
        ByteBuf kept = first.retainedSlice();
        first.release();
        loan.end();

        BufferLoan other = new BufferLoan();
        begin(other).writeByte(2).release();
        other.end();
        assertThat(kept.getByte(0)).isOne();
        assertThat(first.refCnt()).isOne();
        kept.release();

        for (int i = 0; i < BufferLoan.REFUSALS_AFTER_KEPT_BUFFER; i++) {
            assertThat(loan.begin(ByteBufAllocator.DEFAULT)).isNull();
        }
        begin(loan).release();
        loan.end();
    }
}

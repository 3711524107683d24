package dev.plinth.server.clients.listener;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.threads.EventLoopThrottle;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

final class HandshakeThrottleTest {
    private final EventLoopThrottle turns =
            new EventLoopThrottle(HandshakeThrottle.HANDSHAKES_PER_ROUND, 1, () -> 0);
    private final EmbeddedChannel channel = new EmbeddedChannel(new HandshakeThrottle(turns));
    private final ByteBuf hello = Unpooled.buffer().writeByte(22);

    @Test
    void firstHandshakeOfARoundPasses() {
        channel.pipeline().fireChannelRead(hello);
        assertThat(channel.inboundMessages()).containsExactly(hello);
        assertThat(channel.pipeline().get(HandshakeThrottle.class)).isNull();
    }

    @Test
    void secondHandshakeWaitsForTheNextRound() {
        arriveSecond();
        assertThat(channel.inboundMessages()).isEmpty();
        assertThat(channel.config().isAutoRead()).isFalse();
        channel.runPendingTasks();
        assertThat(channel.inboundMessages()).containsExactly(Unpooled.buffer().writeByte(22));
        assertThat(channel.config().isAutoRead()).isTrue();
        assertThat(channel.pipeline().get(HandshakeThrottle.class)).isNull();
    }

    @Test
    void closedConnectionGetsNoHandshake() {
        arriveSecond();
        channel.unsafe().close(channel.voidPromise());
        channel.runPendingTasks();
        assertThat(channel.inboundMessages()).isEmpty();
    }

    @Test
    void plainConnectionDoesNotWait() {
        hello.setByte(0, 'G');
        arriveSecond();
        assertThat(channel.inboundMessages()).containsExactly(hello);
    }

    private void arriveSecond() {
        assertThat(turns.admitOrQueue(channel.eventLoop(), () -> true)).isTrue();
        channel.pipeline().fireChannelRead(hello).fireChannelReadComplete();
    }
}

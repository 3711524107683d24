package dev.plinth.server.clients.listener;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.Channel;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BalancedLoopsTest {
    @Test
    void connectionGoesToTheFirstLoopWithTheFewest() {
        BalancedLoops loops = new BalancedLoops(2, Thread::new, NioIoHandler.newFactory());
        try {
            List<Channel> three = List.of(connect(loops), connect(loops), connect(loops));
            var first = loops.iterator().next();
            assertThat(three)
                    .map(channel -> channel.eventLoop().equals(first))
                    .containsExactly(true, false, true);
            three.get(0).close().syncUninterruptibly();
            three.get(2).close().syncUninterruptibly();
            assertThat(connect(loops).eventLoop().equals(first)).isTrue();
        } finally {
            loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 9", "2, 2", "3, 2"})
    void limitedFirstLoopLeavesFurtherConnectionsToTheOthers(int count, int expected) {
        BalancedLoops loops = new BalancedLoops(count, Thread::new, NioIoHandler.newFactory());
        try {
            loops.limitFirstLoop(2);
            var first = loops.iterator().next();
            assertThat(Stream.generate(() -> connect(loops)).limit(9).toList())
                    .filteredOn(channel -> channel.eventLoop().equals(first))
                    .hasSize(expected);
        } finally {
            loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        }
    }

    @Test
    void laterListenerLeavesHalfOfTheFirstLoopToAnEarlierOne() throws IOException {
        BalancedLoops loops = new BalancedLoops(2, Thread::new, NioIoHandler.newFactory());
        try {
            Channel earlier = loops.register(new NioServerSocketChannel()).channel();
            loops.limitFirstLoop(4);
            Channel later = loops.register(new NioServerSocketChannel()).channel();
            assertThat(acceptOnFirstLoop(loops, later, 10)).isEqualTo(2);
            assertThat(acceptOnFirstLoop(loops, earlier, 3)).isEqualTo(2);
        } finally {
            loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        }
    }

    /** Returns how many of the new connections the first loop has taken. */
    private static int acceptOnFirstLoop(BalancedLoops loops, Channel listener, int count)
            throws IOException {
        int taken = 0;
        for (int i = 0; i < count; i++) {
            Channel accepted = new NioSocketChannel(listener, SocketChannel.open());
            loops.register(accepted).syncUninterruptibly();
            taken += accepted.eventLoop().equals(loops.iterator().next()) ? 1 : 0;
        }
        return taken;
    }

    @Test
    void defaultNumberOfLoopsTakesConnections() {
        try (SocketLoops sockets = SocketLoops.open(0)) {
            Channel channel = new ReflectiveChannelFactory<>(sockets.socketChannel()).newChannel();
            assertThat(sockets.group().register(channel).awaitUninterruptibly().isSuccess())
                    .isTrue();
        }
    }

    private static Channel connect(BalancedLoops loops) {
        return loops.register(new NioSocketChannel()).syncUninterruptibly().channel();
    }
}

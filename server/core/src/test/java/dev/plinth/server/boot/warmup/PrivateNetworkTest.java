package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.outbound.Endpoint;
import io.netty.channel.Channel;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.Socket;
import java.net.SocketAddress;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class PrivateNetworkTest {
    private static final Endpoint MEMBER = Endpoint.of("http://127.0.0.1:1");

    @Test
    void onlyItsOwnConnectionIsServedAndThenNothingListens() throws Exception {
        BlockingQueue<Channel> served = new LinkedBlockingQueue<>();
        try (SocketLoops sockets = SocketLoops.open(1);
                Socket other = new Socket()) {
            PrivateNetwork network =
                    new PrivateNetwork(sockets, address -> connect(other, address));
            network.listen(MEMBER.port(), sockets.group()).startAccepting(served::add);
            Channel own = network.connect(MEMBER, false, sockets.peerLoop(), _ -> {}).get();
            Channel accepted = served.take();
            assertThat(accepted.remoteAddress()).isEqualTo(own.localAddress());
            assertThat(accepted).isInstanceOf(sockets.socketChannel());
            assertThat(other.getInputStream().read()).isEqualTo(-1);
            accepted.parent().closeFuture().sync();
            assertThat(served).isEmpty();
        }
    }

    @Test
    void aPortWithoutAListenerRefuses() throws Exception {
        try (SocketLoops sockets = SocketLoops.open(1)) {
            Future<Channel> refused =
                    new PrivateNetwork(sockets).connect(MEMBER, false, sockets.peerLoop(), _ -> {});
            assertThat(refused.await().cause()).isInstanceOf(ConnectException.class);
        }
    }

    private static void connect(Socket socket, SocketAddress address) {
        try {
            socket.connect(address);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

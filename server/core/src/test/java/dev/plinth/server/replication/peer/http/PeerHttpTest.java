package dev.plinth.server.replication.peer.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.testing.QuietLog;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PeerHttpTest {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(2, NioIoHandler.newFactory());
    private final PeerDialer dialer = new PeerDialer(loops, NioSocketChannel.class, 30_000, null);
    private final PeerHttp keeping = PeerHttp.keepingConnections(dialer);
    private final int port = LoopbackPorts.free();

    /** The connection of each request that has arrived. */
    private final List<Channel> arrivals = new CopyOnWriteArrayList<>();

    /** Responds with the length of the body, unless the path asks for something else. */
    private final class Member implements PeerRequests {
        @Override
        public RequestBody route(PeerExchange exchange) {
            boolean isUsed = arrivals.contains(exchange.channel());
            arrivals.add(exchange.channel());
            String path = exchange.path();
            return RequestBody.discardThen(() -> {
                if (path.equals("/drop") || (path.equals("/drop-if-used") && isUsed)) {
                    var _ = exchange.channel().close();
                } else if (path.equals("/refuse")) {
                    exchange.refuse(503, "starting");
                } else {
                    exchange.respond(
                            200, PeerExchange.TEXT, exchange.headers().get("Content-Length"));
                }
            });
        }

        @Override
        public Log log() {
            return QuietLog.create();
        }
    }

    @BeforeEach
    void listen() throws IOException {
        var _ =
                PeerListener.start(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                        loops,
                        NioServerSocketChannel.class,
                        Map.of(),
                        TIMEOUT_NANOS,
                        null,
                        new Member());
    }

    @AfterEach
    void stop() {
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    private CompletableFuture<PeerHttp.Response> post(PeerHttp http, String path, String body) {
        PeerUrl url = PeerUrl.of("http://127.0.0.1:" + port);
        return http.post(url, path, Unpooled.copiedBuffer(body, UTF_8), _ -> {}, TIMEOUT_NANOS, 99);
    }

    @Test
    void requestsShareAConnection() {
        for (int length = 1; length <= 20; length++) {
            assertThat(post(keeping, "/", "x".repeat(length)).join().text())
                    .isEqualTo(String.valueOf(length));
        }
        assertThat(Set.copyOf(arrivals)).hasSize(1);
    }

    @Test
    void requestIsRepeatedIfTheKeptConnectionEnds() {
        assertThat(post(keeping, "/", "a").join().status()).isEqualTo(200);
        assertThat(post(keeping, "/drop-if-used", "abc").join().text()).isEqualTo("3");
        assertThat(arrivals).hasSize(3);
    }

    @Test
    void requestIsRepeatedOnlyOnce() {
        assertThat(post(keeping, "/", "a").join().status()).isEqualTo(200);
        assertThatThrownBy(post(keeping, "/drop", "a")::join)
                .hasMessageEndingWith("IOException: connection closed before the response");
        assertThat(arrivals).hasSize(3);
    }

    @Test
    void connectionIsNotKeptAfterARefusal() {
        assertThat(post(keeping, "/refuse", "a").join().status()).isEqualTo(503);
        assertThat(post(keeping, "/", "a").join().status()).isEqualTo(200);
        assertThat(Set.copyOf(arrivals)).hasSize(2);
    }

    /** A proposal that arrives twice is applied twice. */
    @Test
    void otherRequestsNeverArriveTwice() {
        PeerHttp plain = new PeerHttp(dialer);
        assertThat(post(plain, "/", "a").join().status()).isEqualTo(200);
        assertThatThrownBy(post(plain, "/drop", "a")::join).hasCauseInstanceOf(IOException.class);
        assertThat(arrivals).hasSize(2).doesNotHaveDuplicates();
    }
}

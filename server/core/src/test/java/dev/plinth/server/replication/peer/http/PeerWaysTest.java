package dev.plinth.server.replication.peer.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ConnectProxy;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests which way a member takes to another one. */
@Timeout(60)
class PeerWaysTest {
    private static final InetAddress LISTENING = InetAddress.ofLiteral("127.0.0.1");

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final ServerSocket member = new ServerSocket(0, 0, LISTENING);
    private final List<String> warnings = new CopyOnWriteArrayList<>();

    PeerWaysTest() throws IOException {}

    @AfterEach
    void stop() throws IOException {
        member.close();
        var _ = loops.shutdownGracefully(0, 0, TimeUnit.SECONDS).syncUninterruptibly();
    }

    /** The first address of a member refuses connections. */
    private static InetAddress[] find(String host) throws UnknownHostException {
        return switch (host) {
            case "127.0.0.1" -> new InetAddress[] {LISTENING};
            case "member.test" -> new InetAddress[] {InetAddress.ofLiteral("127.0.0.9"), LISTENING};
            default -> throw new UnknownHostException(host);
        };
    }

    private PeerDialer dialer(Map<String, String> variables) {
        Connector connector =
                new Connector(
                        new RouteResolver(variables, PeerWaysTest::find),
                        Sockets.forNio(30_000),
                        warnings::add);
        return new PeerDialer(loops, connector, null, PeerTimeouts.DEFAULT);
    }

    private Future<Channel> dial(PeerDialer dialer, String host) {
        PeerUrl url = PeerUrl.of("http://" + host + ":" + member.getLocalPort());
        return dialer.connect(url, loops.next(), new ChannelInboundHandlerAdapter())
                .awaitUninterruptibly();
    }

    @Test
    void everyAddressOfAHostIsTried() {
        assertThat(dial(dialer(Map.of()), "member.test").cause()).isNull();
    }

    @Test
    void onlyTheProxyHasToKnowTheName() throws IOException {
        try (ConnectProxy proxy = new ConnectProxy("")) {
            assertThat(dial(dialer(Map.of("HTTP_PROXY", proxy.address())), "hidden_1.test").cause())
                    .isNull();
            assertThat(proxy.asked()).containsExactly("hidden_1.test:" + member.getLocalPort());
            assertThat(warnings).isEmpty();
        }
    }

    @Test
    void aProxyThatRefusesIsBypassedWithOneWarning() throws IOException {
        try (ConnectProxy proxy = new ConnectProxy("me:secret")) {
            PeerDialer dialer = dialer(Map.of("HTTP_PROXY", "me:wrong@" + proxy.address()));
            assertThat(dial(dialer, "member.test").cause()).isNull();
            assertThat(dial(dialer, "member.test").cause()).isNull();
            assertThat(proxy.asked()).hasSize(1);
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains("407", "NO_PROXY")
                    .doesNotContain("wrong");
        }
    }

    /** The steward's requests end before the time limit for one way does. */
    @Test
    void aSilentProxyIsBypassedAlthoughTheCallerGivesUp() throws IOException {
        try (ServerSocket proxy = new ServerSocket(0, 0, LISTENING)) {
            PeerDialer dialer = dialer(Map.of("HTTP_PROXY", "127.0.0.1:" + proxy.getLocalPort()));
            PeerUrl url = PeerUrl.of("http://member.test:" + member.getLocalPort());
            ChannelHandler greeting =
                    new ChannelInboundHandlerAdapter() {
                        @Override
                        public void channelActive(ChannelHandlerContext ctx) {
                            var _ = ctx.writeAndFlush(Unpooled.wrappedBuffer(new byte[1]));
                        }
                    };
            Future<Channel> first = dialer.connect(url, loops.next(), greeting);
            try (Socket _ = proxy.accept()) {
                assertThat(first.cancel(false)).isTrue();
            }
            member.setSoTimeout(20_000);
            try (Socket unwanted = member.accept()) {
                assertThat(unwanted.getInputStream().read()).isEqualTo(-1);
            }
            assertThat(dial(dialer, "member.test").cause()).isNull();
            assertThat(warnings).singleElement().asString().contains("through the proxy");
        }
    }

    /** A refused connection would say that the member's process has ended. */
    @Test
    void aProxyThatIsDownIsNotTakenForTheMember() {
        PeerDialer dialer = dialer(Map.of("HTTP_PROXY", "127.0.0.1:" + LoopbackPorts.free()));
        assertThat(dial(dialer, "hidden.test").cause())
                .isNotInstanceOf(ConnectException.class)
                .hasMessageContaining("through the proxy");
    }
}

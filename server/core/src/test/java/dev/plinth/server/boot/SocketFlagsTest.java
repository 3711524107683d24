package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.http2.RequestHandler;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.QuietLog;
import io.netty.channel.ChannelPipeline;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests flags for sockets. */
class SocketFlagsTest {
    private static final InetSocketAddress ANY_PORT =
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    /** Closes the connection at once, which leaves it in TIME_WAIT on the port. */
    private static final NonGrpcHandlers CLOSES_AT_ONCE =
            new NonGrpcHandlers() {
                @Override
                public void serve(ChannelPipeline pipeline) {
                    var _ = pipeline.close();
                }

                @Override
                public void serveHttp2(ChannelPipeline pipeline) {
                    var _ = pipeline.close();
                }

                @Override
                public RequestHandler http2RequestHandler() {
                    throw new AssertionError("no gRPC here");
                }
            };

    private static List<ListenUrl> urls(HttpListener listener) {
        int port = ((InetSocketAddress) listener.address()).getPort();
        return ListenUrl.parseList("http://127.0.0.1:" + port);
    }

    @Test
    void socketReusePortLetsTwoMembersShareAPort() throws Exception {
        try (SocketLoops sharing = SocketLoops.open(1, true);
                SocketLoops other = SocketLoops.open(1, true);
                SocketLoops alone = SocketLoops.open(1);
                HttpListener first = HttpListener.start(ANY_PORT, sharing, null, CLOSES_AT_ONCE)) {
            ListenAddresses.checkBindable(urls(first), true);
            HttpListener.start(first.address(), other, null, CLOSES_AT_ONCE).close();
            assertThatThrownBy(() -> ListenAddresses.checkBindable(urls(first), false))
                    .isInstanceOf(StartException.class)
                    .hasMessageContaining("address already in use");
            assertThatThrownBy(
                            () -> HttpListener.start(first.address(), alone, null, CLOSES_AT_ONCE))
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void twoListenersOnOneAddressAreRefused() throws Exception {
        int port = LoopbackPorts.free();
        List<ListenUrl> urls =
                ListenUrl.parseList(
                        "http://127.0.0.1:%d,http://localhost:%d".formatted(port, port));
        assertThatThrownBy(() -> ListenAddresses.checkBindable(urls, false))
                .isInstanceOf(StartException.class)
                .hasMessage("listen tcp localhost:" + port + ": bind: address already in use");
    }

    @Test
    void wildcardOverlapsEveryHostOnItsPort() throws Exception {
        for (String wildcard : List.of("", "0.0.0.0", "[::]")) {
            for (String host : List.of("127.0.0.1", "localhost", "[::1]", "0.0.0.0", "[::]")) {
                List<ListenUrl> urls =
                        ListenUrl.parseList("http://%s:7,http://%s:7".formatted(wildcard, host));
                for (List<ListenUrl> ordered : List.of(urls, urls.reversed())) {
                    assertThatThrownBy(() -> ListenAddresses.requireDistinct(ordered))
                            .hasMessageEndingWith("address already in use");
                }
            }
        }
        ListenAddresses.requireDistinct(
                ListenUrl.parseList(
                        "http://127.0.0.1:7,http://127.0.0.2:7,http://[::1]:7,http://0.0.0.0:8,"
                                + "http://0.0.0.0:0,http://127.0.0.1:0"));
    }

    /** etcd's listeners always have this option, with or without the flag, because Go sets it. */
    @Test
    void socketReuseAddressAllowsAPortInTimeWait() throws Exception {
        try (SocketLoops sockets = SocketLoops.open(1)) {
            HttpListener first = HttpListener.start(ANY_PORT, sockets, null, CLOSES_AT_ONCE);
            try (Socket client = new Socket()) {
                client.connect(first.address());
                assertThat(client.getInputStream().read()).isEqualTo(-1);
            }
            first.close();
            ListenAddresses.checkBindable(urls(first), false);
            HttpListener.start(first.address(), sockets, null, CLOSES_AT_ONCE).close();
        }
    }

    @Test
    void setMemberLocalAddrUsesTheFirstAdvertisedLocalAddress() {
        CapturedLog log = new CapturedLog();
        assertThat(
                        PeerPort.ownAddress(
                                ListenUrl.parseList(
                                        "http://127.0.0.1:1,http://0.0.0.0:1,http://a.example:1,http://10.9.8.7:1"),
                                log.log()))
                .isEqualTo(InetAddress.ofLiteral("10.9.8.7"));
        assertThat(log.text()).contains("10.9.8.7");
        assertThat(
                        PeerPort.ownAddress(
                                ListenUrl.parseList("http://127.0.0.1:1"), QuietLog.create()))
                .isNull();
    }
}

package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.QuietLog;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Asks a member that answers every question with JSON of the wrong types. */
class RemoteClusterTest {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

    private static final class Confused implements PeerRequests {
        @Override
        public RequestBody route(PeerExchange exchange) {
            return RequestBody.discardThen(() ->
                    exchange.respond(
                            200,
                            PeerExchange.JSON,
                            "{\"etcdserver\":null,\"etcdcluster\":null,\"hash\":null}"));
        }

        @Override
        public Log log() {
            return QuietLog.create();
        }
    }

    @AfterEach
    void stop() {
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    @Test
    void valuesOfOtherTypesCountAsNoAnswer() throws Exception {
        int port = LoopbackPorts.free();
        List<String> urls = List.of("http://127.0.0.1:" + port);
        PeerDialer dialer = new PeerDialer(loops, NioSocketChannel.class, 1000, null);
        RemoteCluster remote = new RemoteCluster(new PeerHttp(dialer));
        try (PeerListener _ =
                PeerListener.start(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                        loops,
                        NioServerSocketChannel.class,
                        Map.of(),
                        PeerTimeouts.NANOS_MIN,
                        null,
                        new Confused())) {
            assertThat(remote.versions(urls, TIMEOUT_NANOS)).isNull();
            assertThat(
                            remote.hash(
                                    new ClusterMember(1, "m", urls, List.of(), false),
                                    2,
                                    3,
                                    TIMEOUT_NANOS))
                    .isNull();
        }
    }
}

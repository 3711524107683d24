package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.TestClock;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.Ticker;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sends a request to a leader that does not answer. The test controls the event loop's clock. */
final class LeaseForwarderTest {
    private static final int REQUEST_MILLIS = 7000;
    private static final int CONNECT_MILLIS = 60_000;
    private static final int ACCEPT_MILLIS = 10_000;

    private final MockTicker clock = Ticker.newMockTicker();
    private final ManualIoEventLoop loop =
            new ManualIoEventLoop(null, Thread.currentThread(), NioIoHandler.newFactory(), clock);

    @AfterEach
    void stop() {
        // The request gives up, and closes its connections.
        pass(REQUEST_MILLIS);
        var _ = loop.shutdownGracefully(0, 0, TimeUnit.MILLISECONDS);
        while (!loop.isTerminated()) {
            pass(1);
        }
    }

    private void pass(long millis) {
        clock.advanceMillis(millis);
        while (loop.runNow() > 0) {
            // There may be more to do.
        }
    }

    private static ServerSocket listen() throws IOException {
        ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        socket.setSoTimeout(ACCEPT_MILLIS);
        return socket;
    }

    private static String url(ServerSocket socket) {
        return "http://127.0.0.1:" + socket.getLocalPort();
    }

    private LeaseForwarder leasesAt(ServerSocket... sockets) {
        FakeMember member = new FakeMember();
        member.leader = 2;
        List<String> urls = Stream.of(sockets).map(LeaseForwarderTest::url).toList();
        member.members = List.of(new ClusterMember(2, "leader", urls, List.of(), false));
        PeerDialer dialer = new PeerDialer(loop, NioSocketChannel.class, CONNECT_MILLIS, null);
        return new LeaseForwarder(
                member,
                new NoLeases(),
                dialer,
                Runnable::run,
                TimeUnit.MILLISECONDS.toNanos(REQUEST_MILLIS),
                TestClock.ofNanos(clock::nanoTime));
    }

    private CompletableFuture<Long> renew(LeaseForwarder leases) {
        CompletableFuture<Long> renewal = leases.renew(7).toCompletableFuture();
        pass(0);
        return renewal;
    }

    private void awaitRequest(Socket connection) throws IOException {
        InputStream requests = connection.getInputStream();
        while (requests.available() == 0 && !Thread.interrupted()) {
            pass(0);
        }
        requests.skipNBytes(requests.available());
    }

    private void assertResponseCompletes(Socket connection, CompletableFuture<Long> renewal)
            throws IOException {
        byte[] body = LeaseKeepAliveResponse.newBuilder().setTTL(9).build().toByteArray();
        String head = "HTTP/1.1 200 OK\r\nContent-Length: " + body.length + "\r\n\r\n";
        connection.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
        connection.getOutputStream().write(body);
        while (!renewal.isDone() && !Thread.interrupted()) {
            pass(0);
        }
        assertThat(renewal).isCompletedWithValue(9L);
    }

    /** The network of the first URL may be broken. */
    @Test
    void nextUrlIsTriedAfterTwoSecondsWithoutAnAnswer() throws IOException {
        try (ServerSocket first = listen();
                ServerSocket second = listen()) {
            var _ = leasesAt(first, second).renew(7);
            pass(2000);
            pass(50); // The pause between two attempts.
            try (Socket connection = second.accept()) {
                assertThat(connection.isConnected()).isTrue();
            }
        }
    }

    @Test
    @Timeout(30)
    void leaderWithOneUrlMayTakeLongerThanTwoSeconds() throws IOException {
        try (ServerSocket leader = listen()) {
            CompletableFuture<Long> renewal = renew(leasesAt(leader));
            try (Socket connection = leader.accept()) {
                awaitRequest(connection);
                pass(3000);
                assertResponseCompletes(connection, renewal);
            }
        }
    }

    /** A firewall may have forgotten the kept connection, or the leader may just be far away. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Timeout(30)
    void silentKeptConnectionGetsASecondOneAndEitherMayRespond(boolean isKeptLost)
            throws IOException {
        try (ServerSocket leader = listen()) {
            LeaseForwarder leases = leasesAt(leader);
            CompletableFuture<Long> first = renew(leases);
            try (Socket kept = leader.accept()) {
                awaitRequest(kept);
                assertResponseCompletes(kept, first);

                CompletableFuture<Long> second = renew(leases);
                awaitRequest(kept);
                pass(2000);
                try (Socket fresh = leader.accept()) {
                    awaitRequest(fresh);
                    assertResponseCompletes(isKeptLost ? fresh : kept, second);
                }
            }
        }
    }
}

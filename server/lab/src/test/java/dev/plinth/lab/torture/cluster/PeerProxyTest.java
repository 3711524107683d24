package dev.plinth.lab.torture.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.LoopbackPorts;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs a proxy between a peer that sends its id and a member that listens. */
@Timeout(30)
class PeerProxyTest {
    private static final String HEAD = "GET /raft HTTP/1.1\r\nX-Server-From: a1\r\n\r\n";

    private final PeerLinks network = new PeerLinks();
    private final ServerSocket member = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
    private final int port = LoopbackPorts.free();
    private final PeerProxy proxy = new PeerProxy(network, "m2", port, member.getLocalPort(), null);

    PeerProxyTest() throws IOException {
        network.registerName("a1", "m1");
    }

    @AfterEach
    void close() throws IOException {
        proxy.close();
        member.close();
    }

    private Socket peer() throws IOException {
        Socket peer = new Socket(InetAddress.getLoopbackAddress(), port);
        send(peer, HEAD);
        return peer;
    }

    private static void send(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    }

    private static String read(InputStream in, int length) throws IOException {
        return new String(in.readNBytes(length), StandardCharsets.US_ASCII);
    }

    @Test
    void forwardsBytesBothWays() throws IOException {
        assertForwards();
    }

    private void assertForwards() throws IOException {
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            send(taken, "answer");
            assertThat(read(peer.getInputStream(), 6)).isEqualTo("answer");
        }
    }

    @Test
    void aClosedPortResetsConnectionsAndRefusesNewOnes() throws IOException, InterruptedException {
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            proxy.refuseAll();
            assertIsReset(peer);
            assertIsReset(taken);
        }
        assertThatThrownBy(this::peer).isInstanceOf(ConnectException.class);
        proxy.listen();
        assertForwards();
    }

    @Test
    void onlyTheRefusedPeerIsReset() throws IOException {
        proxy.refuse("m3");
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            proxy.refuse("m1");
            assertIsReset(peer);
        }
        try (Socket later = peer()) {
            assertIsReset(later);
        }
        proxy.admit("m1");
        assertForwards();
    }

    private static void assertIsReset(Socket socket) {
        assertThatThrownBy(() -> socket.getInputStream().read())
                .isInstanceOf(SocketException.class);
    }

    @Test
    void dataSentOverACutLinkArrivesWhenTheLinkHeals() throws IOException {
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            network.cut("m1", "m2");
            send(peer, "late");
            // The link in the other direction is open.
            send(taken, "answer");
            assertThat(read(peer.getInputStream(), 6)).isEqualTo("answer");
            taken.setSoTimeout(100);
            assertThatThrownBy(() -> taken.getInputStream().read())
                    .isInstanceOf(SocketTimeoutException.class);
            network.heal("m1", "m2");
            taken.setSoTimeout(0);
            assertThat(read(taken.getInputStream(), 4)).isEqualTo("late");
        }
    }

    @Test
    void bytesAndTheEndKeepTheirOrderWhenTheDelayShrinks() throws IOException {
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            network.delay("m1", "m2", 50_000_000);
            send(peer, "first");
            send(taken, "back");
            assertThat(read(peer.getInputStream(), 4)).isEqualTo("back");
            network.delay("m1", "m2", 0);
            send(peer, " second");
            peer.shutdownOutput();
            assertThat(read(taken.getInputStream(), 100)).isEqualTo("first second");
        }
    }

    @Test
    void aLimitedLinkDeliversAllBytesInOrder() throws IOException {
        network.addSlowdown(Set.of("m1"), new Slowdown(Duration.ZERO, 1 << 20));
        String text = "0123456789".repeat(2_000);
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            send(peer, text);
            assertThat(read(taken.getInputStream(), HEAD.length() + text.length()))
                    .isEqualTo(HEAD + text);
        }
    }

    @Test
    void aLimitedLinkHoldsBytesBack() throws IOException {
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            network.addSlowdown(Set.of("m1"), new Slowdown(Duration.ZERO, 1));
            send(peer, "slow".repeat(100));
            taken.setSoTimeout(100);
            assertThatThrownBy(() -> taken.getInputStream().read())
                    .isInstanceOf(SocketTimeoutException.class);
        }
    }

    @Test
    void eachDirectionHasItsOwnDelay() throws IOException {
        network.delay("m2", "m1", Long.MAX_VALUE / 4);
        try (Socket peer = peer();
                Socket taken = member.accept()) {
            assertThat(read(taken.getInputStream(), HEAD.length())).isEqualTo(HEAD);
            send(taken, "late");
            send(peer, "fast");
            assertThat(read(taken.getInputStream(), 4)).isEqualTo("fast");
            peer.setSoTimeout(100);
            assertThatThrownBy(() -> peer.getInputStream().read())
                    .isInstanceOf(SocketTimeoutException.class);
        }
    }
}

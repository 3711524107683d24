package dev.plinth.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.clients.budget.MemoryBudget;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class TcpForwarderTest {
    private static final Duration NEVER = Duration.ofDays(1);

    private final ProxyRun run = new ProxyRun();
    private final ServerSocket first = listener(0);
    private final ServerSocket second = listener(0);
    private final ServerSocket front = listener(0);
    private final MemoryBudget memory = MemoryBudget.ofProcess();
    private final TcpForwarder forwarder =
            new TcpForwarder(
                    front.getChannel(),
                    new RemoteChoice(List.of(remote(first, 1), remote(second, 2)), new Random(7)),
                    NEVER,
                    Duration.ofMillis(300),
                    memory,
                    run.log());
    private final Thread serving = Thread.ofVirtual().unstarted(this::serve);

    private static ServerSocket listener(int port) {
        try {
            ServerSocket socket = ServerSocketChannel.open().socket();
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            return socket;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static RemoteServer remote(ServerSocket server, int priority) {
        return new RemoteServer(
                new NameService.Target("127.0.0.1", server.getLocalPort(), priority, 0));
    }

    private void serve() {
        try {
            forwarder.serve();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @BeforeEach
    void start() {
        serving.start();
    }

    @AfterEach
    void stop() throws Exception {
        forwarder.close();
        first.close();
        second.close();
        serving.join();
    }

    private Socket dial() throws IOException {
        return new Socket(front.getInetAddress(), front.getLocalPort());
    }

    private static void assertConnected(Socket client, Socket server) throws IOException {
        client.getOutputStream().write("ping".getBytes(US_ASCII));
        assertThat(server.getInputStream().readNBytes(4)).asString(US_ASCII).isEqualTo("ping");
        server.getOutputStream().write("pong".getBytes(US_ASCII));
        assertThat(client.getInputStream().readNBytes(4)).asString(US_ASCII).isEqualTo("pong");
    }

    @Test
    void forwardsBothDirectionsUntilOneSideCloses() throws IOException {
        try (Socket client = dial();
                Socket server = first.accept()) {
            assertConnected(client, server);
            server.shutdownOutput();
            assertThat(client.getInputStream().read()).isEqualTo(-1);
        }
        try (Socket client = dial();
                Socket server = first.accept()) {
            client.shutdownOutput();
            assertThat(server.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void silentClientGivesWayAndItsServerIsDisconnectedToo() throws IOException {
        memory.connections().limitCount(4);
        try (Socket working = dial();
                Socket server = first.accept()) {
            assertConnected(working, server);
            try (Socket oldest = dial();
                    Socket serverOfOldest = first.accept();
                    Socket _ = dial();
                    Socket _ = first.accept();
                    Socket newest = dial();
                    Socket serverOfNewest = first.accept()) {
                assertThat(oldest.getInputStream().read()).isEqualTo(-1);
                assertThat(serverOfOldest.getInputStream().read()).isEqualTo(-1);
                assertConnected(newest, serverOfNewest);
                assertConnected(working, server);
            }
        }
    }

    @Test
    void idleClientIsProbedWithinAMinute() throws IOException {
        try (Socket client = dial();
                Socket server = first.accept()) {
            assertConnected(client, server);
            assertThat(ticksUntilProbe(client)).isBetween(1L, 6_000L);
        }
    }

    /** The kernel's timer at the gateway's end of the connection, in hundredths of a second. */
    private static long ticksUntilProbe(Socket client) throws IOException {
        String local = ":%04X".formatted(client.getPort());
        String remote = ":%04X".formatted(client.getLocalPort());
        while (true) {
            for (String table : List.of("/proc/net/tcp", "/proc/net/tcp6")) {
                Path file = Path.of(table);
                for (String line :
                        Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
                    String[] fields = line.strip().split(" +", -1);
                    // The table shows another timer until the last bytes are acknowledged.
                    if (fields[1].endsWith(local)
                            && fields[2].endsWith(remote)
                            && fields[5].startsWith("02:")) {
                        return Long.parseLong(fields[5].substring(3), 16);
                    }
                }
            }
            assertThat(Thread.interrupted()).as("no keep-alive timer runs").isFalse();
        }
    }

    @Test
    void failedServerIsSkippedUntilItAnswersAgain() throws IOException {
        int port = first.getLocalPort();
        first.close();
        try (Socket client = dial();
                Socket server = second.accept()) {
            assertConnected(client, server);
        }
        assertThat(run.logged()).contains("deactivated endpoint", "127.0.0.1:" + port);
        forwarder.retryFailed();
        assertThat(run.logged()).contains("failed to activate endpoint");
        try (ServerSocket again = listener(port)) {
            try (Socket client = dial();
                    Socket server = second.accept()) {
                assertConnected(client, server);
            }
            forwarder.retryFailed();
            again.accept().close();
            assertThat(run.logged()).contains("\"activated\"");
            try (Socket client = dial();
                    Socket server = again.accept()) {
                assertConnected(client, server);
            }
        }
    }

    /** A listener whose backlog is full drops further attempts, like a host behind a firewall. */
    @Test
    void silentServerIsSkipped() throws IOException {
        int port = first.getLocalPort();
        first.close();
        try (ServerSocket full = new ServerSocket(port, 1, front.getInetAddress());
                Socket _ = new Socket(full.getInetAddress(), port);
                Socket _ = new Socket(full.getInetAddress(), port);
                Socket client = dial()) {
            second.setSoTimeout(20_000);
            try (Socket server = second.accept()) {
                assertConnected(client, server);
            }
        }
        assertThat(run.logged()).contains("deactivated endpoint", "timed out");
    }

    @Test
    void connectionIsClosedIfNoServerAnswers() throws IOException {
        first.close();
        second.close();
        try (Socket client = dial()) {
            assertThat(client.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void slowServerHoldsUpItsClientAndGetsEverythingAfterTheClientHasLeft() throws IOException {
        int sentMax = 64 << 20;
        long sent = 0;
        Socket accepted;
        try (SocketChannel client = SocketChannel.open(front.getLocalSocketAddress());
                Selector room = Selector.open()) {
            accepted = first.accept();
            client.configureBlocking(false).register(room, SelectionKey.OP_WRITE);
            ByteBuffer bytes = ByteBuffer.allocateDirect(1 << 16);
            while (sent < sentMax && room.select(_ -> {}, 200) > 0) {
                sent += client.write(bytes.clear());
            }
        }
        try (Socket server = accepted) {
            assertThat(sent).isLessThan(sentMax);
            assertThat(server.getInputStream().transferTo(OutputStream.nullOutputStream()))
                    .isEqualTo(sent);
        }
    }
}

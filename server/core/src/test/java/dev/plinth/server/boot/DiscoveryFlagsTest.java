package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.AwaitedLines;
import io.grpc.Context;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how long a member waits for a discovery service that does not respond. */
@Timeout(300)
@Tag("slow")
class DiscoveryFlagsTest {
    private static final int PING = 6;

    @TempDir private Path dir;

    /** A member that uses discovery until it is stopped. */
    private final class Founder implements AutoCloseable {
        final AwaitedLines log = new AwaitedLines();
        final CompletableFuture<StartException> end = new CompletableFuture<>();
        private final Thread thread;

        Founder(int service, String... flags) {
            String peer = "http://127.0.0.1:" + LoopbackPorts.free();
            String client = "http://127.0.0.1:" + LoopbackPorts.free();
            List<String> all =
                    new ArrayList<>(
                            List.of(
                                    "--data-dir=" + dir.resolve("founder" + service),
                                    "--listen-peer-urls=" + peer,
                                    "--initial-advertise-peer-urls=" + peer,
                                    "--listen-client-urls=" + client,
                                    "--advertise-client-urls=" + client,
                                    "--discovery-endpoints=http://127.0.0.1:" + service,
                                    "--discovery-token=t"));
            all.addAll(List.of(flags));
            LogSink sink =
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log)));
            thread =
                    Thread.ofPlatform()
                            .start(() -> {
                                try {
                                    EmbeddedMember.start(all, sink, () -> {}).close();
                                } catch (StartException e) {
                                    end.complete(e);
                                }
                            });
        }

        @Override
        public void close() {
            thread.interrupt();
            awaitEnd(thread);
        }
    }

    /** Accepts one connection, sends the HTTP/2 preface and then nothing more. */
    private static final class Silent implements AutoCloseable {
        final CompletableFuture<Boolean> pinged = new CompletableFuture<>();
        final CompletableFuture<Boolean> ended = new CompletableFuture<>();
        private final ServerSocket listener =
                new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        private final Thread thread = Thread.ofPlatform().start(this::listen);

        Silent() throws IOException {}

        int port() {
            return listener.getLocalPort();
        }

        private void listen() {
            try (Socket socket = listener.accept()) {
                socket.getOutputStream().write(new byte[] {0, 0, 0, 4, 0, 0, 0, 0, 0});
                DataInputStream in = new DataInputStream(socket.getInputStream());
                in.skipNBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(UTF_8).length);
                while (true) {
                    int head = in.readInt();
                    in.skipNBytes(5L + (head >>> 8));
                    if ((head & 0xff) == PING) {
                        pinged.complete(true);
                    }
                }
            } catch (EOFException | SocketException _) {
                ended.complete(true);
            } catch (IOException e) {
                ended.completeExceptionally(e);
            }
        }

        @Override
        public void close() throws IOException {
            listener.close();
            awaitEnd(thread);
        }
    }

    private static void awaitEnd(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Test
    void discoveryKeepaliveFlagsDetectALostService() throws Exception {
        String patient = "--discovery-request-timeout=1h";
        try (Silent unasked = new Silent();
                Silent asked = new Silent();
                Silent lost = new Silent();
                Founder _ = new Founder(unasked.port(), patient, "--discovery-keepalive-time=1h");
                Founder _ =
                        new Founder(
                                asked.port(),
                                patient,
                                "--discovery-keepalive-time=10s",
                                "--discovery-keepalive-timeout=1h");
                Founder _ =
                        new Founder(
                                lost.port(),
                                patient,
                                "--discovery-keepalive-time=10s",
                                "--discovery-keepalive-timeout=1s")) {
            assertThat(lost.ended.get()).isTrue();
            assertThat(lost.pinged).isDone();
            assertThat(asked.pinged.get()).isTrue();
            assertThat(asked.ended).isNotDone();
            assertThat(unasked.pinged).isNotDone();
        }
    }

    /** The service's accept queue is full, so the connection is never established. */
    @Test
    void discoveryDialTimeoutLimitsTheConnectionAttempt() throws Exception {
        try (ServerSocket full = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InetSocketAddress address =
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), full.getLocalPort());
            List<SocketChannel> queue = new ArrayList<>();
            try {
                boolean isTaken = true;
                while (isTaken) {
                    SocketChannel next = SocketChannel.open();
                    queue.add(next);
                    next.configureBlocking(false);
                    isTaken = next.connect(address) || next.finishConnect();
                }
                // With the default dial timeout, the connection attempt would fail before the
                // request.
                try (Founder founder =
                        new Founder(
                                full.getLocalPort(),
                                "--discovery-dial-timeout=1h",
                                "--discovery-request-timeout=5s")) {
                    founder.log.await("retry connecting to discovery service");
                    assertThat(founder.log.has("DEADLINE_EXCEEDED")).isTrue();
                }
            } finally {
                for (SocketChannel each : queue) {
                    each.close();
                }
            }
        }
    }

    @Test
    void discoveryRequestTimeoutAppliesToEachRequest() throws Exception {
        CompletableFuture<Long> minutes = new CompletableFuture<>();
        KVGrpc.KVImplBase empty =
                new KVGrpc.KVImplBase() {
                    @Override
                    public void range(
                            RangeRequest request, StreamObserver<RangeResponse> response) {
                        minutes.complete(
                                Objects.requireNonNull(Context.current().getDeadline())
                                        .timeRemaining(TimeUnit.MINUTES));
                        response.onNext(RangeResponse.getDefaultInstance());
                        response.onCompleted();
                    }
                };
        Server service =
                NettyServerBuilder.forAddress(
                                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                        .addService(empty)
                        .build()
                        .start();
        try (Founder founder = new Founder(service.getPort(), "--discovery-request-timeout=10h")) {
            assertThat(founder.end.get()).hasMessageContaining("size key not found");
            assertThat(minutes.get()).isBetween(9 * 60L, 10 * 60L);
        } finally {
            service.shutdownNow().awaitTermination();
        }
    }
}

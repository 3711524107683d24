package dev.plinth.server.process.hostile;

import static dev.plinth.server.process.hostile.SmallServer.patient;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.process.hostile.SmallServer.Kind;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Floods a server that has 256 MiB with connections and streams that do nothing. Needs the right to
 * create control groups.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class IdleClientsIT {
    private static final int CONNECTIONS = Integer.getInteger("plinth.connections", 3000);

    /** Half of the room for open calls, at 10 KiB each. */
    private static final int KEPT_MAX = 1400;

    private static final ByteString KEY = ByteString.copyFromUtf8("watched");
    private static final byte[] SILENCE = {};
    private static final byte[] PART_OF_CLIENT_HELLO = {22, 3, 1, 2, 0, 1, 0, 1, -4, 3, 3};
    private static final byte[] PREFACE =
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(ISO_8859_1);
    private static final byte[] VERSION =
            "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(ISO_8859_1);
    private static final byte[] ANONYMOUS_READ =
            "POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n{\"key\":\"YQ==\"}"
                    .getBytes(ISO_8859_1);

    @TempDir private Path folder;

    @ParameterizedTest
    @EnumSource
    void idleConnectionsGiveWayToClientsThatWork(Kind kind) throws Exception {
        try (SmallServer server = new SmallServer(kind, folder)) {
            server.setUp();
            for (byte[] bytes : List.of(SILENCE, PREFACE, ANONYMOUS_READ)) {
                flood(server, server.port(), bytes);
            }
        }
    }

    @Test
    void portsForMetricsPeersAndTlsHaveTheSameLimit() throws Exception {
        int metrics = LoopbackPorts.free();
        int tls = LoopbackPorts.free();
        int peers = LoopbackPorts.free();
        try (SmallServer server =
                new SmallServer(
                        Kind.MAIN_STORE,
                        folder,
                        "--listen-metrics-urls=http://127.0.0.1:" + metrics,
                        "--listen-client-http-urls=https://127.0.0.1:" + tls,
                        "--auto-tls",
                        "--listen-peer-urls=http://127.0.0.1:" + peers,
                        "--raft-read-timeout=1h")) {
            server.setUp();
            flood(server, metrics, VERSION);
            assertThat(Http.get("127.0.0.1:" + metrics, "/health")).contains("true");
            flood(server, peers, SILENCE);
            flood(server, tls, PART_OF_CLIENT_HELLO);
            // The time limit for handshakes would have closed them too.
            server.awaitLine("\"local-addr\":\"/127.0.0.1:" + tls);
        }
    }

    @Test
    void connectionsThatEachHoldMuchShareOneLimit() throws Exception {
        int tls = LoopbackPorts.free();
        int peers = LoopbackPorts.free();
        try (SmallServer server =
                new SmallServer(
                        Kind.MAIN_STORE,
                        folder,
                        "--listen-metrics-urls=https://127.0.0.1:" + tls,
                        "--auto-tls",
                        "--listen-peer-urls=https://127.0.0.1:" + peers,
                        "--peer-auto-tls")) {
            server.setUp();
            flood(server, server.port(), requestsBehindAWatch(server.token()));
            server.awaitLine("unread data take too much memory");
            flood(server, tls, mostOfALongClientHello());
            flood(server, peers, mostOfALongClientHello());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"MAIN_STORE", "KEYSPACE"})
    void watchesThatAreNotReadShareOneLimit(Kind kind) throws Exception {
        List<SocketChannel> unread = new ArrayList<>();
        try (SmallServer server = new SmallServer(kind, folder)) {
            server.setUp();
            var reading = watch(server);
            var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port());
            // Each of these watchers gets its own copy of the value, from the history.
            ByteString value = ByteString.copyFrom(new byte[1_000_000]);
            for (int i = 0; i < 8; i++) {
                var _ =
                        server.keys()
                                .put(PutRequest.newBuilder().setKey(KEY).setValue(value).build());
                assertThat(reading.read().getEventsCount()).isOne();
            }
            byte[] request = jsonWatch(server.token(), "d2F0Y2hlZA==").getBytes(ISO_8859_1);
            for (int i = 0; i < 300; i++) {
                SocketChannel socket = SocketChannel.open();
                unread.add(socket);
                socket.setOption(StandardSocketOptions.SO_RCVBUF, 2048).connect(address);
                socket.write(ByteBuffer.wrap(request));
            }
            try {
                putAndRead(server, reading);
            } catch (StatusRuntimeException | StatusException e) {
                if (kind != Kind.KEYSPACE) {
                    throw new AssertionError(server.describeLog(), e);
                }
                // A keyspace that stays over its budget for seconds loses all its connections. So
                // on a slow machine, this client has to connect again.
                server.awaitLine("the keyspace holds memory that other stores need");
                assertThat(server.put()).isTrue();
                putAndRead(server, watch(server));
            }
            server.checkLoginAndHealth();
            server.checkOutputs();
        } finally {
            for (SocketChannel socket : unread) {
                socket.close();
            }
        }
    }

    private static void putAndRead(
            SmallServer server, BlockingClientCall<WatchRequest, WatchResponse> watch)
            throws InterruptedException, StatusException {
        for (int i = 0; i < 300; i++) {
            var _ = server.keys().put(PutRequest.newBuilder().setKey(KEY).build());
            assertThat(watch.read().getEventsCount()).isOne();
        }
    }

    private static String jsonWatch(String token, String key) {
        String body = "{\"create_request\":{\"key\":\"%s\",\"start_revision\":1}}".formatted(key);
        return "POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nAuthorization: %s\r\n"
                        .formatted(token)
                + "Content-Length: %d\r\n\r\n%s".formatted(body.length(), body);
    }

    /** A watch never ends, so the requests after it stay in the server's queue. */
    private static byte[] requestsBehindAWatch(String token) {
        String watch = jsonWatch(token, "YQ==");
        return (watch + "GET / HTTP/1.1\r\n\r\n".repeat(2000)).getBytes(ISO_8859_1);
    }

    /** Four full TLS records of a message that announces 65,000 bytes. */
    private static byte[] mostOfALongClientHello() {
        int recordBytes = 16_000;
        ByteBuffer records = ByteBuffer.allocate(4 * (5 + recordBytes));
        while (records.hasRemaining()) {
            records.put(new byte[] {22, 3, 1}).putShort((short) recordBytes);
            records.put(new byte[recordBytes]);
        }
        return records.putInt(5, 1 << 24 | 65_000).putShort(9, (short) 0x0303).array();
    }

    @ParameterizedTest
    @EnumSource(names = {"MAIN_STORE", "KEYSPACE"})
    void streamsWithoutALoginLeaveRoomForUsers(Kind kind) throws Exception {
        try (SmallServer server = new SmallServer(kind, folder)) {
            server.setUp();
            ManagedChannel anonymous = connect(server);
            try {
                // The second login follows the streams on the same connection.
                logIn(anonymous);
                for (int i = 0; i < 2000; i++) {
                    anonymous
                            .newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT)
                            .start(new ClientCall.Listener<>() {}, new Metadata());
                }
                logIn(anonymous);

                for (int i = 0; i < 300; i++) {
                    var _ = watch(server);
                }
                server.checkLoginAndHealth();
                assertThat(server.put()).isTrue();
            } finally {
                anonymous.shutdownNow();
            }
        }
    }

    private static ManagedChannel connect(SmallServer server) {
        return NettyChannelBuilder.forAddress("127.0.0.1", server.port()).usePlaintext().build();
    }

    private static void logIn(ManagedChannel channel) {
        var _ =
                patient(AuthGrpc.newBlockingStub(channel))
                        .authenticate(
                                AuthenticateRequest.newBuilder()
                                        .setName("root")
                                        .setPassword("root")
                                        .build());
    }

    private static BlockingClientCall<WatchRequest, WatchResponse> watch(SmallServer server)
            throws Exception {
        var stream = WatchGrpc.newBlockingV2Stub(server.root()).watch();
        var _ =
                stream.write(
                        WatchRequest.newBuilder()
                                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                                .build());
        assertThat(stream.read().getCanceled()).isFalse();
        return stream;
    }

    /** Opens connections that send these bytes and no more, and checks the clients that work. */
    private static void flood(SmallServer server, int port, byte[] bytes) throws Exception {
        var established = watch(server);
        List<SocketChannel> all = new ArrayList<>();
        ManagedChannel newcomer = connect(server);
        try (Selector selector = Selector.open()) {
            for (int i = 0; i < CONNECTIONS; i++) {
                SocketChannel socket =
                        SocketChannel.open(
                                new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
                all.add(socket);
                try {
                    socket.write(ByteBuffer.wrap(bytes));
                } catch (IOException _) {
                    // The server has closed this connection already.
                    continue;
                }
                socket.configureBlocking(false).register(selector, SelectionKey.OP_READ);
            }
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
            while (selector.keys().size() > KEPT_MAX && System.nanoTime() < deadline) {
                selector.select(IdleClientsIT::forgetIfEnded, /* timeout= */ 100);
            }
            System.out.println(selector.keys().size() + " kept; " + server.anonymousMiB() + " MiB");
            assertThat(selector.keys().size()).isLessThanOrEqualTo(KEPT_MAX);

            logIn(newcomer);
            var _ = server.keys().put(PutRequest.newBuilder().setKey(KEY).build());
            assertThat(established.read().getEventsCount()).isOne();
            server.checkOutputs();
        } finally {
            newcomer.shutdownNow();
            for (SocketChannel socket : all) {
                socket.close();
            }
        }
    }

    private static void forgetIfEnded(SelectionKey key) {
        try {
            if (((SocketChannel) key.channel()).read(ByteBuffer.allocate(4096)) < 0) {
                key.cancel();
            }
        } catch (IOException _) {
            key.cancel();
        }
    }
}

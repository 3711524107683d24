package dev.plinth.server.replication.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.SystemClock;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.HttpServerCodec;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A member is killed while it receives a snapshot, but a proxy or a silent network keeps the
 * connection open. The member soon restarts and needs another snapshot, which must wait until the
 * first transfer ends.
 */
final class SnapshotToRestartedPeerTest {
    private static final long LOCAL = 1;
    private static final long PEER = 2;
    private static final Pattern CONTENT_LENGTH = Pattern.compile("(?i)content-length: (\\d+)");
    private static final Log QUIET = QuietLog.create();

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final CompletableFuture<Void> hasAll = new CompletableFuture<>();
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    @AfterEach
    void stop() {
        threads.shutdownNow();
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    @Test
    void firstTransferEndsWhenTheMemberReconnects() throws Exception {
        try (ServerSocket address = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            threads.execute(() -> accept(address));
            try (NettyPeerTransport transport = transport(address.getLocalPort())) {
                transport.attach(
                        PEER, StreamKind.MESSAGE, new EmbeddedChannel(new HttpServerCodec()));
                transport.send(List.of(Message.of(MessageType.SNAP).from(LOCAL).to(PEER).build()));
                hasAll.get(30, TimeUnit.SECONDS);
                transport.attach(
                        PEER, StreamKind.MESSAGE, new EmbeddedChannel(new HttpServerCodec()));
                assertThat(ended.get(30, TimeUnit.SECONDS)).as("delivered").isFalse();
            }
        }
    }

    @Test
    void noSnapshotIsSentToADisconnectedMember() throws Exception {
        try (ServerSocket address = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
                NettyPeerTransport transport = transport(address.getLocalPort())) {
            transport.send(List.of(Message.of(MessageType.SNAP).from(LOCAL).to(PEER).build()));
            assertThat(ended.get(30, TimeUnit.SECONDS)).as("delivered").isFalse();
        }
    }

    /** It joins, and does not know the others yet. */
    @Test
    void memberThatOnlyAnswersRequestsGetsASnapshot() throws Exception {
        try (ServerSocket address = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
                NettyPeerTransport transport = transport(address.getLocalPort())) {
            threads.execute(() -> accept(address));
            transport.send(List.of(Message.of(MessageType.HEARTBEAT).from(LOCAL).to(PEER).build()));
            while (transport.connectedSinceNanos(PEER).isEmpty()) {
                Thread.onSpinWait();
            }
            transport.send(List.of(Message.of(MessageType.SNAP).from(LOCAL).to(PEER).build()));
            hasAll.get(30, TimeUnit.SECONDS);
        }
    }

    private void accept(ServerSocket address) {
        try {
            while (true) {
                Socket connection = address.accept();
                threads.execute(() -> serve(connection));
            }
        } catch (IOException _) {
            // The test has closed the socket.
        }
    }

    /**
     * Accepts messages. Receives a whole snapshot but never answers. If asked how much has arrived,
     * it answers 404, which means nothing.
     */
    private void serve(Socket connection) {
        try (connection) {
            InputStream in = connection.getInputStream();
            StringBuilder read = new StringBuilder();
            for (int next = in.read(); next >= 0; next = in.read()) {
                read.append((char) next);
                if (read.indexOf("POST /raft HTTP") == 0 && hasBody(read)) {
                    connection
                            .getOutputStream()
                            .write(
                                    "HTTP/1.1 204 No Content\r\n\r\n"
                                            .getBytes(StandardCharsets.US_ASCII));
                    read.setLength(0);
                }
                if (read.indexOf("POST /raft/snapshot") == 0 && endsWith(read, "\r\n0\r\n\r\n")) {
                    hasAll.complete(null);
                }
                if (read.indexOf("GET /raft/snapshot") == 0 && endsWith(read, "\r\n\r\n")) {
                    connection
                            .getOutputStream()
                            .write(
                                    "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"
                                            .getBytes(StandardCharsets.US_ASCII));
                }
            }
        } catch (IOException _) {
            // The other side has closed the connection.
        }
    }

    private static boolean hasBody(StringBuilder read) {
        int headers = read.indexOf("\r\n\r\n") + 4;
        Matcher length = CONTENT_LENGTH.matcher(read);
        return headers >= 4
                && length.find()
                && read.length() == headers + Integer.parseInt(length.group(1));
    }

    private static boolean endsWith(StringBuilder text, String end) {
        return text.length() >= end.length()
                && text.substring(text.length() - end.length()).equals(end);
    }

    private NettyPeerTransport transport(int port) {
        NettyPeerTransport made =
                new NettyPeerTransport(
                        new PeerIdentity(
                                LOCAL,
                                9,
                                "3.7.1",
                                WireForm.V3_7,
                                () -> List.of("http://127.0.0.1:1")),
                        new PeerDialer(loops, NioSocketChannel.class, 10_000, null),
                        new Receiver(),
                        new SnapshotTransferSettings(
                                SnapshotToRestartedPeerTest::pinned, 0, threads),
                        new NetworkMetrics(new Metrics()),
                        new SystemClock(),
                        QUIET);
        ClusterMember peer =
                new ClusterMember(PEER, "m", List.of("http://127.0.0.1:" + port), List.of(), false);
        made.setMembers(new ClusterView(new TreeMap<>(Map.of(PEER, peer)), Set.of(), null, null));
        return made;
    }

    private static SnapshotSource.PinnedSnapshot pinned(Message message) {
        SnapshotMetadata metadata = new SnapshotMetadata(ConfState.EMPTY, 5, 1);
        Message whole =
                message.toBuilder().snapshot(new Snapshot(Bytes.utf8("{}"), metadata)).build();
        return new SnapshotSource.PinnedSnapshot() {
            @Override
            public Message message() {
                return whole;
            }

            @Override
            public long databaseBytes() {
                return 4;
            }

            @Override
            public void writeTo(WritableByteChannel channel, long offset) throws IOException {
                channel.write(ByteBuffer.allocate(4).position((int) offset));
            }

            @Override
            public void close() {}
        };
    }

    private final class Receiver implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            return true;
        }

        @Override
        public void unreachable(long memberId) {}

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {
            ended.complete(isDelivered);
        }
    }
}

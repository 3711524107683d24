package dev.plinth.keyspaces.links.sockets;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.server.tls.PeerSecurity;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connects two members on loopback. */
class SharedNetworkTest {
    private static final long SECOND = 1_000_000_000L;
    private static final long MAIN = 0xabc;
    private static final Log QUIET = QuietLog.create();
    private static final byte[] DATABASE = new byte[300_000];
    private static final int PIECE_BYTES = 1000;

    private final SocketLoops sockets = SocketLoops.open(1);
    private final RunningParts parts = new RunningParts(QUIET);
    private final NavigableMap<Long, ClusterMember> members = new TreeMap<>();
    private final List<Integer> ports = List.of(LoopbackPorts.free(), LoopbackPorts.free());
    private volatile ClusterView view = new ClusterView(members, Set.of(), null, null);
    private PeerSecurity security = new PeerSecurity(null, null);

    @AfterEach
    void stop() {
        parts.close();
        sockets.close();
    }

    private PeerDialer dialer() {
        return new PeerDialer(
                sockets.peerLoop(), sockets.socketChannel(), 30_000, security.dialing());
    }

    private PeerUrl url(long id) {
        return PeerUrl.of(
                (security.listening() == null ? "http" : "https")
                        + "://127.0.0.1:"
                        + ports.get((int) id - 1));
    }

    private static PeerIdentity identity(long id, long clusterId) {
        return new PeerIdentity(id, clusterId, "3.7.1", WireForm.V3_7, List::of);
    }

    private final class Host {
        final long id;
        final KeyspacesPeerEndpoint peerEndpoint = new KeyspacesPeerEndpoint();
        final PeerListener listener;

        final Set<Channel> connections = ConcurrentHashMap.newKeySet();
        Clock clock = new SystemClock();
        long snapshotBytesPerSecond;
        private @Nullable SharedNetwork network;

        Host(long id) throws IOException {
            this.id = id;
            members.put(id, new ClusterMember(id, "m", List.of(url(id).text()), List.of(), false));
            listener =
                    PeerListener.start(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), url(id).port()),
                            sockets.peerLoop(),
                            sockets.serverChannel(),
                            Map.of(),
                            PeerTimeouts.NANOS_MIN,
                            security.listening(),
                            new PeerRequests() {
                                @Override
                                public RequestBody route(PeerExchange exchange) {
                                    if (exchange.path().endsWith("/leases")) {
                                        connections.add(exchange.channel());
                                    }
                                    return peerEndpoint.begin(exchange);
                                }

                                @Override
                                public Log log() {
                                    return QUIET;
                                }
                            });
            parts.onClose("listener", listener::closeWithConnections);
        }

        /** Only the first one dials, so that no session replaces another, and loses messages. */
        private ClusterView members() {
            return id == 1 ? view : new ClusterView(new TreeMap<>(), Set.of(), null, null);
        }

        SharedNetwork network() {
            if (network == null) {
                // The election timeout is so long that only events can end a wait.
                network =
                        new SharedNetwork(
                                identity(id, MAIN),
                                this::members,
                                dialer(),
                                new SharedNetwork.Settings(
                                        new Links.Settings(SECOND / 10, 600 * SECOND, 64 << 20),
                                        snapshotBytesPerSecond,
                                        false),
                                peerEndpoint,
                                clock,
                                QUIET);
                parts.onClose("network", network);
            }
            return network;
        }
    }

    private final class Side implements MessageReceiver, SnapshotSink {
        final BlockingQueue<Message> got = new LinkedBlockingQueue<>();
        final CompletableFuture<Long> connected = new CompletableFuture<>();
        final CompletableFuture<Long> ended = new CompletableFuture<>();
        final CompletableFuture<Boolean> sent = new CompletableFuture<>();
        final CompletableFuture<Void> pinned = new CompletableFuture<>();
        final CountDownLatch mayWrite = new CountDownLatch(1);
        final AtomicLong stored = new AtomicLong();
        final Set<Boolean> inBackground = ConcurrentHashMap.newKeySet();
        final RunningParts own = new RunningParts(QUIET);
        final ReplicaNetwork.Attachment attachment;

        Side(Host host, long clusterId) {
            attachment =
                    host.network()
                            .attach(
                                    new AttachedReplica.Parts(
                                            identity(host.id, clusterId),
                                            this,
                                            this::pin,
                                            this,
                                            new NetworkMetrics(new Metrics()),
                                            QUIET),
                                    own);
            parts.onClose("replica", own);
            attachment.transport().setMembers(view);
        }

        void send(Message.Builder message) throws Exception {
            attachment.transport().send(List.of(message.to(await(connected)).build()));
        }

        void sendSnapshot() throws Exception {
            send(
                    Message.of(MessageType.SNAP)
                            .snapshot(
                                    new Snapshot(
                                            null,
                                            new SnapshotMetadata(
                                                    ConfState.of(List.of(1L, 2L), List.of()),
                                                    9,
                                                    1))));
        }

        Message next() throws InterruptedException {
            return Objects.requireNonNull(got.poll(30, TimeUnit.SECONDS));
        }

        private SnapshotSource.PinnedSnapshot pin(Message message) {
            pinned.complete(null);
            return new SnapshotSource.PinnedSnapshot() {
                @Override
                public Message message() {
                    return message;
                }

                @Override
                public long databaseBytes() {
                    return DATABASE.length;
                }

                @Override
                public void writeTo(WritableByteChannel channel, long offset) throws IOException {
                    try {
                        mayWrite.await();
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                    inBackground.add(ThreadScheduling.mayHaveLowPriority());
                    for (int at = 0; at < DATABASE.length; at += PIECE_BYTES) {
                        channel.write(ByteBuffer.wrap(DATABASE, at, PIECE_BYTES));
                    }
                }

                @Override
                public void close() {}
            };
        }

        @Override
        public IncomingDatabase begin(SnapshotMetadata snapshot) {
            return new IncomingDatabase() {
                @Override
                public void write(ByteBuffer bytes) {
                    inBackground.add(ThreadScheduling.mayHaveLowPriority());
                    stored.addAndGet(bytes.remaining());
                }

                @Override
                public Snapshot persist(Snapshot announced) {
                    return announced;
                }

                @Override
                public void discard() {}
            };
        }

        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            got.addAll(messages);
            taken.run();
            return true;
        }

        @Override
        public void connected(long memberId) {
            connected.complete(memberId);
        }

        @Override
        public void processEnded(long memberId) {
            ended.complete(memberId);
        }

        @Override
        public void unreachable(long memberId) {}

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {
            sent.complete(isDelivered);
        }
    }

    private static <T> T await(CompletableFuture<T> result) throws Exception {
        return result.get(30, TimeUnit.SECONDS);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void messagesArriveInOrderAndARefusalEndsTheReplica(boolean isSecure, @TempDir Path dir)
            throws Exception {
        if (isSecure) {
            security =
                    PeerSecurity.open(
                            WholeMember.config(
                                    List.of(
                                            "--data-dir=" + dir,
                                            "--peer-auto-tls",
                                            "--listen-peer-urls=https://127.0.0.1:2380")),
                            InstantSource.system(),
                            new SecureRandom(),
                            Runnable::run,
                            QUIET);
        }
        Host first = new Host(1);
        Host second = new Host(2);
        Side one = new Side(first, 7);
        Side two = new Side(second, 7);
        var _ = await(two.connected);
        // More than the window.
        for (int index = 0; index < 20; index++) {
            one.send(
                    Message.of(MessageType.APP)
                            .index(index)
                            .entries(List.of(Entry.proposal(new byte[index % 2 << 20]))));
        }
        for (int index = 0; index < 20; index++) {
            assertThat(two.next().index()).isEqualTo(index);
        }
        two.send(Message.of(MessageType.APP_RESP).index(19));
        assertThat(one.next().index()).isEqualTo(19);

        second.listener.close();
        second.network().close();
        assertThat(await(one.ended)).isEqualTo(2);
    }

    private CompletableFuture<PeerHttp.Response> askForLease(Side side) {
        return PeerHttp.keepingConnections(side.attachment.dialer())
                .post(url(2), "/leases", Unpooled.EMPTY_BUFFER, _ -> {}, 30 * SECOND, 100);
    }

    @Test
    void requestsReachTheirKeyspaceOverOneConnection() throws Exception {
        Host first = new Host(1);
        Host second = new Host(2);
        Side seven = new Side(first, 7);
        // A 404 would mean that the lease has expired.
        assertThatThrownBy(() -> await(askForLease(seven)))
                .hasMessageContaining("does not serve /plinth/keyspaces/7");
        second.connections.clear();
        for (long clusterId : List.of(7L, 8L)) {
            new Side(second, clusterId)
                    .attachment.serve(
                            PeerRoute.LEASES,
                            exchange ->
                                    RequestBody.discardThen(() ->
                                            exchange.respond(
                                                    200,
                                                    PeerExchange.TEXT,
                                                    clusterId + exchange.path())));
        }
        assertThat(await(askForLease(seven)).text()).isEqualTo("7/leases");
        assertThat(await(askForLease(new Side(first, 8))).text()).isEqualTo("8/leases");
        assertThat(second.connections).hasSize(1);
        assertThatThrownBy(() -> await(askForLease(new Side(first, 9))))
                .hasMessageContaining("does not serve");
    }

    @Test
    void fewSnapshotsRunAtOnceAndAStoppedReplicaFreesItsPlace() throws Exception {
        Host first = new Host(1);
        Host second = new Host(2);
        List<Side> senders = new ArrayList<>();
        List<Side> receivers = new ArrayList<>();
        for (int i = 0; i <= SharedNetwork.SNAPSHOTS_MAX; i++) {
            senders.add(new Side(first, i + 1));
            receivers.add(new Side(second, i + 1));
            senders.getLast().sendSnapshot();
        }
        for (Side running : senders.subList(0, SharedNetwork.SNAPSHOTS_MAX)) {
            await(running.pinned);
        }
        assertThat(senders.getLast().pinned).isNotDone();
        senders.getLast().mayWrite.countDown();
        senders.getFirst().own.close();
        assertThat(await(senders.getFirst().sent)).isFalse();
        assertThat(await(senders.getLast().sent)).isTrue();
        assertThat(receivers.getLast().next().type()).isEqualTo(MessageType.SNAP);
        assertThat(receivers.getLast().stored).hasValue(DATABASE.length);
    }

    private void transferSnapshot(Side sender, Side receiver) throws Exception {
        sender.mayWrite.countDown();
        sender.sendSnapshot();
        assertThat(await(sender.sent)).isTrue();
        assertThat(receiver.stored).hasValue(DATABASE.length);
    }

    @Test
    void aSnapshotIsSentAndStoredAtALowPriority() throws Exception {
        Host first = new Host(1);
        Host second = new Host(2);
        Side sender = new Side(first, 7);
        Side receiver = new Side(second, 7);
        transferSnapshot(sender, receiver);
        assertThat(sender.inBackground).containsExactly(true);
        assertThat(receiver.inBackground).containsExactly(true);
    }

    /** The main store's snapshots would go faster after each fifth of a second. */
    @Test
    void theSnapshotOfAnIdleKeyspaceDoesNotSpeedUp() throws Exception {
        Host first = new Host(1);
        Host second = new Host(2);
        AtomicLong nanos = new AtomicLong();
        // The transfer's time passes only when it looks at the clock.
        first.clock =
                TestClock.ofNanos(() ->
                        Thread.currentThread().getName().startsWith("transfer-")
                                ? nanos.addAndGet(SECOND / 1000)
                                : System.nanoTime());
        first.snapshotBytesPerSecond = DATABASE.length;
        transferSnapshot(new Side(first, 7), new Side(second, 7));
        assertThat(nanos).hasValueBetween(SECOND, SECOND + SECOND / 10);
    }

    private int knock(long from, long clusterId, Consumer<HttpHeaders> change) throws Exception {
        return await(
                        new PeerHttp(dialer())
                                .get(
                                        url(1),
                                        LinkHandshake.PATH,
                                        headers -> {
                                            PeerHeaders.addIdentity(
                                                    headers, identity(from, clusterId));
                                            headers.set(PeerHeaders.TO, "1")
                                                    .set(
                                                            HttpHeaderNames.UPGRADE,
                                                            "other/9, " + LinkHandshake.PROTOCOL)
                                                    .set(LinkHandshake.SESSION_HEADER, "5")
                                                    .set(LinkHandshake.LANE_HEADER, "BULK");
                                            change.accept(headers);
                                        },
                                        30 * SECOND,
                                        100))
                .status();
    }

    @Test
    void handshakeChecksWhoCalls() throws Exception {
        Host host = new Host(1);
        view = new ClusterView(members, Set.of(3L), null, null);
        assertThat(knock(2, MAIN, _ -> {})).isEqualTo(404);
        var _ = new Side(host, 7);
        assertThat(knock(2, MAIN + 1, _ -> {})).isEqualTo(412);
        assertThat(knock(2, MAIN, headers -> headers.set(PeerHeaders.TO, "4"))).isEqualTo(412);
        assertThat(knock(3, MAIN, _ -> {})).isEqualTo(410);
        assertThat(knock(2, MAIN, headers -> headers.set(HttpHeaderNames.UPGRADE, "plinth-link/2")))
                .isEqualTo(426);
        assertThat(knock(2, MAIN, headers -> headers.set(LinkHandshake.LANE_HEADER, "wide")))
                .isEqualTo(400);
        assertThat(knock(2, MAIN, headers -> headers.set(LinkHandshake.LANE_HEADER, "SMALL")))
                .isEqualTo(409);
        assertThat(knock(2, MAIN, _ -> {})).isEqualTo(101);
    }
}

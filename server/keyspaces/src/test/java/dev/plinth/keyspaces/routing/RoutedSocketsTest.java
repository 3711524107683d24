package dev.plinth.keyspaces.routing;

import static dev.plinth.keyspaces.catalog.Keyspace.State.ACTIVE;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.address;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.keyspace;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.clients.api.TestStore;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.rpc.Meter;
import io.netty.buffer.Unpooled;
import io.netty.channel.DefaultChannelId;
import io.netty.channel.embedded.EmbeddedChannel;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which connections count against the limit of their memory, and for whom. */
class RoutedSocketsTest {
    private static final int LIMIT = 1 << 20;
    private static final int MAIN = 0;
    private static final int UNKNOWN = 9;

    private final FakeKeyspaces keyspaces = new FakeKeyspaces();
    private final EmbeddedChannel listener = new EmbeddedChannel();
    private final List<EmbeddedChannel> sockets = new ArrayList<>();
    private TestStore store;
    private RoutedSockets routedSockets;

    @BeforeEach
    void open(@TempDir Path folder) {
        store = new TestStore(folder);
        StoreServices services =
                new StoreServices(
                        new StoreServices.Store(
                                store.context(),
                                () -> null,
                                Map.of(),
                                Map.of(),
                                UnaryOperator.identity()),
                        WholeMember.config(List.of()),
                        _ -> Meter.NONE,
                        List.of());
        // The other methods that are called return services.
        ClientPorts ports =
                (ClientPorts)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {ClientPorts.class},
                                (_, method, _) ->
                                        method.getName().equals("mainServicesReady")
                                                ? CompletableFuture.completedFuture(null)
                                                : services);
        keyspaces.running.put(1L, replica(1));
        keyspaces.running.put(2L, replica(2));
        keyspaces.set(
                Address.NONE,
                keyspace("k1", 1, ACTIVE, address(1, "", "")),
                keyspace("k2", 2, ACTIVE, address(2, "", "")));
        routedSockets =
                new RoutedSockets(
                        new ConnectionRouter(keyspaces, List.of(), 1000, 1000),
                        ports,
                        LIMIT,
                        UnaryOperator.identity(),
                        _ -> {},
                        InstantSource.system(),
                        store.context().measurements().log());
    }

    private Replica replica(long clusterId) {
        return FakeKeyspaces.replicaWith(clusterId, store::context, () -> false);
    }

    @AfterEach
    void close() {
        sockets.forEach(EmbeddedChannel::finishAndReleaseAll);
        listener.finishAndReleaseAll();
        store.close();
    }

    private EmbeddedChannel accept() {
        EmbeddedChannel socket =
                new EmbeddedChannel(listener, DefaultChannelId.newInstance(), true, false);
        sockets.add(socket);
        routedSockets.listenerRouter(MAIN).accepted(socket, /* hasTls= */ true);
        return socket;
    }

    private void route(EmbeddedChannel socket, int port) {
        Router router = routedSockets.listenerRouter(port);
        router.route(socket, to -> Objects.requireNonNull(to.http()).serve(socket.pipeline()));
    }

    /** Each unfinished header counts 164 bytes. */
    private EmbeddedChannel holding(int port, int headers) {
        EmbeddedChannel socket = accept();
        route(socket, port);
        send(socket, ("GET / HTTP/1.1\r\n" + "a:\r\n".repeat(headers)).getBytes(US_ASCII));
        return socket;
    }

    private static void send(EmbeddedChannel socket, byte[] bytes) {
        if (socket.isOpen()) {
            socket.writeInbound(Unpooled.wrappedBuffer(bytes));
        }
    }

    /** A record of a TLS handshake that lacks its last byte. */
    private static byte[] unfinishedRecord() {
        return ByteBuffer.allocate(16_004)
                .put(new byte[] {22, 3, 3})
                .putShort((short) 16_000)
                .array();
    }

    private long stillOpen() {
        return sockets.stream().filter(EmbeddedChannel::isOpen).count();
    }

    @Test
    void theKeyspaceThatHoldsMostLosesAConnection() {
        EmbeddedChannel modest = holding(2, 2500);
        EmbeddedChannel largest = holding(1, 2000);
        EmbeddedChannel second = holding(1, 1500);
        EmbeddedChannel third = holding(1, 1000);

        assertThat(largest.isOpen()).isFalse();
        assertThat(List.of(modest, second, third)).allMatch(EmbeddedChannel::isOpen);
    }

    @Test
    void connectionWaitsAgainAndAgainWhileItsReplicaStarts() {
        keyspaces.running.remove(1L);
        keyspaces.starting.add(1L);
        EmbeddedChannel socket = accept();
        List<Destination> chosen = new ArrayList<>();
        routedSockets.listenerRouter(1).route(socket, chosen::add);
        for (int i = 0; i < 3; i++) {
            socket.advanceTimeBy(2, TimeUnit.SECONDS);
            socket.runScheduledPendingTasks();
        }
        assertThat(chosen).isEmpty();

        keyspaces.running.put(1L, replica(1));
        socket.advanceTimeBy(2, TimeUnit.SECONDS);
        socket.runScheduledPendingTasks();

        assertThat(chosen).singleElement().extracting(Destination::methods).isNotNull();
    }

    @Test
    void refusedConnectionsCount() {
        assertThat(holding(UNKNOWN, 10).isOpen()).isTrue();
        assertThat(holding(UNKNOWN, 10_000).isOpen()).isFalse();
    }

    @Test
    void theMainStoreHasNoLimit() {
        assertThat(holding(MAIN, 10_000).isOpen()).isTrue();
    }

    @Test
    void unfinishedHandshakesCount() {
        EmbeddedChannel tenant = holding(1, 1000);
        for (int i = 0; i < 100; i++) {
            send(accept(), unfinishedRecord());
        }
        assertThat(stillOpen()).isBetween(10L, LIMIT / 16_000L);
        assertThat(tenant.isOpen()).isTrue();
    }

    @Test
    void aHandshakeCountsNoLongerOnceItHasLedToTheMainStore() {
        for (int i = 0; i < 100; i++) {
            EmbeddedChannel socket = accept();
            send(socket, unfinishedRecord());
            route(socket, MAIN);
        }
        assertThat(stillOpen()).isEqualTo(100);
    }
}

package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.sockets.FreePorts;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.tls.HandshakeCounts;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An old process closes the connection if a keyspace's port closes while it offers its sockets, and
 * stops listening while it restarts its member. The new process must try again. It must neither
 * stop the old one with SIGTERM, nor start beside it. The test's own process plays the old one.
 */
@Timeout(60)
class TakeOverRetryTest {
    private static final long SECOND = 1_000_000_000;

    /** What the old process does with a connection. */
    private enum Behaviour {
        CLOSE_AT_ONCE,
        CLOSE_AT_PREPARE,
        HAND_OVER
    }

    private final SocketLoops loops = SocketLoops.open(/* loops= */ 1);
    private final ExecutorService oldProcess = Executors.newSingleThreadExecutor();
    private final FreePorts ports = FreePorts.reserve(2);
    private final int port = ports.get(0);
    private final AtomicInteger connections = new AtomicInteger();
    private final CompletableFuture<Void> handedOver = new CompletableFuture<>();

    @TempDir Path root;

    TakeOverRetryTest() throws IOException {}

    @BeforeEach
    void makeDataDir() throws IOException {
        Files.createDirectories(dataDir().wal());
        Files.createDirectories(dataDir().snap());
        Files.createFile(dataDir().database());
    }

    @AfterEach
    void close() {
        oldProcess.close();
        loops.close();
        ports.close();
    }

    @Test
    void greetingIsRepeatedBeforeAndAfterTheWarmUp() throws Exception {
        try (ListeningSocket _ =
                listen(
                        Behaviour.CLOSE_AT_ONCE,
                        Behaviour.HAND_OVER,
                        Behaviour.CLOSE_AT_ONCE,
                        Behaviour.HAND_OVER)) {
            takeOver();
        }
        assertThat(connections).hasValue(4);
    }

    /** The old process binds its port again for the last connection, as after a restart. */
    @Test
    void socketsAreReleasedIfTheOldProcessAbandonsTheHandOver() throws Exception {
        try (ListeningSocket _ =
                listen(Behaviour.HAND_OVER, Behaviour.CLOSE_AT_PREPARE, Behaviour.HAND_OVER)) {
            takeOver();
        }
        assertThat(connections).hasValue(3);
    }

    @Test
    void takeOverIsRefusedIfTheOldProcessKeepsClosingTheConnection() throws IOException {
        try (ListeningSocket _ = listen(Behaviour.CLOSE_AT_ONCE)) {
            assertThatThrownBy(this::takeOver)
                    .isInstanceOf(StartException.class)
                    .hasMessageContaining("keeps closing the connection");
        }
    }

    /** A member that stops or starts has its database locked for a while, but no log open. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void oldProcessThatNoLongerListensIsAwaitedUpToTheLimit(boolean hasLock) throws IOException {
        ListeningSocket listener = listen(Behaviour.HAND_OVER);
        try (DiskFile database = new LinuxDisk().open(dataDir().database(), 0, OpenFlag.READ)) {
            if (hasLock) {
                assertThat(database.tryLock(LockKind.FLOCK_EXCLUSIVE)).isTrue();
            }
            assertThatThrownBy(() -> newProcess().run(_ -> listener.close()))
                    .isInstanceOf(StartException.class)
                    .hasMessageContaining("does not hand over");
        }
    }

    private DataDir dataDir() {
        return new DataDir(new LinuxDisk(), root, /* walDir= */ null, Log.silent());
    }

    /** Each reading of its clock takes a second, so that it soon reaches its time limits. */
    private TakeOver newProcess() {
        String url = "http://127.0.0.1:" + port;
        List<String> flags =
                List.of(
                        "--data-dir=" + root,
                        "--listen-client-urls=" + url,
                        "--advertise-client-urls=" + url,
                        "--listen-peer-urls=http://127.0.0.1:" + ports.get(1));
        AtomicLong nanos = new AtomicLong();
        return new TakeOver(
                WholeMember.config(flags),
                _ -> Served.ofOlderProgram(/* hasQuorum= */ true),
                Map.of(),
                TestClock.ofNanos(() -> nanos.addAndGet(SECOND)),
                Log.silent());
    }

    private void takeOver() throws Exception {
        TakeOver takeOver = newProcess();
        takeOver.run(_ -> {}).sockets().closeUnclaimed();
        takeOver.memberStarted(
                () -> new ServingState(true, true, HandshakeCounts.Snapshot.NONE, StoreStates.NONE),
                new Lifecycle(Log.silent(), () -> {}, _ -> {}));
        handedOver.get();
    }

    /** Uses one behaviour for each connection, and the last one for all further connections. */
    private ListeningSocket listen(Behaviour... behaviours) throws IOException {
        return TakeOverListener.open(
                root,
                loops,
                connection -> {
                    int index = Math.min(connections.getAndIncrement(), behaviours.length - 1);
                    oldProcess.execute(() -> serve(connection, behaviours[index]));
                });
    }

    private void serve(TakeOverConnection connection, Behaviour behaviour) {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
        try (connection;
                ListeningSocket socket = loops.bind(address)) {
            if (behaviour == Behaviour.CLOSE_AT_ONCE) {
                return;
            }
            offer(connection, socket);
            connection.receive().requireVerb(TakeOverConnection.PREPARE);
            if (behaviour == Behaviour.HAND_OVER) {
                connection.send(TakeOverMessage.of(TakeOverConnection.PREPARED));
                connection.receive().requireVerb(TakeOverConnection.SWITCH);
                connection.receive().requireVerb(TakeOverConnection.STARTED);
                handedOver.complete(null);
            }
        } catch (EOFException _) {
            // The new process has only connected for its checks.
        } catch (IOException e) {
            handedOver.completeExceptionally(e);
        }
    }

    private void offer(TakeOverConnection connection, ListeningSocket socket) throws IOException {
        int descriptor = socket.descriptor().orElseThrow();
        SharedSocket.Address address = new SharedSocket.Address("127.0.0.1", port);
        String wal = TakeOverConnection.directoryId(dataDir().wal());
        connection.receive().requireVerb(TakeOverConnection.HELLO);
        connection.send(
                TakeOverMessage.socketOffer(
                        new SharedSocket(address, /* isOfKeyspace= */ false, descriptor)));
        connection.send(TakeOverMessage.of(TakeOverConnection.MEMBER, "release", "1", "wal", wal));
        connection.receive().requireVerb(TakeOverConnection.DESCRIPTORS);
        connection.sendDescriptor(descriptor);
    }
}

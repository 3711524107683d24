package dev.plinth.server.boot.takeover;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The old process closes the connection if a keyspace's port closes while it offers its sockets.
 * The new one must not take it for a program that cannot hand over, because it would then stop it
 * with SIGTERM.
 */
@Timeout(60)
class PredecessorTest {
    private final SocketLoops loops = SocketLoops.open(/* loops= */ 1);
    private final AtomicInteger connections = new AtomicInteger();

    /** Each connection takes ten seconds. */
    private final TestClock clock = TestClock.ofNanos(() -> 10_000_000_000L * connections.get());

    @TempDir Path root;

    @AfterEach
    void close() {
        loops.close();
    }

    @Test
    void processThatClosesTheConnectionIsAskedAgain() throws Exception {
        DataDir dir = dataDir();
        try (ListeningSocket _ = listen(dir, /* connectionsToClose= */ 2);
                Predecessor found = requireNonNull(Predecessor.find(dir, clock))) {
            assertThat(found.connection()).isNotNull();
            assertThat(found.program()).isEqualTo("Plinth 1.2.3");
            assertThat(connections).hasValue(3);
        }
    }

    @Test
    void takeOverIsRefusedIfTheProcessKeepsClosingTheConnection() throws IOException {
        DataDir dir = dataDir();
        try (ListeningSocket _ = listen(dir, /* connectionsToClose= */ Integer.MAX_VALUE)) {
            assertThatThrownBy(() -> Predecessor.find(dir, clock))
                    .isInstanceOf(StartException.class)
                    .hasMessageContaining("keeps closing the connection");
        }
    }

    private DataDir dataDir() throws IOException {
        DataDir dir = new DataDir(new LinuxDisk(), root, /* walDir= */ null, Log.silent());
        Files.createDirectories(dir.wal());
        Files.createDirectories(dir.snap());
        Files.createFile(dir.database());
        return dir;
    }

    /** Plays the old process. */
    private ListeningSocket listen(DataDir dir, int connectionsToClose) throws IOException {
        return TakeOverListener.open(
                root,
                loops,
                connection -> {
                    if (connections.incrementAndGet() <= connectionsToClose) {
                        connection.close();
                    } else {
                        Thread.ofVirtual().start(() -> respond(connection, dir));
                    }
                });
    }

    private static void respond(TakeOverConnection connection, DataDir dir) {
        try {
            connection.receive().requireVerb(TakeOverConnection.HELLO);
            String wal = TakeOverConnection.directoryId(dir.wal());
            connection.send(
                    TakeOverMessage.of(TakeOverConnection.MEMBER, "release", "1.2.3", "wal", wal));
        } catch (IOException e) {
            connection.close();
            throw new UncheckedIOException(e);
        }
    }
}

package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.SimpleTokens;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class StateReplacementTest {
    private static final Path FOLDER = Path.of("/snap");
    private static final Path DATABASE = FOLDER.resolve("db");
    private static final long INDEX = 12;
    private static final long TERM = 3;

    private final SimulatedDisk disk = new SimulatedDisk();
    private final Clock clock = new SystemClock();
    private final CapturedLog log = new CapturedLog();
    private final Queue<Runnable> background = new ArrayDeque<>();
    private final BackendOpener opener =
            new BackendOpener(
                    WholeMember.config(List.of()),
                    new EngineOptions(
                            WalOptions.defaults(),
                            Backend.databaseOptions()
                                    .withInitialMapBytes(256 << 10)
                                    .withPopulate(false),
                            BackendOptions.DEFAULT),
                    disk,
                    clock,
                    new PageDamage(null, log.log()),
                    log.log());

    private static void applyEntry(Backend backend, long index) {
        backend.beginEntry(index, TERM);
        backend.endEntry();
    }

    /**
     * The file has no name any more, but takes up space until it is closed. An open view fails an
     * attempt too, but only after ten seconds, so a disk error takes its place here.
     */
    @Test
    void closingTheReplacedDatabaseIsRepeatedAfterAFailure() {
        afterInstallation(() -> {
            disk.faults().fail(CallKind.WRITE, 1, Errno.EIO);
            background.remove().run();
            assertThat(log.text()).containsOnlyOnce("cannot close the replaced database yet");
            assertThat(disk.openFileCount()).isOne();
        });
    }

    /** A replica that stops drops its waiting tasks, and the process goes on. */
    @Test
    void stopClosesAReplacedDatabaseThatIsStillOpen() {
        afterInstallation(background::clear);
        assertThat(disk.openFileCount()).isZero();
    }

    private void afterInstallation(Runnable rest) {
        disk.makeDurableDirectory(FOLDER);
        ReceivedSnapshots received =
                new ReceivedSnapshots(disk, FOLDER, log.log(), new Metrics(), clock);
        try (Backend sent = opener.open(received.path(INDEX))) {
            applyEntry(sent, INDEX);
        }
        Backend old = opener.open(DATABASE);
        applyEntry(old, 1);
        BackendSlot slot = new BackendSlot(old);
        Lessor lessor = Lessor.recover(old, LessorOptions.DEFAULT);
        try (slot;
                KeyValueStore store = KeyValueStore.open(old, lessor, StoreOptions.DEFAULT)) {
            SecureRandom random = new SecureRandom();
            Membership membership = new Membership(old, 1, 1, 1, log.log());
            new StateReplacement(
                            slot,
                            opener,
                            received,
                            DATABASE,
                            new StateReplacement.Dependents(
                                    lessor,
                                    store,
                                    new AlarmStore(old),
                                    new AuthStore(
                                            old,
                                            new SimpleTokens(1, clock, random),
                                            new Passwords(4, random, Runnable::run)),
                                    membership,
                                    new StorageVersionMonitor(
                                            slot, membership, CompatVersion.V3_7, log.log())),
                            background::add,
                            log.log())
                    .install(
                            new Snapshot(
                                    Bytes.EMPTY,
                                    new SnapshotMetadata(ConfState.EMPTY, INDEX, TERM)));
            assertThat(disk.openFileCount())
                    .as("both databases, and the old checksums")
                    .isEqualTo(3);
            rest.run();
        }
    }
}

package dev.plinth.keyspaces.replica;

import static dev.plinth.keyspaces.replica.IncrementalDeleter.PAUSE_NANOS;
import static dev.plinth.keyspaces.replica.IncrementalDeleter.STEP_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.Mapping;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class IncrementalDeleterTest {
    private static final Path FOLDER = Path.of("/data");
    private static final Path FILE = FOLDER.resolve("db");
    private static final int STEPS = 4;
    private static final int BYTES = (int) (STEPS * STEP_BYTES);

    private final SimulatedDisk real = new SimulatedDisk();
    private long nanos;
    private final IncrementalDeleter deleter = deleterOn(real);
    private final Disk disk = new IncrementalDeletionDisk(real, () -> deleter);

    private IncrementalDeleter deleterOn(Disk files) {
        return new IncrementalDeleter(
                files,
                List.of(FOLDER, Path.of("/absent")),
                TestClock.ofNanos(() -> nanos),
                _ -> () -> {},
                new RunningParts(QuietLog.create()));
    }

    @BeforeEach
    void write() throws IOException {
        real.putDurableFile(FILE, new byte[BYTES]);
    }

    private void delete() throws IOException {
        disk.unlink(FILE);
        disk.syncDirectory(FOLDER);
    }

    /** Gives it turns for this time. Returns whether it still has a file. */
    private boolean isBusyAfter(int pauses) {
        for (int i = 0; i < pauses; i++) {
            assertThat(deleter.doWork()).isZero();
            assertThat(deleter.doWork()).isZero();
            nanos += PAUSE_NANOS;
        }
        return deleter.idleNanosMax() != Long.MAX_VALUE;
    }

    private void requireFreedInSteps() {
        assertThat(isBusyAfter(STEPS - 1)).isTrue();
        assertThat(isBusyAfter(1)).isFalse();
        assertThat(real.openFileCount()).isZero();
    }

    /** This much is free once the deleter is empty. */
    private void leaveFree(long bytes) throws IOException {
        real.putDurableFile(FOLDER.resolve("other"), new byte[BYTES]);
        real.faults().capacity(BYTES + bytes);
    }

    @Test
    void deletedFileIsGoneAtOnceAndFreedInSteps() throws IOException {
        delete();
        assertThat(real.list(FOLDER)).isEmpty();
        requireFreedInSteps();
    }

    @Test
    void replacedFileIsFreedInStepsAndItsSuccessorIsWhole() throws IOException {
        real.putDurableFile(FOLDER.resolve("new"), new byte[BYTES + 1]);
        disk.rename(FOLDER.resolve("new"), FILE);
        disk.syncDirectory(FOLDER);
        requireFreedInSteps();
        assertThat(real.content(FILE)).hasSize(BYTES + 1);
    }

    @Test
    void fileThatALossOfPowerBringsBackIsWhole() throws IOException {
        for (long seed = 0; seed < 20; seed++) {
            SimulatedDisk failing = new SimulatedDisk();
            failing.putDurableFile(FILE, new byte[BYTES]);
            try (IncrementalDeleter early = deleterOn(failing)) {
                new IncrementalDeletionDisk(failing, () -> early).unlink(FILE);
                assertThat(early.doWork()).isZero();
                SimulatedDisk after = failing.crash(seed);
                assertThat(after.exists(FILE) ? after.content(FILE).length : BYTES)
                        .isEqualTo(BYTES);
            }
        }
    }

    @Test
    void fileIsFreedInStepsIfItsFolderIsGoneToo() throws IOException {
        disk.unlink(FILE);
        disk.removeDirectory(FOLDER);
        requireFreedInSteps();
    }

    @Test
    void smallFileIsNotKept() throws IOException {
        real.putDurableFile(FILE, new byte[(int) STEP_BYTES]);
        delete();
        assertThat(real.openFileCount()).isZero();
    }

    @Test
    void fileIsNotOpenDuringItsRemovalOnAFileSystemLikeNfs() throws IOException {
        Disk nfs =
                new ForwardingDisk(real) {
                    @Override
                    public DiskFile open(Path path, int mode, OpenFlag... flags)
                            throws IOException {
                        // It does not pass isLastReference on, which therefore fails.
                        return new ForwardingFile(super.open(path, mode, flags)) {};
                    }
                };
        try (IncrementalDeleter remote = deleterOn(nfs)) {
            remote.remove(FILE, () -> assertThat(real.openFileCount()).isZero());
            assertThat(real.openFileCount()).isZero();
        }
    }

    @Test
    void fileStaysWholeIfItsRemovalFails() throws IOException {
        real.faults().fail(CallKind.REMOVE, 1, Errno.EIO);
        assertThatThrownBy(this::delete).isInstanceOf(IOException.class);
        assertThat(real.openFileCount()).isZero();
        assertThat(real.content(FILE)).hasSize(BYTES);
    }

    @Test
    void fileStaysWholeWhileItIsOpenOrMapped() throws IOException {
        Mapping mapping;
        try (DiskFile reader = real.open(FILE, 0, OpenFlag.READ)) {
            delete();
            assertThat(isBusyAfter(2 * STEPS)).isTrue();
            assertThat(reader.size()).isEqualTo(BYTES);
            mapping = reader.map(0, BYTES, false);
        }
        try (mapping) {
            assertThat(isBusyAfter(2 * STEPS)).isTrue();
        }
        requireFreedInSteps();
    }

    @Test
    void fileThatStaysInUseIsLeftToItsUser() throws IOException {
        try (DiskFile reader = real.open(FILE, 0, OpenFlag.READ)) {
            delete();
            nanos += IncrementalDeleter.OTHER_USERS_TIMEOUT_NANOS;
            assertThat(isBusyAfter(1)).isFalse();
            assertThat(reader.size()).isEqualTo(BYTES);
        }
        assertThat(real.openFileCount()).isZero();
    }

    @Test
    void failedStepFreesTheRest() throws IOException {
        delete();
        real.faults().fail(CallKind.TRUNCATE, 1, Errno.EIO);
        assertThat(isBusyAfter(1)).isFalse();
        assertThat(real.openFileCount()).isZero();
    }

    @Test
    void largeBacklogIsFreedWithoutPauses() throws IOException {
        delete();
        leaveFree(2 * BYTES);
        assertThat(deleter.doWork()).isOne();
        assertThat(deleter.doWork()).isOne();
    }

    @Test
    void everythingIsFreedBeforeKeyspacesWouldRefusePuts() throws IOException {
        delete();
        leaveFree(BYTES / 5);
        assertThat(isBusyAfter(1)).isFalse();
        disk.unlink(FOLDER.resolve("other"));
        assertThat(real.openFileCount()).isZero();
    }

    @Test
    void descriptorsAreLimitedAndEndWithTheDeleter() throws IOException {
        for (int i = 0; i <= IncrementalDeleter.FILES_MAX; i++) {
            real.putDurableFile(FILE, new byte[(int) STEP_BYTES + 1]);
            delete();
        }
        assertThat(real.openFileCount()).isEqualTo(IncrementalDeleter.FILES_MAX);
        deleter.close();
        write();
        delete();
        assertThat(real.openFileCount()).isZero();
    }

    @Test
    @Timeout(20)
    void filesOfADeletedReplicaShrinkOnTheSharedThreads() throws Exception {
        Keyspace shop = TestHost.keyspace("shop", 0xabc, 2479, 0);
        try (TestHost host =
                new TestHost(real, FOLDER, new ConcurrentHashMap<>(), "--wal-dir=/logs")) {
            host.replicas.createEmptyFiles(shop, 1);
            List<Path> files =
                    List.of(
                            host.replicas.directory(shop).resolve("member/snap/large"),
                            Path.of("/logs/keyspaces/shop.abc.1/large"));
            for (Path file : files) {
                real.putDurableFile(file, new byte[BYTES]);
            }
            CountDownLatch shrunk = new CountDownLatch(1);
            int cuts = files.size() * (STEPS - 1);
            real.faults()
                    .stall(
                            CallKind.TRUNCATE,
                            path -> path.endsWith("large"),
                            cuts,
                            shrunk::countDown);
            host.replicas.delete(shop.clusterId());
            shrunk.await();
        }
        assertThat(real.openFileCount()).isZero();
    }
}

package dev.plinth.mvcc.backend;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Whatever gives a resting committer work must wake it. */
class RestingCommitterTest {
    private static final long SECOND = 1_000_000_000L;
    private static final byte[] KEY = {1};

    private final Database database;
    private final Backend backend;
    private final AtomicInteger wakeUps = new AtomicInteger();
    private long now;

    RestingCommitterTest() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        database =
                Database.openWithChecksums(
                        disk,
                        Path.of("/data/db"),
                        Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false));
        backend = Backend.open(database, BackendOptions.DEFAULT);
        backend.restWhenIdle();
        backend.committer().onWork(wakeUps::incrementAndGet);
        workUntilRest();
    }

    @AfterEach
    void close() {
        backend.close();
    }

    private void workUntilRest() {
        long limit = now + 10 * SECOND;
        for (long pause = 0; pause <= SECOND; pause = backend.committer().idleNanosMax(now)) {
            now += pause;
            assertThat(now).isLessThan(limit);
            while (backend.committer().doWork(now) > 0) {
                // until nothing is due
            }
        }
        wakeUps.set(0);
    }

    @Test
    void entryBecomesDurable() {
        backend.beginEntry(1, 1);
        backend.put(SchemaBucket.ALARM, KEY, KEY);
        backend.endEntry();
        assertThat(wakeUps).hasPositiveValue();
        workUntilRest();
        assertThat(backend.durableConsistentIndex()).isEqualTo(1);
    }

    @Test
    void commitOfAnotherThreadGetsItsCheckpoint() {
        backend.rewriteRevisions(write -> Backend.bucket(write, SchemaBucket.KEY).put(KEY, KEY));
        assertThat(wakeUps).hasPositiveValue();
        workUntilRest();
        assertThat(backend.flusher().isCheckpointWanted()).isFalse();
    }

    @Test
    void checksOfAReaderExpire() {
        assertThat(database.hasChecks()).isFalse();
        var _ = backend.hash();
        assertThat(database.hasChecks()).isTrue();
        assertThat(wakeUps).hasPositiveValue();
        workUntilRest();
        assertThat(database.hasChecks()).isFalse();
    }
}

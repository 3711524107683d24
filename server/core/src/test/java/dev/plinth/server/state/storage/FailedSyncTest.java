package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** After a failed directory sync, whatever a restarted member finds must survive a power loss. */
class FailedSyncTest {
    private static final Path ROOT = Path.of("/data");
    private static final int SEEDS = 30;

    private SimulatedDisk disk = new SimulatedDisk();

    private DataDir dir() {
        return new DataDir(disk, ROOT, null, QuietLog.create());
    }

    /** Sets a mark, fails the sync that should make it durable, and ends the process. */
    private void failToSet(CallKind kind) throws Exception {
        disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/"));
        dir().prepare();
        disk.faults().fail(kind, 1, Errno.EIO);
        assertThatThrownBy(() -> new RejoinMark(disk, dir()).set(false, "damaged"))
                .hasMessageContaining("EIO");
        disk = disk.kill();
    }

    @Test
    void markSetAgainIsDurable() throws Exception {
        for (CallKind kind : new CallKind[] {CallKind.SYNC, CallKind.SYNC_DIRECTORY}) {
            for (int seed = 0; seed < SEEDS; seed++) {
                failToSet(kind);
                new RejoinMark(disk, dir()).set(true, "other reason");
                boolean wantedVote = new RejoinMark(disk, dir()).wasVoter();
                disk = disk.crash(seed);
                assertThat(new RejoinMark(disk, dir()).isSet()).isTrue();
                assertThat(new RejoinMark(disk, dir()).wasVoter()).isEqualTo(wantedVote);
            }
        }
    }

    @Test
    void fileNamesFoundAtStartupAreDurable() throws Exception {
        for (int seed = 0; seed < SEEDS; seed++) {
            failToSet(CallKind.SYNC_DIRECTORY);
            dir().prepare();
            boolean isFound = new RejoinMark(disk, dir()).isSet();
            assertThat(isFound).isTrue();
            disk = disk.crash(seed);
            assertThat(new RejoinMark(disk, dir()).isSet()).isTrue();
        }
    }
}

package dev.plinth.server.replication.consensus;

import static dev.plinth.server.replication.consensus.ReplayLimit.Need.CHECKPOINT_SOON;
import static dev.plinth.server.replication.consensus.ReplayLimit.Need.NOTHING;
import static dev.plinth.server.replication.consensus.ReplayLimit.Need.SNAPSHOT_AT_NEXT_CHECKPOINT;
import static dev.plinth.server.replication.consensus.ReplayLimit.Need.SNAPSHOT_NOW;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class ReplayLimitTest {
    private static final long MB = 1_000_000;

    private final ReplayLimit limit = new ReplayLimit(20 * MB, 100, 0);

    @Test
    void nobodyWaitsWhileCheckpointsKeepUp() {
        assertThat(limit.check(101, 4 * MB, 100)).isEqualTo(NOTHING);
        assertThat(limit.check(102, 6 * MB, 100)).isEqualTo(SNAPSHOT_AT_NEXT_CHECKPOINT);
        assertThat(limit.check(103, 9 * MB, 100)).isEqualTo(NOTHING);
        assertThat(limit.check(104, 19 * MB, 100)).isEqualTo(CHECKPOINT_SOON);
        assertThat(limit.check(105, 22 * MB, 102)).isEqualTo(SNAPSHOT_AT_NEXT_CHECKPOINT);
    }

    @Test
    void withoutACheckpointTheLimitForcesOne() {
        assertThat(limit.check(101, 6 * MB, 100)).isEqualTo(SNAPSHOT_AT_NEXT_CHECKPOINT);
        assertThat(limit.check(102, 21 * MB, 100)).isEqualTo(SNAPSHOT_NOW);
        assertThat(limit.check(103, 22 * MB, 102)).isEqualTo(NOTHING);
    }

    @Test
    void emptyEntriesCount() {
        long entries = 21 * MB / ReplayLimit.ENTRY_OVERHEAD_BYTES;
        assertThat(limit.check(100 + entries, 0, 100)).isEqualTo(SNAPSHOT_NOW);
    }

    @Test
    void whatTheStartHasLoadedCounts() {
        assertThat(new ReplayLimit(20 * MB, 100, 19 * MB).check(101, 2 * MB, 100))
                .isEqualTo(SNAPSHOT_NOW);
    }

    @Test
    void aLeadersSnapshotBeginsANewCount() {
        assertThat(limit.check(101, 19 * MB, 100)).isEqualTo(SNAPSHOT_AT_NEXT_CHECKPOINT);
        limit.restored(9_000_000, 19 * MB);
        assertThat(limit.check(9_000_001, 22 * MB, 9_000_000)).isEqualTo(NOTHING);
    }
}

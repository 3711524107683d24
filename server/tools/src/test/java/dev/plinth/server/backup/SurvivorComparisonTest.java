package dev.plinth.server.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.tools.backup.BackupComparison;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What {@code util recover} says about the backup, if several clusters have written to it. */
class SurvivorComparisonTest {
    @TempDir Path folder;

    @Test
    void directoryFromBeforeARestoreIsOlderThanTheRestoredCluster() throws IOException {
        try (BackupSite site = new BackupSite(folder)) {
            Cluster original = site.new Cluster();
            original.put("key", "old");
            Member originalLeader = original.startLeader();
            Cluster unrelated = site.new Cluster();
            unrelated.id = "c3";
            unrelated.startLeader();
            assertThat(compare(site, 0xc1).mayBeNewer()).isFalse();

            Cluster restored = original.restored(site.histories().getFirst(), "c2");
            restored.put("key", "new");
            restored.startLeader();

            assertThat(compare(site, 0xc1).mayBeNewer()).isTrue();
            assertThat(compare(site, 0xc1).text())
                    .contains("is newer", "restored", site.histories().getLast());
            assertThat(compare(site, 0xc2).mayBeNewer()).isFalse();

            // The restore was only a trial.
            original.put("key", "later");
            originalLeader.work();
            assertThat(compare(site, 0xc1).mayBeNewer()).isFalse();
        }
    }

    /** Compares a log that is longer than any history. */
    private static BackupComparison compare(BackupSite site, long clusterId) {
        return BackupComparison.of(site.archive(), "the store", clusterId, /* lastIndex= */ 1000);
    }
}

package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.time;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A restore gives what was asked for, or fails and says what there is. */
@Tag("slow")
class RestoreChoiceTest {
    private BackupSite site;
    private Cluster production;
    private Member leader;

    @BeforeEach
    void open(@TempDir Path folder) throws IOException {
        site = new BackupSite(folder);
        production = site.new Cluster();
        leader = production.startLeader();
        production.put("key", "production");
        leader.workFor(10 * MINUTE);
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    /** Like a restored cluster, it has a log of its own. */
    private Member startOther(String id, String value) {
        Cluster other = site.new Cluster();
        other.id = id;
        other.put("key", value);
        return other.startLeader();
    }

    @Test
    void idleClusterCanBeRestoredUpToItsLastHeartbeatAndNoFurther() throws IOException {
        assertThat(site.get("", time(site.millis - MINUTE), "key")).isEqualTo("production");
        assertThatThrownBy(() -> site.get("", time(site.millis + MINUTE), "key"))
                .hasMessageContainingAll(
                        "does not have", "The last moment before it is revision 2 at");
    }

    @Test
    void timeJustAfterTheLastWriteGivesThatWithAWarning() throws IOException {
        production.put("key", "last");
        long noted = site.millis + 100;
        leader.work();
        assertThat(site.get("", time(noted), "key")).isEqualTo("last");
        assertThat(site.warnings).singleElement().asString().contains("ends shortly before");
    }

    @Test
    void historyWithoutACopyIsNotPassedOver() throws IOException {
        production.members.clear();
        for (int i = 0; i < 30; i++) {
            production.put("key", "x".repeat(1000));
        }
        Member next = production.start();
        next.leads = true;
        while (site.target.names("/drafts/").isEmpty()) {
            next.step();
        }
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContainingAll("has no complete copy", "changes up to revision 32");
        assertThat(site.get(site.histories().getFirst(), RestoreGoal.NEWEST, "key"))
                .isEqualTo("production");
    }

    @Test
    void drillIsNeverTakenForProduction() throws IOException {
        long before = site.millis - MINUTE;
        startOther("d2", "drill").workFor(5 * MINUTE);
        for (RestoreGoal goal :
                new RestoreGoal[] {RestoreGoal.NEWEST, time(site.millis - MINUTE)}) {
            assertThatThrownBy(() -> site.get("", goal, "key"))
                    .hasMessageContainingAll("--history", "of cluster c1", "of cluster d2");
        }
        assertThat(site.get("", time(before), "key")).isEqualTo("production");
    }

    @Test
    void historiesThatPartWithinTheWantedMillisecondNeedAChoice() throws IOException {
        production.put("key", "common");
        long shared = site.millis;
        leader.work();
        // The fork applies the common entry, and production its next one, at the shared time.
        site.jumpMillis = shared - site.millis;
        Cluster fork = production.fork();
        Member forked = fork.startLeader();
        fork.put("key", "fork");
        forked.work();
        site.jumpMillis = shared - site.millis - 10;
        production.put("key", "production only");
        site.jumpMillis = 10_000;
        production.put("key", "later");
        leader.work();

        assertThat(site.get(site.histories().getFirst(), time(shared), "key"))
                .isEqualTo("production only");
        assertThat(site.get(site.histories().getLast(), time(shared), "key")).isEqualTo("common");
        assertThatThrownBy(() -> site.get("", time(shared), "key"))
                .hasMessageContaining("--history");
    }

    @Test
    void heartbeatShowsThatADrillWithTheSameClusterIdIsNoSuccessor() throws IOException {
        startOther("c1", "drill");
        leader.workFor(MINUTE);
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining("--history");
    }

    /** A restore resets the index, so the old data directories are far ahead of the new cluster. */
    @Test
    void clusterFromBeforeARestoreThatRanAgainIsNotTakenForTheNewest() throws IOException {
        production.members.clear();
        Member restored = startOther("c1", "restored");
        for (int i = 0; i < 20; i++) {
            production.commit(_ -> {});
        }
        production.startLeader();
        restored.workFor(3 * MINUTE);

        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining("--history");
    }

    @Test
    void lastUploadOfADeposedLeaderBeforeAGapNeedsNoChoice() throws IOException {
        production.put("key", "uploaded late");
        production.members.clear();
        for (int i = 0; i < 30; i++) {
            production.put("key", "x".repeat(1000));
        }
        production.put("key", "newest");
        production.startLeader();
        site.millis += MINUTE;
        leader.leads = false;
        leader.work();

        assertThat(site.get("", revision(3), "key")).isEqualTo("uploaded late");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("newest");
    }

    @Test
    void restoredClusterIsTheNewestWhateverItsClockSays() throws IOException {
        site.jumpMillis = -24 * HOUR;
        Cluster restored = production.restored("", "d2");
        restored.put("key", "restored");
        restored.startLeader();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("restored");
        assertThat(site.warnings).isEmpty();
    }

    @Test
    void timeThatAClockHasShownTwiceIsRefused() throws IOException {
        long early = site.millis - 8 * MINUTE;
        long twice = site.millis - 2 * MINUTE;
        site.jumpMillis = -5 * MINUTE;
        production.put("key", "set back");
        leader.workFor(10 * MINUTE);
        assertThatThrownBy(() -> site.get("", time(twice), "key"))
                .hasMessageContainingAll("the clock went back", "--to-revision");
        assertThat(site.get("", time(early), "key")).isEqualTo("production");
        assertThat(site.get("", revision(3), "key")).isEqualTo("set back");
    }

    /** With an upload in between, the names of the deltas show the wrong time. */
    @ParameterizedTest
    @CsvSource({"24, true", "24, false", "-24, true", "-24, false"})
    void timesThatAWrongClockHasJumpedOverCanBeRestored(int hours, boolean uploadsMeanwhile)
            throws IOException {
        long before = site.millis - 5 * MINUTE;
        site.jumpMillis = hours * HOUR;
        production.put("key", "wrong clock");
        if (uploadsMeanwhile) {
            leader.workFor(MINUTE);
        }
        site.jumpMillis = 0;
        production.put("key", "wanted");
        long after = site.millis + 5;
        production.put("key", "too new");
        leader.workFor(5 * MINUTE);

        assertThat(site.get("", time(before), "key")).isEqualTo("production");
        assertThat(site.get("", time(after), "key")).isEqualTo("wanted");
        assertThat(site.get("", time(site.millis - 2 * MINUTE), "key")).isEqualTo("too new");
    }

    @Test
    void historyThatBeganWithAClockAheadHasTheTimesAfterTheCorrection() throws IOException {
        site.target.objects.clear();
        Cluster cluster = site.new Cluster();
        site.jumpMillis = 24 * HOUR;
        Member first = cluster.startLeader();
        site.jumpMillis = 0;
        cluster.put("key", "wanted");
        first.workFor(3 * MINUTE);

        assertThat(site.get("", time(site.millis - MINUTE), "key")).isEqualTo("wanted");
    }

    @Test
    void timeDuringACrashWarnsOfChangesThatWereAppliedAgain() throws IOException {
        production.put("key", "acknowledged");
        long down = site.millis + MINUTE;
        production.members.clear();
        site.millis += HOUR;
        production.startLeader();
        assertThat(site.get("", time(down), "key")).isEqualTo("production");
        assertThat(site.warnings).singleElement().asString().contains("revisions up to 3");
    }
}

package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static dev.plinth.server.backup.BackupSite.revision;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member that the alarm CORRUPT suspects does not replace good copies with its own keys. */
class SuspectBackupTest {
    private BackupSite site;
    private Cluster cluster;

    @BeforeEach
    void open(@TempDir Path folder) throws IOException {
        site = new BackupSite(folder);
        site.schedule = BackupSite.schedule(1000, HOUR, 2 * HOUR, 1, 1024);
        cluster = site.new Cluster();
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    private List<String> copies() {
        return site.target.names("/copies/");
    }

    private void copySomeParts(Member member) {
        for (int i = 0; i < 40; i++) {
            cluster.put("key" + i, "x".repeat(200));
        }
        member.leads = true;
        while (site.target.names("/parts/").size() < 3) {
            member.step();
        }
    }

    @Test
    void suspectNeitherMakesNorDeletesCopies_untilTheAlarmIsDisarmed() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "first");
        leader.workFor(70 * MINUTE);
        cluster.put("key", "second");
        List<String> before = copies();
        assertThat(before).hasSize(2);

        cluster.suspects.add(leader);
        leader.workFor(4 * HOUR);

        assertThat(copies()).isEqualTo(before);
        assertThat(leader.backup.status().problems())
                .singleElement()
                .asString()
                .contains("cannot make a full copy", "CORRUPT");
        assertThat(site.get("", revision(2), "key")).isEqualTo("first");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("second");

        cluster.suspects.clear();
        leader.workFor(MINUTE);

        assertThat(copies()).hasSize(2).doesNotContain(before.getFirst());
        assertThat(leader.backup.status().problems()).isEmpty();
    }

    @Test
    void requestedCopyWaitsForTheEndOfTheAlarm_butChangesDoNot() throws IOException {
        Member leader = cluster.startLeader();
        cluster.suspects.add(leader);

        long index = leader.backup.requestBackupNow(true);
        leader.work();

        assertThat(leader.backup.status().checkedIndex()).isGreaterThanOrEqualTo(index);
        assertThat(leader.backup.status().copyIndex()).isLessThan(index);
        assertThat(leader.backup.status().problems()).hasSize(1);
        cluster.suspects.clear();
        leader.workFor(MINUTE);
        assertThat(leader.backup.status().copyIndex()).isGreaterThanOrEqualTo(index);
    }

    @Test
    void failureEndsWithTheAlarm_evenIfTheReasonForTheCopyHasGone() {
        Member leader = cluster.startLeader();
        cluster.suspects.add(leader);
        site.jumpMillis = 2 * HOUR;
        leader.workFor(2 * MINUTE);
        assertThat(leader.backup.status().problems()).hasSize(1);

        site.jumpMillis = 0;
        cluster.suspects.clear();
        leader.workFor(MINUTE);

        assertThat(leader.backup.status().problems()).isEmpty();
    }

    @Test
    void copyInProgressIsGivenUp() throws IOException {
        Member leader = cluster.start();
        copySomeParts(leader);

        cluster.suspects.add(leader);
        leader.workFor(MINUTE);

        assertThat(copies()).isEmpty();
        assertThat(leader.backup.status().copiedParts()).isNegative();
        cluster.suspects.clear();
        leader.workFor(MINUTE);
        assertThat(copies()).singleElement().asString().doesNotEndWith("_resumed");
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(leader.state());
    }

    @Test
    void resumedCopyIsGivenUpIfTheAlarmComesLater() throws IOException {
        Member suspect = cluster.start();
        Member successor = cluster.start();
        copySomeParts(suspect);
        suspect.leads = false;
        suspect.work();
        successor.leads = true;
        while (site.target.names("/parts/").size() < 5) {
            successor.step();
        }
        assertThat(successor.backup.status().copiedParts()).isEqualTo(5);

        cluster.suspects.add(suspect);
        successor.workFor(MINUTE);

        assertThat(copies()).singleElement().asString().doesNotEndWith("_resumed");
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(successor.state());
    }

    @Test
    void successorOfASuspectDoesNotResumeItsCopy() throws IOException {
        Member suspect = cluster.start();
        Member successor = cluster.start();
        copySomeParts(suspect);

        cluster.suspects.add(suspect);
        suspect.leads = false;
        suspect.work();
        successor.leads = true;
        successor.work();

        assertThat(copies()).singleElement().asString().doesNotEndWith("_resumed");
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(successor.state());
    }
}

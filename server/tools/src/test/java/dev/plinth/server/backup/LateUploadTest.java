package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.bytes;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.time;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A deposed leader's last upload makes its segment longer than the segment of its successor. */
class LateUploadTest {
    private static final RestoreGoal REPORTED = revision(2);
    private static final long KEYSPACE_ID = 0x10000000aL;

    private BackupSite site;
    private Cluster cluster;

    @BeforeEach
    void open(@TempDir Path folder) throws IOException {
        site = new BackupSite(folder);
        cluster = site.new Cluster();
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    /** Starts and returns a new leader. It uploads revision 2, and the old one then revision 3. */
    private Member depose(Member old) {
        Member successor = cluster.startLeader();
        cluster.put("key", "reported");
        successor.work();
        cluster.put("key", "late");
        old.leads = false;
        old.work();
        assertThat(successor.metric("revision")).isEqualTo(2);
        return successor;
    }

    /** Starts a leader that has begun to upload changes, but has not made a full copy. */
    private Member startLeaderWithoutCopy() {
        Member leader = cluster.start();
        leader.leads = true;
        assertThat(leader.backup.upload()).isTrue();
        return leader;
    }

    @Test
    void reportedRevisionNeedsOnlyTheKeyOfTheSuccessor() throws IOException {
        site.useKeys("ab".repeat(32));
        Member old = cluster.startLeader();
        site.useKeys("cd".repeat(32));
        Member successor = cluster.startLeader();
        cluster.put("key", "reported");
        // Both end an object here, so the names alone show that they have the same log.
        successor.work();
        old.work();
        cluster.put("key", "late");
        old.leads = false;
        old.work();

        assertThat(successor.metric("revision")).isEqualTo(2);
        assertThat(site.get("", REPORTED, "key")).isEqualTo("reported");
    }

    @Test
    void onlyCopyCanBeRestoredAlthoughItsHistoryIsShorter() throws IOException {
        depose(startLeaderWithoutCopy());

        assertThat(site.get("", REPORTED, "key")).isEqualTo("reported");
        String shorter = site.histories().getLast();
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContainingAll("--history", shorter);
        assertThat(site.get(shorter, RestoreGoal.NEWEST, "key")).isEqualTo("reported");
    }

    @Test
    void onlyCopyCanBeRestoredWhileAThirdLeaderContinuesTheLongerSegment() throws IOException {
        depose(startLeaderWithoutCopy());
        Member third = startLeaderWithoutCopy();

        assertThat(site.get("", REPORTED, "key")).isEqualTo("reported");

        third.work();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("late");
    }

    @Test
    void newestStateIncludesTheLateUpload() throws IOException {
        depose(cluster.startLeader());

        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("late");
        assertThat(site.warnings).isEmpty();
    }

    @Test
    void laterTimeOfAnIdleKeyspaceIncludesTheLateUpload() throws IOException {
        depose(cluster.startLeader());
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.allowIdleEnd();

        assertThat(choice.choose("", time(site.millis + HOUR), site::warn).last().revision())
                .isEqualTo(3);
    }

    @Test
    void laterTimeOfAnIdleKeyspaceNeedsAChoiceIfTheLateUploadIsUnreadable() throws IOException {
        site.useKeys("ab".repeat(32));
        Member old = cluster.startLeader();
        site.useKeys("cd".repeat(32));
        depose(old);
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.allowIdleEnd();
        RestoreGoal later = time(site.millis + HOUR);

        assertThatThrownBy(() -> choice.choose("", later, site::warn))
                .hasMessageContaining("choose one with --history");
        assertThat(choice.choose(site.histories().getLast(), later, site::warn).last().revision())
                .isEqualTo(2);
    }

    @Test
    void unreadableLateUploadStillNeedsAChoiceAfterTheKeyspaceWasRestored() throws IOException {
        cluster.id = Long.toHexString(KEYSPACE_ID);
        site.useKeys("ab".repeat(32));
        Member old = cluster.startLeader();
        site.useKeys("cd".repeat(32));
        depose(old);
        RestoreGoal later = time(site.millis + HOUR);
        site.millis += 2 * HOUR;
        Cluster restored = site.new Cluster();
        restored.id = Long.toHexString(Lineage.next(KEYSPACE_ID, "content"));
        restored.startLeader();
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.restrictToKeyspace(restored.id);
        choice.allowIdleEnd();

        assertThatThrownBy(() -> choice.choose("", later, site::warn))
                .hasMessageContaining("choose one with --history");
    }

    @Test
    void warningNamesTheLateUploadIfItMayHaveMoreOfTheRevision() throws IOException {
        Member old = cluster.startLeader();
        Member successor = cluster.startLeader();
        cluster.put("key", "reported");
        successor.work();
        // Like a lease's grant or a change of a user, this entry does not raise the revision.
        cluster.commit(_ -> {});
        old.leads = false;
        old.work();
        String longer = site.histories().getFirst();

        long reached = site.replay("", REPORTED, new KeyCollector(bytes("key"), false)).index();

        assertThat(site.warnings).singleElement(STRING).contains("--history " + longer);
        assertThat(site.replay(longer, REPORTED, new KeyCollector(bytes("key"), false)).index())
                .isEqualTo(reached + 1);
        assertThat(site.warnings).hasSize(1);
    }

    @Test
    void earlierRevisionNeedsNoWarning() throws IOException {
        depose(cluster.startLeader());

        assertThat(site.get("", revision(1), "key")).isEmpty();
        assertThat(site.warnings).isEmpty();
    }

    @Test
    void refusalOfALaterTimeNamesTheLateUpload() {
        depose(cluster.startLeader());

        assertThatThrownBy(() -> site.get("", time(site.millis + HOUR), "key"))
                .hasMessageContaining("The last moment before it is revision 3");
    }

    @Test
    void nameOfTheHistoryStillMeansTheLongerOneAfterANewHistoryHasBegun() throws IOException {
        cluster.startLeader();
        String name = site.histories().getFirst();
        depose(cluster.startLeader());
        site.new Cluster().startLeader();

        assertThat(site.get(name, RestoreGoal.NEWEST, "key")).isEqualTo("late");
        HistoryChoice choice = new HistoryChoice(site.archive());
        assertThat(choice.withoutSuperseded(choice.named("")))
                .map(each -> each.last().revision())
                .containsExactly(3L, 1L);
    }

    @Test
    void oneHistoryRemainsOnceTheSuccessorHasCaughtUp() throws IOException {
        depose(cluster.startLeader()).work();

        assertThat(site.histories()).hasSize(1);
    }
}

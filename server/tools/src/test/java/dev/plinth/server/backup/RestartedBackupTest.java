package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.bytes;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.time;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A restart costs neither a gap nor a full copy. */
class RestartedBackupTest {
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

    @Test
    void changesThatWereNotUploadedSurviveRestarts() throws IOException {
        Member leader = cluster.startLeader();
        Map<Long, String> states = new TreeMap<>();
        long between = 0;
        for (int round = 1; round <= 3; round++) {
            long lease = round;
            cluster.commit(each -> each.store.lessor().grant(lease, 60, 0));
            cluster.commit(each ->
                    each.backend.put(SchemaBucket.AUTH_USERS, bytes("u" + lease), bytes("v")));
            cluster.commit(
                    each -> each.write(txn -> txn.put(bytes("key"), bytes("leased"), lease)));
            states.put(leader.store.currentRevision(), leader.state());
            between = site.millis;
            leader.backend.forceCommit();
            cluster.commit(each -> each.store.lessor().revoke(lease, each.store::deleteAll));
            states.put(leader.store.currentRevision(), leader.state());
            cluster.put("other", "value");
            site.millis += HOUR;
            leader = cluster.restart(leader);
            if (round != 2) {
                leader.work();
            }
        }
        assertThat(site.histories()).hasSize(1);
        assertThat(site.target.names("/copies/")).hasSize(1);
        assertThat(site.verify("").spans()).hasSize(1);
        for (Map.Entry<Long, String> state : states.entrySet()) {
            assertThat(site.restore("", revision(state.getKey()))).isEqualTo(state.getValue());
        }
        assertThat(site.get("", time(between), "key")).isEqualTo("leased");
    }

    @Test
    void journalFileFollowsARingThatWrapsManyTimes() throws IOException {
        Member leader = cluster.startLeader();
        for (int i = 0; i < 200; i++) {
            cluster.put("key", "x".repeat(300) + i);
            if (i % 7 == 0) {
                leader.work();
            }
            if (i % 5 == 0) {
                leader.backend.forceCommit();
            }
        }
        assertThat(site.disk.status(leader.directory.resolve("backup-journal")).sizeBytes())
                .isLessThan(4096);
        leader = cluster.restart(leader);
        leader.work();
        assertThat(site.histories()).hasSize(1);
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(leader.state());
    }

    @Test
    void changesThatACompactionHasDeletedBeginANewHistory() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("gone", "value");
        leader.work();
        cluster.commit(each -> each.write(txn -> txn.deleteRange(bytes("gone"), null)));
        cluster.put("key", "value");
        cluster.commit(each -> each.store.compact(4));
        leader.compactAll();
        cluster.restart(leader).work();
        assertThat(site.histories()).hasSize(2);
        assertThat(site.get("", RestoreGoal.NEWEST, "gone")).isEmpty();
    }

    @Test
    void tornJournalFileOnlyCostsANewHistory() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "value");
        leader.backend.forceCommit();
        try (DiskFile file =
                site.disk.open(leader.directory.resolve("backup-journal"), 0, OpenFlag.WRITE)) {
            file.ftruncate(file.size() - 1);
        }
        cluster.restart(leader).work();
        assertThat(site.histories()).hasSize(2);
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("value");
    }

    private void copySome(Member member, int parts) {
        member.leads = true;
        while (site.target.names("/parts/").size() < parts) {
            member.step();
        }
    }

    @Test
    void interruptedCopyIsResumedAfterEachRestart() throws IOException {
        Member member = cluster.start();
        for (int i = 0; i < 40; i++) {
            cluster.put("key" + i, "x".repeat(200));
        }
        copySome(member, 3);
        cluster.put("key0", "meanwhile");
        member = cluster.restart(member);
        copySome(member, 6);
        member = cluster.restart(member);
        member.work();
        member.workFor(BackupSite.MINUTE);
        assertThat(site.target.names("/copies/")).singleElement().asString().endsWith("_resumed");
        assertThat(site.target.names("/parts/")).hasSizeLessThan(13);
        assertThat(site.target.names("/drafts/")).isEmpty();
        assertThat(site.verify("").problems()).isEmpty();
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(member.state());
    }

    /** The first leader has compacted a deletion away, while the second still has the old value. */
    @Test
    void resumedCopyWaitsForCompactions() throws IOException {
        Member first = cluster.start();
        Member second = cluster.start();
        cluster.put("gone", "once");
        for (int i = 0; i < 20; i++) {
            cluster.put("key" + i, "x".repeat(200));
        }
        cluster.commit(each -> each.write(txn -> txn.deleteRange(bytes("gone"), null)));
        cluster.put("last", "value");
        cluster.commit(each -> each.store.compact(each.store.currentRevision()));
        first.compactAll();
        copySome(first, 2);
        first.leads = false;
        first.work();
        second.leads = true;
        second.work();
        assertThat(site.target.names("/copies/")).isEmpty();
        second.compactAll();
        second.work();
        assertThat(site.target.names("_resumed")).hasSize(1);
        assertThat(
                        List.of(
                                site.get("", RestoreGoal.NEWEST, "gone"),
                                site.get("", RestoreGoal.NEWEST, "last")))
                .containsExactly("", "value");
    }
}

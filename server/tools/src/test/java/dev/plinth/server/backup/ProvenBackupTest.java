package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static dev.plinth.server.backup.BackupSite.revision;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The revision that a member reports can be restored with its key, and it heals what is lost. */
class ProvenBackupTest {
    private static final String KEY = "ab".repeat(32);
    private static final String OTHER_KEY = "cd".repeat(32);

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

    private void put(Member leader, String value) {
        cluster.put("key", value);
        leader.work();
    }

    private static void handOver(Member from, Member to) {
        from.leads = false;
        from.work();
        to.leads = true;
        to.term++;
        to.work();
    }

    @Test
    void uploadsToAnUnmountedVolumeDoNotCountAndAreRepeated() throws IOException {
        Member leader = cluster.startLeader();
        put(leader, "before");
        Map<String, byte[]> volume = new TreeMap<>(site.target.objects);
        site.target.objects.clear();
        put(leader, "while away");
        put(leader, "still away");
        assertThat(leader.metric("revision")).isZero();
        assertThat(leader.lagSeconds()).isPositive();
        assertThat(leader.backup.status().problems())
                .singleElement()
                .asString()
                .contains("mounted");
        assertThat(site.target.names("/parts/")).isEmpty();
        site.target.objects.clear();
        site.target.objects.putAll(volume);
        put(leader, "after");
        assertThat(leader.metric("revision")).isEqualTo(5);
        assertThat(leader.metric("losses_total")).isOne();
        assertThat(site.get("", revision(3), "key")).isEqualTo("while away");
        assertThat(site.target.names("/copies/")).hasSize(1);
    }

    @Test
    void lostAndDamagedDeltasComeBackFromTheJournal() throws IOException {
        Member leader = cluster.startLeader();
        for (int revision = 2; revision < 6; revision++) {
            put(leader, "value" + revision);
        }
        Objects.requireNonNull(site.target.objects.get(site.target.names("/changes/").get(0)))[
                        20] ^=
                1;
        site.target.objects.remove(site.target.names("/changes/").get(2));
        leader.workFor(5 * MINUTE);
        assertThat(site.log.text()).contains("objects of the backup are missing");
        assertThat(site.verify("").problems()).isEmpty();
        assertThat(site.get("", revision(4), "key")).isEqualTo("value4");
        assertThat(site.target.names("/copies/")).hasSize(1);
    }

    @Test
    void lossBeyondTheJournalLowersTheRevisionUntilANewCopyIsThere() throws IOException {
        Member leader = cluster.startLeader();
        for (int i = 0; i < 30; i++) {
            put(leader, "x".repeat(1000));
        }
        site.target.objects.remove(site.target.names("/changes/").get(1));
        site.target.refuses = () -> true;
        leader.workFor(2 * MINUTE);
        assertThat(leader.metric("revision")).isEqualTo(2);
        assertThat(leader.lagSeconds()).isPositive();
        site.target.refuses = () -> false;
        leader.workFor(MINUTE);
        assertThat(leader.metric("revision")).isEqualTo(31);
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(leader.state());
    }

    @Test
    void damagedPartIsFoundAndItsCopyReplaced() throws IOException {
        cluster.put("key", "value");
        Member leader = cluster.start();
        leader.leads = true;
        while (site.target.names("/parts/").isEmpty()) {
            leader.step();
        }
        Objects.requireNonNull(site.target.objects.get(site.target.names("/parts/").getFirst()))[
                        20] ^=
                1;
        leader.workFor(MINUTE);
        assertThat(site.target.names("/copies/")).hasSize(2);
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("value");
    }

    @Test
    void leaderWithAnotherKeyWarnsAndReportsOnlyItsOwnCopy() throws IOException {
        site.useKeys(KEY);
        Member first = cluster.startLeader();
        site.useKeys(OTHER_KEY);
        Member other = cluster.start();
        put(first, "one");
        first.leads = false;
        other.leads = true;
        while (other.metric("revision") == 0) {
            other.step();
        }
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("one");
        assertThat(site.log.text()).contains("a key that this member lacks");
        put(other, "two");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("two");
        site.useKeys(KEY);
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining("is encrypted with the key");
        handOver(other, first);
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("two");
        assertThat(site.verify("").problems()).isEmpty();
    }

    @Test
    void leaderWithoutAKeyStoresNothingAndLeavesNoGap() throws IOException {
        Member keyless = cluster.start();
        site.useKeys(KEY);
        Member first = cluster.startLeader();
        handOver(first, keyless);
        put(keyless, "secret");
        assertThat(site.target.objects.keySet()).allMatch(name -> name.contains("-encrypted/"));
        assertThat(keyless.metric("revision")).isZero();
        assertThat(site.log.text()).contains("has no --backup-key-file");
        handOver(keyless, first);
        assertThat(site.get("", revision(2), "key")).isEqualTo("secret");
    }

    @Test
    void historyFromBeforeTheEncryptionIsIntact() throws IOException {
        Member plain = cluster.startLeader();
        put(plain, "clear");
        site.useKeys(KEY);
        handOver(plain, cluster.start());
        assertThat(site.histories()).hasSize(2);
        for (String history : site.histories()) {
            assertThat(site.verify(history).problems()).isEmpty();
            assertThat(site.verify(history).spans()).hasSize(1);
        }
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("clear");
    }

    @Test
    void revisionStopsRisingIfTheChecksDo() {
        Member leader = cluster.startLeader();
        site.millis += HOUR;
        cluster.put("key", "value");
        assertThat(leader.backup.upload()).isTrue();
        assertThat(leader.metric("revision")).isOne();
        leader.work();
        assertThat(leader.metric("revision")).isEqualTo(2);
    }

    @Test
    void hurryUploadsChecksAndCopiesBeforeTheirTime() throws IOException {
        site.schedule = BackupSite.schedule(HOUR, 6 * HOUR, 72 * HOUR, 3, 1024);
        Member leader = cluster.startLeader();
        put(leader, "first");
        put(leader, "waits");
        assertThat(leader.metric("revision")).isLessThan(3);
        long index = leader.backup.requestBackupNow(false);
        leader.work();
        assertThat(leader.backup.status().checkedIndex()).isGreaterThanOrEqualTo(index);
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("waits");
        assertThat(site.target.names("/copies/")).hasSize(1);
        index = leader.backup.requestBackupNow(true);
        leader.work();
        assertThat(leader.backup.status().copyIndex()).isGreaterThanOrEqualTo(index);
        assertThat(site.target.names("/copies/")).hasSize(2);
    }
}

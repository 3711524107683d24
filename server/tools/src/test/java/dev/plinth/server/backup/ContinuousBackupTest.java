package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.bytes;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.schedule;
import static dev.plinth.server.backup.BackupSite.time;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What members write, whatever happens to them and to the target. */
class ContinuousBackupTest {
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

    /** Copies are made all the time here, so they overlap with writes and compactions. */
    @Test
    void restoresHaveTheHashLeasesAndUsersOfTheCluster() throws IOException {
        site.schedule = schedule(1, 200, 72 * HOUR, 3, 256);
        Member leader = cluster.startLeader();
        Member follower = cluster.start();
        Random random = new Random(Long.getLong("plinth.seed", 1));
        site.target.refuses = () -> random.nextInt(60) == 0;
        site.target.losesResponse = () -> random.nextInt(60) == 0;
        NavigableMap<Long, String> states = new TreeMap<>();
        for (int i = 0; i < 300; i++) {
            cluster.commit(randomChange(random, leader.store));
            states.put(leader.store.currentRevision(), leader.state());
            if (i % 50 == 49) {
                leader.leads = !leader.leads;
                follower.leads = !leader.leads;
            }
            for (Member member : cluster.members) {
                member.store.compactor().doWork(0);
                member.step();
            }
        }
        site.target.refuses = () -> false;
        site.target.losesResponse = () -> false;
        cluster.members.forEach(Member::work);
        assertThat(site.histories()).hasSize(1);
        assertThat(site.target.names("/copies/")).hasSizeGreaterThan(3);
        for (int i = 0; i < Integer.getInteger("plinth.restores", 8); i++) {
            long revision = random.nextLong(states.firstKey(), states.lastKey() + 1);
            assertThat(site.restore("", revision(revision))).isEqualTo(states.get(revision));
        }
    }

    private static Consumer<Member> randomChange(Random random, KeyValueStore now) {
        byte[] key = bytes("key" + random.nextInt(20));
        byte[] value = bytes("value" + random.nextLong());
        long lease = 1L + random.nextInt(3);
        boolean hasLease = now.lessor().exists(lease);
        long compact = now.currentRevision() - random.nextInt(4);
        return switch (random.nextInt(12)) {
            case 0 -> member -> member.write(txn -> txn.deleteRange(key, bytes("key9")));
            case 1 ->
                    hasLease
                            ? member -> member.store.lessor().revoke(lease, member.store::deleteAll)
                            : member -> member.store.lessor().grant(lease, 60, 0);
            case 2 -> member -> member.backend.put(SchemaBucket.AUTH_USERS, key, value);
            case 3 -> member -> member.backend.delete(SchemaBucket.AUTH_USERS, key);
            case 4 ->
                    compact > Math.max(0, now.compactRevision())
                            ? member -> member.store.compact(compact)
                            : _ -> {};
            default -> member -> member.write(txn -> txn.put(key, value, hasLease ? lease : 0));
        };
    }

    @Test
    void keyThatIsCompactedAwayDuringACopyStaysDeleted() throws IOException {
        Member member = cluster.start();
        cluster.put("gone", "once");
        for (int i = 0; i < 60; i++) {
            cluster.put("other" + i, "value");
        }
        cluster.commit(each -> each.write(txn -> txn.deleteRange(bytes("gone"), null)));
        cluster.put("last", "value");
        member.leads = true;
        while (site.target.names("/parts/").isEmpty()) {
            member.step();
        }
        cluster.commit(each -> each.store.compact(each.store.currentRevision()));
        member.compactAll();
        member.work();
        assertThat(site.target.names("/parts/")).hasSizeGreaterThan(2);
        assertThat(site.get("", RestoreGoal.NEWEST, "gone")).isEmpty();
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(member.state());
    }

    @Test
    void changesWaitForTheIntervalAndNoLonger() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "first");
        leader.work();
        cluster.put("key", "second");
        assertThat(leader.backup.upload()).isFalse();
        site.millis += 989;
        assertThat(leader.backup.upload()).isFalse();
        assertThat(leader.lagSeconds()).isEqualTo(0.989);
        site.millis += 1;
        assertThat(leader.backup.upload()).isTrue();
        assertThat(leader.lagSeconds()).isZero();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("second");
    }

    @Test
    void successorUploadsWhatADeadLeaderDidNot() throws IOException {
        Member successor = cluster.start();
        Member leader = cluster.startLeader();
        cluster.put("key", "not uploaded");
        long millis = site.millis;
        cluster.members.remove(leader);
        cluster.put("key", "later");
        successor.leads = true;
        successor.work();
        assertThat(site.target.names("/copies/")).hasSize(1);
        assertThat(site.get("", time(millis), "key")).isEqualTo("not uploaded");
        assertThat(site.get("", time(millis - 1), "key")).isEmpty();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("later");
    }

    @Test
    void deposedLeaderThatStillUploadsDoesNoHarm() throws IOException {
        Member successor = cluster.start();
        Member deposed = cluster.startLeader();
        successor.leads = true;
        for (int i = 0; i < 12; i++) {
            cluster.put("key", "value" + i);
            (i % 3 == 0 ? deposed : successor).work();
        }
        String history = site.histories().getFirst();
        assertThat(site.verify(history).problems()).isEmpty();
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(successor.state());
    }

    @Test
    void leaderThatLosesItsQuorumUploadsItsLastChanges() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "last");
        leader.leads = false;
        leader.backup.upload();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("last");
    }

    /** The fork replays the same log, so its journal has the last entry of the history. */
    @Test
    void forkGetsItsOwnHistoryAndARestoreAsksWhichOne() throws IOException {
        Member original = cluster.startLeader();
        cluster.put("key", "common");
        original.work();
        Cluster fork = cluster.fork();
        Member forked = fork.startLeader();
        fork.put("key", "fork");
        forked.work();
        site.millis += 10_000;
        cluster.put("key", "original");
        original.work();
        List<String> histories = site.histories();
        assertThat(site.get(histories.get(0), revision(3), "key")).isEqualTo("original");
        assertThat(site.get(histories.get(1), revision(3), "key")).isEqualTo("fork");
        for (RestoreGoal goal : List.of(RestoreGoal.NEWEST, revision(3))) {
            assertThatThrownBy(() -> site.get("", goal, "key"))
                    .hasMessageContainingAll("--history", histories.get(0), histories.get(1));
        }
    }

    @Test
    void restartedClusterNeedsNoChoiceOfHistory() throws IOException {
        Member before = cluster.startLeader();
        cluster.put("key", "before");
        before.work();
        cluster.members.clear();
        long down = site.millis;
        site.millis += HOUR;
        Member after = cluster.startLeader();
        cluster.put("key", "after");
        after.work();
        assertThat(site.get("", time(down), "key")).isEqualTo("before");
        assertThat(site.get("", revision(2), "key")).isEqualTo("before");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("after");
    }

    @Test
    void shortOutageShowsAndLosesNothing() throws IOException {
        Member leader = cluster.startLeader();
        site.target.isDown = true;
        for (int i = 0; i < 10; i++) {
            cluster.put("key", "value" + i);
            leader.work();
        }
        assertThat(leader.lagSeconds()).isGreaterThan(18);
        assertThat(leader.metric("failures_total")).isGreaterThanOrEqualTo(10);
        assertThat(site.log.text().split("upload changes", -1)).hasSize(2);
        site.target.isDown = false;
        leader.work();
        assertThat(leader.lagSeconds()).isZero();
        assertThat(site.log.text()).contains("the backup works again");
        assertThat(site.get("", revision(5), "key")).isEqualTo("value3");
    }

    @Test
    void outageBeyondTheBufferLeavesAGapAndHeals() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "before");
        leader.work();
        site.target.isDown = true;
        for (int i = 0; i < 30; i++) {
            cluster.put("key", "x".repeat(1000));
            leader.work();
        }
        assertThat(leader.lagSeconds()).isGreaterThan(58);
        long inGap = site.millis;
        site.target.isDown = false;
        leader.work();
        assertThat(leader.lagSeconds()).isZero();
        assertThat(site.log.text()).contains("--backup-buffer-bytes");
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(leader.state());
        assertThatThrownBy(() -> site.get("", time(inGap), "key"))
                .hasMessageContaining("The last moment before it is revision 2 at");
        assertThatThrownBy(() -> site.get("", revision(10), "key"))
                .hasMessageContaining("does not have revision 10");
    }

    @Test
    void changeThatIsTooLargeKeepsTheOnesBeforeIt() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "before");
        cluster.put("key", "x".repeat(20_000));
        leader.work();
        leader.work();
        assertThat(site.get("", revision(2), "key")).isEqualTo("before");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).hasSize(20_000);
    }

    @Test
    void classThatCannotBeLoadedCountsAsAFailure() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "value");
        site.target.refuses =
                () -> {
                    throw new NoClassDefFoundError("library");
                };
        leader.work();
        assertThat(leader.metric("failures_total")).isOne();
        site.target.refuses = () -> false;
        leader.work();
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("value");
    }

    @Test
    void emptiedTargetGetsANewCopy() throws IOException {
        Member leader = cluster.startLeader();
        cluster.put("key", "value");
        leader.work();
        site.target.objects.clear();
        leader.workFor(3 * BackupSite.MINUTE);
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("value");
    }

    @Test
    void retentionKeepsItsWholePeriodEvenIfDeletionsFail() throws IOException {
        site.schedule = schedule(1000, 2 * HOUR, 5 * HOUR, 1, 1024);
        Member leader = cluster.startLeader();
        site.target.refuses = () -> site.random.nextInt(15) == 0;
        List<Long> times = new ArrayList<>();
        for (int hour = 0; hour < 20; hour++) {
            site.millis += HOUR;
            cluster.put("key", "hour" + hour);
            times.add(site.millis);
            leader.work();
            if (hour >= 5) {
                assertThat(site.get("", time(times.get(hour - 4)), "key"))
                        .isEqualTo("hour" + (hour - 4));
            }
            String history = site.histories().getFirst();
            assertThat(site.verify(history).problems()).isEmpty();
        }
        site.target.refuses = () -> false;
        leader.work();
        assertThat(site.target.names("/copies/")).hasSizeBetween(3, 4);
        assertThat(site.target.names("/changes/")).hasSizeLessThan(8);
        assertThat(site.target.names("/parts/")).hasSizeLessThan(9);
    }

    @Test
    void oldHistoriesExpireExceptForTheCountOfCopies() throws IOException {
        site.schedule = schedule(1000, HOUR, 0, 2, 1024);
        site.target.objects.put("notes/read-me", bytes("not ours"));
        for (int day = 0; day < 4; day++) {
            site.millis += 24 * HOUR;
            cluster.members.clear();
            // This does not fit into the journal, so the next leader begins a history.
            cluster.put("large", "x".repeat(5000));
            Member leader = cluster.startLeader();
            cluster.put("key", "day" + day);
            leader.workFor(BackupSite.MINUTE);
        }
        List<String> histories = site.histories();
        assertThat(histories).hasSize(2);
        assertThat(site.get(histories.getFirst(), RestoreGoal.NEWEST, "key")).isEqualTo("day2");
        assertThat(site.target.objects).containsKey("notes/read-me");
    }
}

package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.schedule;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Delta;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Objects, requests and memory stay few, and deleting takes nothing that is still needed. */
@Tag("slow")
class BackupCostTest {
    private static final int SECONDS = Integer.getInteger("plinth.backup.seconds", 1300);

    private BackupSite site;
    private Cluster cluster;

    @BeforeEach
    void open(@TempDir Path folder) throws IOException {
        site = new BackupSite(folder);
        site.bufferBytes = 1 << 20;
        site.schedule =
                new BackupSchedule(
                        1_000_000_000, 6 * HOUR, 72 * HOUR, 3, 1 << 18, BackupSchedule.Pace.BUCKET);
        cluster = site.new Cluster();
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    private void writeEachSecond(Member leader, int seconds) {
        for (int i = 0; i < seconds; i++) {
            cluster.put("key", "value" + (leader.store.currentRevision() + 1));
            site.millis += 990;
            leader.step();
        }
    }

    @Test
    void mergingLeavesFewDeltasAndAddsFewRequests() throws IOException {
        Member leader = cluster.startLeader();
        site.target.dearRequests.set(0);
        site.target.reads.set(0);
        writeEachSecond(leader, SECONDS);
        System.out.printf(
                "%d s: %s PUT and LIST, %s GET, %d pieces%n",
                SECONDS,
                site.target.dearRequests,
                site.target.reads,
                site.target.names("/changes/").size());
        assertThat(site.target.dearRequests.get()).isLessThan(SECONDS * 109 / 100);
        assertThat(site.target.reads.get()).isLessThan(SECONDS * 5 / 100);
        assertThat(site.target.names("/changes/")).hasSizeLessThan(370 + SECONDS / 300);
        assertThat(site.verify("").problems()).isEmpty();
        assertThat(site.get("", revision(450), "key")).isEqualTo("value450");
    }

    @Test
    void targetThatRefusesDeletionsGetsNoMoreMergesAndFewAttempts() throws IOException {
        site.target.refusesDeletions = true;
        Member leader = cluster.startLeader();
        writeEachSecond(leader, 1000);
        assertThat(site.target.names("/changes/")).hasSizeLessThan(1003);
        assertThat(leader.metric("failures_total")).isBetween(1.0, 20.0);
        assertThat(leader.metric("revision")).isGreaterThan(999);
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(leader.state());
    }

    @Test
    void deltasStayIfTheMergedOneCannotBeReadBack() throws IOException {
        Member leader = cluster.startLeader();
        writeEachSecond(leader, 310);
        site.target.objects.values().stream()
                .filter(object -> object.length > 1000)
                .forEach(object -> object[20] ^= 1);
        writeEachSecond(leader, 100);
        assertThat(site.target.names("/changes/")).hasSizeGreaterThan(400);
        assertThat(site.get("", revision(100), "key")).isEqualTo("value100");
    }

    @Test
    void restoreGoesOnIfItsDeltasAreMergedMeanwhile() throws IOException {
        Member leader = cluster.startLeader();
        writeEachSecond(leader, 50);
        KeyCollector found = new KeyCollector(BackupSite.bytes("key"), false);
        BackupReplay.Observer merging =
                new BackupReplay.Observer() {
                    @Override
                    public void progress(long done, long total) {
                        writeEachSecond(leader, done == 1 ? 400 : 0);
                    }

                    @Override
                    public void warn(String problem) {}
                };
        var history = new HistoryChoice(site.archive()).named("").getFirst().history();
        assertThat(
                        new BackupReplay(site.archive(), history, revision(40), found, merging)
                                .run()
                                .revision())
                .isEqualTo(40);
    }

    @Test
    void newLeaderListsOnlyAPageOfAnOldHistoryAtATime() {
        String old = "20261224T000000Z-00000000";
        Moment last = new Moment(1, 0, 1, site.millis);
        site.target.objects.put(
                new Copy(last, last, new Copy.Run(old, old, 0), List.of()).name(), new byte[0]);
        for (int i = 2; i < 12_000; i++) {
            Moment next = new Moment(i, i, i, site.millis);
            site.target.objects.put(new Delta(old, last, next, 0).name(), new byte[0]);
            last = next;
        }
        Member leader = cluster.startLeader();
        assertThat(leader.metric("revision")).isOne();
        assertThat(site.target.longestListing.get()).isLessThanOrEqualTo(10_000);
    }

    @Test
    void drillWithAShortRetentionDeletesNothingOfProduction() throws IOException {
        cluster.startLeader().workFor(10 * MINUTE);
        List<String> production = site.target.names("");
        site.schedule = schedule(1000, MINUTE, 0, 1, 1024);
        Cluster drill = site.new Cluster();
        drill.id = "d2";
        Member other = drill.startLeader();
        other.workFor(2 * HOUR);
        assertThat(site.target.objects.keySet()).containsAll(production);
        site.millis += 31 * 24 * HOUR;
        other.work();
        assertThat(site.target.objects.keySet()).containsAll(production);
    }

    /** A restore with the old names and URLs gives the old cluster ID. */
    @Test
    void drillWithTheSameIdLeavesWhatProductionWroteBeforeItsRestart() throws IOException {
        Member first = cluster.startLeader();
        cluster.put("key", "before the restart");
        first.work();
        Member leader = cluster.restart(first);
        leader.workFor(20 * MINUTE);
        List<String> production = site.target.names("");
        site.schedule = schedule(1000, 10 * MINUTE, 0, 1, 1024);
        Member drill = site.new Cluster().startLeader();
        for (int i = 0; i < 15; i++) {
            leader.workFor(MINUTE);
            drill.work();
        }

        assertThat(site.target.objects.keySet()).containsAll(production);
    }

    @Test
    void clockThatJumpsAheadForAWhileExpiresNothing() {
        site.schedule = schedule(1000, 10 * MINUTE, 72 * HOUR, 1, 1024);
        Member leader = cluster.startLeader();
        leader.workFor(HOUR);
        List<String> copies = site.target.names("/copies/");
        site.jumpMillis = 365 * 24 * HOUR;
        leader.workFor(30 * MINUTE);
        site.jumpMillis = 0;
        leader.workFor(2 * HOUR);
        assertThat(site.target.names("/copies/")).containsAll(copies).hasSizeGreaterThan(15);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void clockThatStaysAheadKeepsTheRetention_andThenExpiresAsUsual(boolean restarts) {
        site.schedule = schedule(1000, 20 * MINUTE, 5 * HOUR, 1, 1024);
        Member leader = cluster.startLeader();
        leader.workFor(2 * HOUR);
        List<String> copies = site.target.names("/copies/");
        site.jumpMillis = 365 * 24 * HOUR;
        if (restarts) {
            leader = cluster.restart(leader);
        }
        leader.workFor(2 * HOUR + 30 * MINUTE);
        assertThat(site.target.names("/copies/")).containsAll(copies);

        leader.workFor(4 * HOUR + 30 * MINUTE);
        assertThat(site.target.names("/copies/")).doesNotContainAnyElementsOf(copies);
    }

    @Test
    void fullTargetGoesByTheClockOnlyAnHourAfterAStart() {
        site.schedule = schedule(1000, 20 * MINUTE, 5 * HOUR, 1, 1024);
        Member leader = cluster.startLeader();
        leader.workFor(2 * HOUR);
        List<String> copies = site.target.names("/copies/");
        int full = site.target.objects.size();
        site.target.exceedsShare = _ -> site.target.objects.size() >= full;
        site.jumpMillis = 365 * 24 * HOUR;
        leader = cluster.restart(leader);
        leader.workFor(50 * MINUTE);
        assertThat(site.target.names("/copies/")).containsAll(copies);

        leader.workFor(20 * MINUTE);
        assertThat(leader.backup.status().problems()).isEmpty();
    }
}

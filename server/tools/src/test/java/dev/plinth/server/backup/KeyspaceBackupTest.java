package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.client.Cluster;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.testing.MemoryTarget;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The backups of keyspaces, which only get the steps that their events and alarms bring about. */
class KeyspaceBackupTest {
    private static final int BUDGET_BYTES = 256 << 10;
    private static final long SECOND = 1000;

    private record Alarm(long millis, Runnable task, CompletableFuture<Void> handle) {}

    @TempDir private Path folder = Path.of("");

    private BackupSite site;
    private JournalPool pool;
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final Queue<Alarm> alarms =
            new PriorityQueue<>(Comparator.comparingLong(Alarm::millis));
    private int steps;

    /** A group with one replica. */
    private final class Group {
        final BackupSite.Cluster cluster = site.new Cluster();
        BackupSite.Member member;
        KeyspaceBackup driver;

        Group(String id) {
            this(id, "main");
        }

        Group(String id, String mainId) {
            cluster.mainId = mainId;
            cluster.id = id;
            member = cluster.start();
            driver = lead(member);
        }

        void restart() {
            var _ = driver.stop();
            pass(1);
            member.backend.forceCommit();
            member = cluster.restart(member);
            driver = lead(member);
        }

        void put(String value) {
            cluster.put("k", value);
            pass(2 * SECOND);
        }
    }

    private KeyspaceBackup lead(BackupSite.Member member) {
        KeyspaceBackup driver =
                new KeyspaceBackup(member.backup, tasks::add, tasks::add, this::after);
        member.journal.onEntry(() -> {
            pool.enforceBudget();
            driver.onEntryApplied();
        });
        member.leads = true;
        driver.announced();
        pass(5 * SECOND);
        return driver;
    }

    @BeforeEach
    void open() throws IOException {
        site = new BackupSite(folder);
        pool = new JournalPool(BUDGET_BYTES, site);
        site.pool = pool;
        site.schedule =
                new BackupSchedule(
                        1_000_000_000L,
                        6 * HOUR,
                        72 * HOUR,
                        3,
                        16 << 10,
                        BackupSchedule.Pace.BUCKET.forKeyspace());
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    private Future<?> after(long nanos, Runnable task) {
        Alarm alarm =
                new Alarm(
                        site.millis + Math.ceilDiv(nanos, 1_000_000),
                        task,
                        new CompletableFuture<>());
        alarms.add(alarm);
        return alarm.handle();
    }

    private void pass(long millis) {
        long end = site.millis + millis;
        while (!tasks.isEmpty() || (!alarms.isEmpty() && alarms.element().millis() <= end)) {
            if (!tasks.isEmpty()) {
                assertThat(++steps).as("steps without an end").isLessThan(100_000);
                tasks.remove().run();
                continue;
            }
            Alarm next = alarms.remove();
            if (!next.handle().isCancelled()) {
                site.millis = Math.max(site.millis, next.millis());
                next.task().run();
            }
        }
        site.millis = Math.max(site.millis, end);
    }

    private String get(String keyspace, RestoreGoal goal) throws IOException {
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.restrictToKeyspace(keyspace);
        return site.get(choice.choose("", goal, site::warn).name(), goal, "k");
    }

    @Test
    void suspectLeavesItsPlaceToOthers_andCopiesSoonAfterTheAlarm() throws IOException {
        Group shop = new Group("a");
        int places = site.copies.availablePermits();
        shop.cluster.suspects.add(shop.member);
        long index = shop.member.backup.requestBackupNow(true);
        pass(HOUR);

        assertThat(shop.member.backup.status().copyIndex()).isLessThan(index);
        assertThat(site.copies.availablePermits()).isEqualTo(places);

        shop.cluster.suspects.clear();
        pass(MINUTE);

        assertThat(shop.member.backup.status().copyIndex()).isGreaterThanOrEqualTo(index);
        assertThat(shop.member.backup.status().problems()).isEmpty();
    }

    @Test
    void idleKeyspaceCostsNoEntryAndFewRequests_andALossIsStillFound() throws IOException {
        Group shop = new Group("a");
        shop.put("1");
        pass(12 * HOUR);
        int entries = shop.cluster.entries.size();
        site.target.dearRequests.set(0);
        steps = 0;

        pass(24 * HOUR);

        assertThat(shop.cluster.entries).hasSize(entries);
        assertThat(steps).isLessThan(40);
        assertThat(site.target.dearRequests.get()).isBetween(4, 60);
        assertThat(shop.member.lagSeconds()).isZero();

        site.target.names("/parts/").forEach(site.target.objects::remove);
        pass(6 * HOUR);
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("1");
        shop.put("2");
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("2");
        assertThat(shop.member.lagSeconds()).isZero();
    }

    /** Lets a watch look each minute. The target lists the folders that it is given. */
    private TargetMonitor watch(MemoryTarget folders, Map<KeyspaceBackup, String> running) {
        TargetMonitor watch = new TargetMonitor(folders, BackupSchedule.Pace.BUCKET, site);
        new BackupStepRunner(
                        tasks::add,
                        this::after,
                        () -> {
                            watch.poll(running);
                            return TimeUnit.MINUTES.toNanos(1);
                        })
                .wake();
        return watch;
    }

    private static MemoryTarget listing(String... keyspaces) throws IOException {
        MemoryTarget folders = new MemoryTarget();
        for (String name : keyspaces) {
            folders.put(name + "/object", new byte[0], 0);
        }
        return folders;
    }

    @Test
    void idleKeyspaceLearnsOfAnEmptiedOrUnreachableTargetWithinAMinute() throws IOException {
        Group shop = new Group("a");
        shop.put("1");
        MemoryTarget folders = listing("shop");
        TargetMonitor watch = watch(folders, Map.of(shop.driver, "shop"));
        BackupProgress progress = shop.member.backup.context().progress();
        pass(2 * MINUTE);
        assertThat(progress.isInTrouble()).isFalse();

        folders.isDown = true;
        pass(MINUTE);
        assertThat(progress.problems).containsKey("list the target");
        folders.isDown = false;
        pass(MINUTE);
        assertThat(progress.isInTrouble()).isFalse();

        folders.objects.clear();
        site.target.objects.clear();
        pass(MINUTE + SECOND);
        assertThat(shop.member.backup.status().revision()).isZero();
        assertThat(progress.isInTrouble()).isTrue();
        pass(2 * MINUTE);
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("1");
        assertThat(progress.isInTrouble()).isFalse();
        assertThat(watch.losses()).isOne();
    }

    @Test
    void idleKeyspacesAreCheckedInTurn_andAllAtOnceAfterALoss() throws IOException {
        Map<KeyspaceBackup, String> running = new HashMap<>();
        for (int i = 1; i <= 8; i++) {
            Group group = new Group(Integer.toString(i));
            group.put("1");
            running.put(group.driver, "shop");
        }
        pass(HOUR);
        site.target.names("/parts/").forEach(site.target.objects::remove);
        TargetMonitor watch = watch(listing("shop"), running);
        pass(MINUTE + SECOND);
        assertThat(watch.losses()).isOne();
        pass(MINUTE);
        assertThat(watch.losses()).isEqualTo(8);
    }

    @Test
    void idleKeyspaceIsCheckedAlthoughItsDeletionsAreRefused() throws IOException {
        Group shop = new Group("a");
        shop.put("1");
        site.target.refusesDeletions = true;
        for (int i = 2; i < 8; i++) {
            pass(24 * HOUR);
            shop.put(Integer.toString(i));
        }
        pass(HOUR);
        assertThat(shop.member.backup.status().problems())
                .anyMatch(text -> text.contains("cannot delete"));
        TargetMonitor watch = watch(listing("shop"), Map.of(shop.driver, "shop"));
        site.target.names("/parts/").forEach(site.target.objects::remove);
        pass(12 * MINUTE);
        assertThat(watch.losses()).isOne();
    }

    @Test
    void idleKeyspaceHasEveryLaterTime_butNotOneInAGap() throws IOException {
        Group shop = new Group("a");
        shop.put("1");
        pass(HOUR);
        RestoreGoal idle = BackupSite.time(site.millis);
        assertThatThrownBy(() -> get("a", idle)).hasMessageContaining("does not have");
        assertThat(getIfIdle("a", idle)).isEqualTo("1");

        site.target.isDown = true;
        for (int i = 0; i < 200; i++) {
            shop.cluster.put("k", "x".repeat(10_000));
        }
        site.target.isDown = false;
        pass(MINUTE);
        assertThatThrownBy(() -> getIfIdle("a", idle)).hasMessageContaining("does not have");
    }

    @Test
    void groupThatWasIdleUntilItsRestoreHasThatTime() throws IOException {
        Group first = new Group("10000000a");
        first.put("first");
        pass(HOUR);
        RestoreGoal idle = BackupSite.time(site.millis);
        var _ = first.driver.stop();
        pass(HOUR);
        Group second = new Group(Long.toHexString(Lineage.next(0x10000000aL, "content")));
        second.put("second");
        pass(HOUR);

        assertThat(getIfIdle(second.cluster.id, idle)).isEqualTo("first");
        assertThat(getIfIdle(second.cluster.id, BackupSite.time(site.millis))).isEqualTo("second");
    }

    private String getIfIdle(String keyspace, RestoreGoal goal) throws IOException {
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.restrictToKeyspace(keyspace);
        choice.allowIdleEnd();
        KeyCollector found = new KeyCollector(BackupSite.bytes("k"), false);
        var _ =
                new BackupReplay(
                                site.archive(),
                                choice.choose("", goal, site::warn).history(),
                                goal,
                                found,
                                site)
                        .run();
        return found.pairs().getFirst().getValue().toStringUtf8();
    }

    @Test
    void followerHasNoSteps() {
        Group shop = new Group("a");
        shop.member.leads = false;
        shop.driver.leaderChanged();
        pass(SECOND);
        steps = 0;

        shop.put("1");
        pass(24 * HOUR);

        assertThat(steps).isZero();
    }

    @Test
    void uploadsGoOnAfterAFailureWithoutAnotherWrite_andAStopUploadsTheRest() throws IOException {
        Group shop = new Group("a");
        site.target.isDown = true;
        shop.put("1");
        pass(10 * MINUTE);
        assertThat(shop.member.lagSeconds()).isGreaterThan(600);
        site.target.isDown = false;
        pass(11 * SECOND);
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("1");

        shop.cluster.put("k", "2");
        CompletableFuture<Void> stopped = shop.driver.stop();
        pass(0);
        assertThat(stopped).isCompleted();
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("2");
    }

    @Test
    void floodStaysWithinTheBudget_andCostsAnotherKeyspaceNoChange() throws IOException {
        Group shop = new Group("a");
        Group hog = new Group("b");
        site.target.isDown = true;
        shop.put("1");
        long between = site.millis;
        shop.put("2");
        pass(MINUTE);
        for (int i = 0; i < 200; i++) {
            hog.cluster.put("k", "x".repeat(10_000));
            assertThat(pool.usedBytes())
                    .isLessThanOrEqualTo(BUDGET_BYTES + 4 * JournalPool.PAGE_BYTES);
        }
        site.target.isDown = false;
        pass(MINUTE);

        assertThat(get("a", BackupSite.time(between))).isEqualTo("1");
        assertThat(shop.member.metric("histories_total")).isOne();
        assertThat(hog.member.metric("histories_total")).isEqualTo(2);
        assertThat(get("b", RestoreGoal.NEWEST)).hasSize(10_000);
    }

    @Test
    void historyGoesOnAfterAllEntriesHaveLeftTheMemory_andAfterARestart() throws IOException {
        Group shop = new Group("a");
        shop.put("1");
        assertThat(shop.member.journal.trim(0, Long.MAX_VALUE)).isPositive();
        assertThat(pool.usedBytes()).isZero();
        shop.member.term++;
        shop.driver.leaderChanged();
        pass(SECOND);
        shop.put("2".repeat(9000));
        shop.restart();
        shop.put("3");

        assertThat(site.histories()).hasSize(1);
        assertThat(get("a", BackupSite.revision(3))).isEqualTo("2".repeat(9000));
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(shop.member.state());
    }

    @Test
    void copiesWaitForAPlace_andEachKeyspaceHasItsOwnTimes() {
        int places = site.copies.drainPermits();
        List<Group> both = List.of(new Group("1"), new Group(Long.toHexString(3 * HOUR)));
        assertThat(site.target.names("/copies/")).isEmpty();
        site.copies.release(places);
        pass(2 * SECOND);
        assertThat(site.target.names("/copies/")).hasSize(2);

        for (int copies = 3; copies <= 4; copies++) {
            pass(3 * HOUR);
            both.forEach(each -> each.put("later"));
            assertThat(site.target.names("/copies/")).hasSize(copies);
        }
        assertThat(site.copies.availablePermits()).isEqualTo(places);
    }

    @ParameterizedTest
    @ValueSource(strings = {"_000000", "_000001", "_000002", "/copies/"})
    void copyBeyondItsShareLeavesItsPlaceToOthers_andGoesOnLater(String refused)
            throws IOException {
        int places = site.copies.availablePermits();
        Group shop = new Group("a");
        for (int i = 0; i < 5; i++) {
            shop.put(Integer.toString(i).repeat(9000));
        }
        site.target.exceedsShare = name -> name.contains(refused);
        var _ = shop.member.backup.requestBackupNow(/* withCopy= */ true);
        pass(2 * MINUTE);
        assertThat(shop.member.backup.status().toString()).contains("the other stores");
        assertThat(site.copies.drainPermits()).isEqualTo(places);

        site.target.exceedsShare = _ -> false;
        int parts = site.target.names("/parts/").size();
        pass(MINUTE);
        assertThat(site.target.names("/parts/")).hasSize(parts);
        site.copies.release(places);
        pass(MINUTE);
        assertThat(site.target.names("/copies/")).hasSize(2);
        assertThat(site.copies.availablePermits()).isEqualTo(places);
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(shop.member.state());
        assertThat(site.warnings).isEmpty();
    }

    @Test
    void copyThatTheTargetRefusesLeavesItsPlaceToOthers() throws IOException {
        int places = site.copies.availablePermits();
        Group shop = new Group("a");
        var _ = shop.member.backup.requestBackupNow(/* withCopy= */ true);
        site.target.refuses = () -> true;
        pass(MINUTE);

        assertThat(site.copies.availablePermits()).isEqualTo(places);
    }

    @ParameterizedTest
    @ValueSource(strings = {"main", "trial"})
    void earlierGroupExpiresOnlyIfTheSameClusterHasWrittenIt(String mainId) throws IOException {
        Group first = new Group("10000000a");
        first.put("first");
        var _ = first.driver.stop();
        List<String> earlier = site.target.names("");
        Group second = new Group(Long.toHexString(Lineage.next(0x10000000aL, "content")), mainId);
        for (int week = 0; week < 6; week++) {
            site.millis += 7 * 24 * HOUR;
            second.put("second");
        }

        boolean isTrial = mainId.equals("trial");
        assertThat(get(second.cluster.id, RestoreGoal.NEWEST)).isEqualTo("second");
        assertThat(site.target.objects.keySet().containsAll(earlier)).isEqualTo(isTrial);
        assertThat(second.member.backup.status().others()).hasSize(isTrial ? 1 : 0);
    }

    @Test
    void trialDoesNotReplaceAKeyspaceThatGoesOn() {
        Group original = new Group("10000000a");
        new Group(Long.toHexString(Lineage.next(0x10000000aL, "content")), "trial").put("trial");
        original.put("original");

        assertThatThrownBy(() -> get(original.cluster.id, RestoreGoal.NEWEST))
                .hasMessageContaining("--history");
    }

    @Test
    void keyspaceOfAClonedMainStoreLeavesItsEarlierSegmentsAlone() throws IOException {
        Group shop = new Group("a");
        shop.put("before");
        List<String> earlier = site.target.names("");
        shop.cluster.mainId = "clone";
        for (int week = 0; week < 6; week++) {
            site.millis += 7 * 24 * HOUR;
            shop.driver.leaderChanged();
            pass(SECOND);
            shop.put("after");
        }

        assertThat(site.target.objects.keySet()).containsAll(earlier);
        assertThat(get("a", RestoreGoal.NEWEST)).isEqualTo("after");
        HistoryChoice choice = new HistoryChoice(site.archive());
        choice.preferMainStore("main");
        assertThat(choice.choose("", RestoreGoal.NEWEST, site::warn).last().revision())
                .isEqualTo(2);
    }

    @Test
    void restoreFindsEarlierGroupsOfItsKeyspace_butNoEarlierKeyspaceOfItsName() throws IOException {
        Group first = new Group("10000000a");
        first.put("first");
        long duringFirst = site.millis;
        first.put("mistake");
        var _ = first.driver.stop();
        Group second = new Group(Long.toHexString(Lineage.next(0x10000000aL, site.random)));
        second.put("second");
        long duringSecond = site.millis;
        second.put("last");
        var _ = second.driver.stop();
        String shop = second.cluster.id;

        assertThat(get(shop, BackupSite.time(duringFirst))).isEqualTo("first");
        assertThat(get(shop, BackupSite.time(duringSecond))).isEqualTo("second");
        assertThat(get("", RestoreGoal.NEWEST)).isEqualTo("last");
        assertThatThrownBy(() -> get("10000000b", RestoreGoal.NEWEST))
                .hasMessageContaining("only has other keyspaces");

        new Group("10000000b").put("stranger");
        assertThat(get(shop, RestoreGoal.NEWEST)).isEqualTo("last");
        assertThatThrownBy(() -> get("10000000b", BackupSite.time(duringSecond)))
                .hasMessageContaining("does not have");
        assertThatThrownBy(() -> get("", RestoreGoal.NEWEST))
                .hasMessageContaining("several keyspaces");
    }
}

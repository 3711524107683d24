package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static dev.plinth.server.backup.BackupSite.bytes;
import static dev.plinth.server.backup.BackupSite.schedule;
import static dev.plinth.server.backup.restore.OtherHistory.Relation.AHEAD;
import static dev.plinth.server.backup.restore.OtherHistory.Relation.COMPETING;
import static dev.plinth.server.backup.restore.OtherHistory.Relation.EARLIER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.restore.HistoryRemoval;
import dev.plinth.server.backup.restore.OtherHistory;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import dev.plinth.server.state.origin.Origin;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A cluster deletes only what it has written, and a restore never guesses between clusters. */
class OwnershipTest {
    private static final Origin FOUNDED = new Origin(1, -7);

    private BackupSite site;
    private Cluster original;
    private Member leader;

    @BeforeEach
    void open(@TempDir Path folder) throws IOException {
        site = new BackupSite(folder);
        original = site.new Cluster();
        leader = original.startLeader();
        original.put("key", "precious");
        leader.work();
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    /** Lets the original's backup and database look as release 0.5.0 leaves them. */
    private void forgetOwners(boolean forgets) throws IOException {
        if (forgets) {
            original.commit(
                    each -> each.backend.delete(SchemaBucket.CLUSTER, bytes("plinthHistory")));
            leader.work();
            site.stripOwners();
        }
    }

    private void useShortRetention() {
        site.schedule = schedule(1000, MINUTE, 0, 1, 1024);
    }

    /** Writes, copies and restarts until all of the cluster's earlier segments could expire. */
    private Member churn(Cluster cluster, Member first, String value) {
        Member member = first;
        for (int round = 0; round < 2; round++) {
            member = cluster.restart(member);
            for (int i = 0; i < 10; i++) {
                cluster.put("key", value);
            }
            member.workFor(3 * MINUTE);
        }
        return member;
    }

    private String newest() throws IOException {
        return site.get("", RestoreGoal.NEWEST, "key");
    }

    private void assertRestoreNeedsAChoice() {
        assertThatThrownBy(this::newest).hasMessageContaining("choose one with --history");
    }

    private static List<OtherHistory.Relation> others(Member member) {
        return member.backup.status().others().stream().map(OtherHistory::relation).toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void emptyClusterReplacesAndDeletesNothing_evenIfItOvertakesBeforeItsFirstUpload(boolean isOld)
            throws IOException {
        forgetOwners(isOld);
        List<String> lost = site.target.names("");
        useShortRetention();
        Cluster empty = site.new Cluster();
        empty.origin = FOUNDED;
        for (int i = 0; i < 600; i++) {
            empty.commit(_ -> {});
        }
        empty.put("key", "empty");
        Member last = churn(empty, empty.startLeader(), "empty");

        assertThat(site.target.objects.keySet()).containsAll(lost);
        assertThat(others(last)).containsExactly(COMPETING);
        assertThat(site.log.text()).contains("competing history", "lost cluster");
        assertRestoreNeedsAChoice();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void eachDisasterNeedsTheSameSteps_andTheParentsStay(boolean isOld) throws IOException {
        forgetOwners(isOld);
        List<String> parent = site.target.names("");
        useShortRetention();
        Member last = leader;
        for (String id : List.of("d2", "c1", "d2")) {
            Cluster restored = original.restored("", id);
            last = churn(restored, restored.startLeader(), "after " + id);
            assertThat(newest()).isEqualTo("after " + id);
        }

        assertThat(site.warnings).isEmpty();
        assertThat(site.target.objects.keySet()).containsAll(parent);
        assertThat(others(last)).containsExactly(EARLIER, EARLIER, EARLIER);

        new HistoryRemoval(site.archive(), site.histories().get(1)).delete();
        assertThat(site.histories()).hasSize(3);
        assertThat(newest()).isEqualTo("after d2");
    }

    @Test
    void quietOriginalAnswersATrialAtItsNextCheck() throws IOException {
        Member trial = original.restored("", "c1").startLeader();
        site.millis += 10_000;
        leader.work();
        leader.work();
        assertRestoreNeedsAChoice();

        site.millis += 10_000;
        List.of(leader, trial).forEach(Member::work);
        assertThat(others(leader)).containsExactly(COMPETING);
        assertThat(others(trial)).containsExactly(COMPETING);

        new HistoryRemoval(site.archive(), trial.backup.status().history()).delete();
        leader.workFor(MINUTE);
        assertThat(others(leader)).isEmpty();
        assertThat(newest()).isEqualTo("precious");
    }

    @Test
    void twoRestoresOfOneParentCompete() throws IOException {
        String parent = site.histories().getFirst();
        original.restored(parent, "d2").startLeader();
        original.restored(parent, "d3").startLeader();

        assertRestoreNeedsAChoice();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3})
    void forcedSurvivorSaysWhatItLacks(int missed) throws IOException {
        Cluster survivor = original.fork();
        for (int i = 0; i < missed; i++) {
            original.put("key", "missed");
        }
        leader.workFor(2 * MINUTE);
        List<String> parent = site.target.names("");
        survivor.store(
                Objects.requireNonNull(leader.historyId())
                        .child(Beginning.FORCED, survivor.entries.size() + 1));
        for (int i = 0; i < 10; i++) {
            survivor.put("key", "before its first upload");
        }
        useShortRetention();
        Member last = churn(survivor, survivor.startLeader(), "forced");

        assertThat(site.target.objects.keySet()).containsAll(parent);
        assertThat(newest()).isEqualTo("forced");
        assertThat(others(last)).containsExactly(missed == 0 ? EARLIER : AHEAD);
        assertThat(site.warnings)
                .hasSize(missed == 0 ? 0 : 1)
                .allMatch(text -> text.contains("lacks the revisions 3 to 5"));
        assertThat(site.log.text().contains("the backup has writes that this cluster lacks"))
                .isEqualTo(missed > 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void oldDirectoriesThatComeBackDoNotReplaceWhatFollowedThem(boolean isOld) throws IOException {
        forgetOwners(isOld);
        Cluster stale = original.fork();
        leader = original.restart(leader);
        original.put("key", "later");
        leader.work();
        forgetOwners(isOld);
        List<String> stored = site.target.names("");
        useShortRetention();
        Member last = churn(stale, stale.startLeader(), "stale");

        assertThat(site.target.objects.keySet()).containsAll(stored);
        assertThat(others(last)).containsExactly(COMPETING);
        assertRestoreNeedsAChoice();
    }

    @Test
    void cloneOfAQuietClusterGetsItsOwnIdBeforeItDeletesAnything() throws IOException {
        List<String> stored = site.target.names("");
        site.schedule = schedule(1000, 1000, 0, 1, 1024);
        Cluster clone = original.fork();
        Member cloned = clone.startLeader();
        for (int i = 0; i < 15; i++) {
            clone.put("key", "clone");
            cloned.work();
            leader.work();
        }

        assertThat(site.target.objects.keySet()).containsAll(stored);
        assertThat(cloned.historyId()).isNotEqualTo(leader.historyId());
        assertRestoreNeedsAChoice();

        new HistoryRemoval(site.archive(), cloned.backup.status().history()).delete();
        assertThat(site.target.objects.keySet()).containsAll(stored);
    }

    @Test
    void rowThatAnotherToolsRestoreHasCopiedMakesAChild() throws IOException {
        HistoryId copied = Objects.requireNonNull(leader.historyId());
        List<String> parent = site.target.names("");
        useShortRetention();
        Cluster restored = site.new Cluster();
        restored.origin = new Origin(-5, -6);
        restored.store(
                new HistoryId(
                        copied.id(), "", Beginning.FOUNDED, 3, 0, FOUNDED.toString(), Map.of()));
        churn(restored, restored.startLeader(), "restored");

        assertThat(site.target.objects.keySet()).containsAll(parent);
        assertThat(newest()).isEqualTo("restored");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void upgradedClusterExpiresWhatItWroteBefore(boolean hasGap) throws IOException {
        forgetOwners(true);
        List<String> old = site.target.names("");
        useShortRetention();
        original.members.clear();
        original.put("large", "x".repeat(hasGap ? 5000 : 1));
        Member first = original.startLeader();
        assertThat(site.histories()).hasSize(hasGap ? 2 : 1);
        assertThat(newest()).isEqualTo("precious");

        assertThat(others(churn(original, first, "upgraded"))).isEmpty();
        assertThat(site.target.objects.keySet()).doesNotContainAnyElementsOf(old);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lastUploadOfADeposedLeaderIsNoOtherCluster(boolean isOld) throws IOException {
        forgetOwners(isOld);
        Member successor = original.start();
        successor.leads = true;
        assertThat(successor.backup.upload()).isTrue();
        original.put("key", "late");
        leader.backup.stop();
        assertThat(newest()).isEqualTo("late");

        while (successor.backup.maintain()) {}
        assertThat(others(successor)).isEmpty();
        assertThat(site.log.text()).doesNotContain("competing history");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void leaderThatHasSkippedTheRowTakesTheIdFromTheBackup(boolean hasGap) throws IOException {
        HistoryId id = leader.historyId();
        original.members.clear();
        original.commit(each -> each.backend.delete(SchemaBucket.CLUSTER, bytes("plinthHistory")));
        original.put("large", "x".repeat(hasGap ? 5000 : 1));

        assertThat(original.startLeader().historyId()).isEqualTo(id);
    }

    @Test
    void segmentsOfAnOlderLeaderBetweenNewerOnesExpireToo() throws IOException {
        Map<String, byte[]> owned = new TreeMap<>(site.target.objects);
        original.members.clear();
        original.put("large", "x".repeat(5000));
        original.startLeader();
        site.stripOwners();
        site.target.objects.putAll(owned);
        List<String> earlier = site.target.names("");
        useShortRetention();
        original.members.clear();
        original.put("large", "x".repeat(5000));

        assertThat(others(churn(original, original.startLeader(), "newer"))).isEmpty();
        assertThat(site.target.objects.keySet()).doesNotContainAnyElementsOf(earlier);
    }

    @ParameterizedTest
    @ValueSource(strings = {"c1", "d2"})
    void keyOfAnotherClusterStopsNothing(String otherId) throws IOException {
        site.useKeys("ab".repeat(32));
        Cluster other = site.new Cluster();
        other.id = otherId;
        other.startLeader();
        site.keys = null;
        original.put("key", "later");
        Member next = original.restart(leader);
        next.work();

        assertThat(next.backup.status().problems()).isEmpty();
        assertThat(site.get(next.backup.status().history(), RestoreGoal.NEWEST, "key"))
                .isEqualTo("later");

        Member restored = original.restored(next.backup.status().history(), "c1").startLeader();
        assertThat(restored.backup.status().problems()).isEmpty();
    }

    @Test
    void clusterThatWasRestoredFromAnEncryptedBackupNeedsAKey() throws IOException {
        site.useKeys("ab".repeat(32));
        original.restart(leader).work();
        Cluster restored = original.restored("", "d2");
        site.keys = null;

        assertThat(restored.startLeader().backup.status().problems())
                .anyMatch(text -> text.contains("has no --backup-key-file"));
    }

    @Test
    void folderThatAnotherUserOwnsStopsNoMember_butARestore() throws IOException {
        Cluster other = site.new Cluster();
        other.id = "d2";
        String folder = other.startLeader().backup.status().history();
        site.target.isForbidden = name -> name.startsWith(folder);
        List<String> own = site.target.names(leader.backup.status().history());
        useShortRetention();

        assertThat(churn(original, leader, "later").backup.status().problems()).isEmpty();
        assertThat(site.target.objects.keySet()).doesNotContainAnyElementsOf(own);
        assertThatThrownBy(this::newest).isInstanceOf(AccessDeniedException.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void fullTargetExpiresAlthoughItTakesNoLabel(boolean isOld) throws IOException {
        for (int i = 0; i < 5; i++) {
            site.millis += 6 * HOUR;
            original.put("key", "copy" + i);
            leader.work();
        }
        forgetOwners(isOld);
        int full = site.target.objects.size();
        site.target.exceedsShare = _ -> site.target.objects.size() >= full;
        useShortRetention();
        Member next = original.restart(leader);
        original.put("key", "later");
        next.work();
        assertThat(next.backup.status().problems()).isNotEmpty();

        next.workFor(3 * MINUTE);
        assertThat(next.backup.status().problems()).isEmpty();
        assertThat(newest()).isEqualTo("later");
    }

    @Test
    void lostLabelsDoNotMakeAnEarlierClustersBackupTheLaterOnesPast() throws IOException {
        site.target.objects.keySet().removeIf(name -> name.endsWith("/label"));
        List<String> earlier = site.target.names("");
        site.millis += HOUR;
        Cluster later = site.new Cluster();
        later.id = "d2";
        later.origin = FOUNDED;
        for (int i = 0; i < 20; i++) {
            later.put("key", "later");
        }
        Member first = later.startLeader();
        first.work();
        site.target.objects.keySet().removeIf(name -> name.endsWith("/label"));
        useShortRetention();
        var _ = churn(later, first, "later");

        assertThat(site.target.objects.keySet()).containsAll(earlier);
    }

    @Test
    void removalObjectsToWhatLooksLikeAMistake() throws IOException {
        String first = site.histories().getFirst();
        assertThat(new HistoryRemoval(site.archive(), first).objections(site.millis))
                .satisfiesExactly(
                        text -> assertThat(text).contains("may still run"),
                        text -> assertThat(text).contains("nothing could be restored"));

        original.members.clear();
        original.put("large", "x".repeat(5000));
        String second = original.startLeader().backup.status().history();
        assertThatThrownBy(() -> new HistoryRemoval(site.archive(), first))
                .hasMessageContainingAll("an earlier history", second);

        String child = original.restored("", "d2").startLeader().backup.status().history();
        site.millis += HOUR;
        assertThat(new HistoryRemoval(site.archive(), child).objections(site.millis))
                .singleElement()
                .asString()
                .contains("the newest state");
        assertThat(new HistoryRemoval(site.archive(), second).objections(site.millis)).isEmpty();
    }

    @Test
    void interruptedRemovalCanBeRepeated() throws IOException {
        original.restart(leader).work();
        String parent = site.histories().getFirst();
        original.restored("", "d2").startLeader();
        site.target.refuses = () -> site.random.nextInt(3) == 0;
        int failures = 0;
        while (site.histories().size() > 1) {
            try {
                new HistoryRemoval(site.archive(), parent).delete();
            } catch (IOException e) {
                assertThat(e).hasMessageContaining("the target is down");
                failures++;
            }
            assertThat(newest()).isEqualTo("precious");
        }

        assertThat(failures).isPositive();
        assertThat(site.archive().segments()).hasSize(1);
    }
}

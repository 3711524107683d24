package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.replica.Replica;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class ReplicaControllerTest {
    private final FakeCluster cluster = new FakeCluster(1, 3);
    private final FakeMember one = cluster.members.get(0);
    private final FakeMember two = cluster.members.get(1);
    private final FakeMember three = cluster.members.get(2);

    private <T> T await(CompletionStage<T> call) {
        CompletableFuture<T> result = call.toCompletableFuture();
        assertTrue(cluster.runUntil(result::isDone, 120));
        cluster.run(0);
        return result.join();
    }

    private void refused(String reason, CompletionStage<?> call) {
        contains(
                reason,
                String.valueOf(
                        assertThrows(CompletionException.class, () -> await(call)).getMessage()));
    }

    private static void contains(String part, String text) {
        assertTrue(text.contains(part), text);
    }

    private CompletionStage<Keyspace> creating(String name) {
        return one.control().create(name, Address.NONE, 0, null);
    }

    private long create(String name) {
        return await(creating(name)).clusterId();
    }

    private void requireVoters(long id, Long... voters) {
        assertEquals(Set.of(voters), cluster.group(id).voters);
        assertEquals(Set.of(voters), cluster.group(id).running.keySet());
    }

    private void end(long id, long replicaId, Replica.StopReason.Kind kind) {
        requireNonNull(cluster.group(id).running.get(replicaId)).end(kind);
    }

    @Test
    void creationWaitsForNoTimer_andAnIdleControllerHasNone() {
        requireVoters(create("shop"), 1L, 2L, 3L);
        assertEquals(0, cluster.monotonicNanos());
        cluster.run(60);
        cluster.members.forEach(
                each -> assertEquals(Long.MAX_VALUE, each.up().controller.idleNanosMax()));
    }

    @Test
    void replicaThatAClientWaitsForStartsBeforeTheRestAndAsksForTheOthers() {
        List<Long> ids = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            ids.add(create("k" + i));
        }
        ids.forEach(id -> cluster.group(id).setSlow(true));
        one.restart();
        cluster.run(0);
        List<Long> waiting = ids.stream().filter(id -> !cluster.group(id).runsOn(one)).toList();
        FakeGroup wanted = cluster.group(waiting.getLast());
        FakeGroup requested = cluster.group(waiting.get(waiting.size() - 2));

        one.up().state.noteClientDemand(waiting.getLast());
        one.up().state.notePeerDemand(waiting.get(waiting.size() - 2));
        cluster.run(0);

        assertEquals(2, waiting.stream().filter(id -> cluster.group(id).runsOn(one)).count());
        assertTrue(requireNonNull(wanted.running.get(1L)).isAwaited);
        assertEquals(false, requireNonNull(requested.running.get(1L)).isAwaited);
        wanted.setSlow(false);
        cluster.run(0);
        assertEquals(false, requireNonNull(wanted.running.get(1L)).isAwaited);
    }

    /** A replica closes only after its queued entries, which a tenant can make slow. */
    @Test
    void replicasThatTakeLongToCloseDoNotKeepAnotherFromStarting() {
        List<Runnable> unfinished = new ArrayList<>();
        List<Runnable> jobs = two.up().jobs;
        for (long id : List.of(create("slow"), create("slower"))) {
            var _ = one.control().delete(id, 3_600_000);
            assertTrue(cluster.runUntil(() -> two.up().state.replica(id) == null, 1));
            assertEquals(1, jobs.size());
            unfinished.add(jobs.removeFirst());
        }

        requireVoters(create("shop"), 1L, 2L, 3L);

        jobs.addAll(unfinished);
        await(two.up().controller.stop());
    }

    @Test
    void creationNamesTheMembersThatPreventIt_andLeavesNothing() {
        two.isOld = true;
        three.kill();
        refused(
                "member 2 (m2) is an etcd, or a Plinth without keyspaces, and member 3 (m3) does not respond",
                creating("shop"));
        assertEquals(0, cluster.truth().serial());
        assertEquals(Set.of(), one.files.storedClusterIds());

        two.isOld = false;
        two.restart();
        cluster.members.remove(three);
        cluster.announce();
        requireVoters(create("shop"), 1L, 2L);
    }

    @Test
    void restoreDoesWithoutAMemberThatIsDown_whichJoinsWhenItIsBack() {
        long broken = create("shop");
        three.kill();
        two.files.stored.remove(broken);
        two.restart();
        long restored = await(one.control().restore("shop", Path.of("saved"), 0)).clusterId();
        requireVoters(restored, 1L, 2L);
        three.start();
        cluster.run(10);
        requireVoters(restored, 1L, 2L, 3L);
    }

    @Test
    void restoreNeedsMostVoters() {
        create("shop");
        two.isOld = true;
        three.kill();
        refused(
                "nothing was changed: a restore needs most voters",
                one.control().restore("shop", Path.of("saved"), 0));
        two.isOld = false;
        two.restart();
        requireVoters(
                await(one.control().restore("shop", Path.of("saved"), 0)).clusterId(), 1L, 2L);
    }

    @Test
    void restoreOfAnUnknownKeyspaceAdvisesACreation() {
        refused("create it from the snapshot", one.control().restore("shop", Path.of("saved"), 0));
        long id =
                await(one.control().create("shop", Address.NONE, 0, Path.of("saved"))).clusterId();
        assertEquals(Path.of("saved"), cluster.group(id).snapshot);
    }

    @Test
    void restoreWhoseKeyspaceIsReplacedMeanwhileSucceedsAtTheNextTry() {
        long first = create("shop");
        one.isCutOff = true;
        await(two.control().delete(first, 0));
        var _ = two.control().create("shop", Address.NONE, 0, null);
        cluster.run(0);
        CompletionStage<Keyspace> late = one.control().restore("shop", Path.of("saved"), 0);
        cluster.run(0);
        one.isCutOff = false;
        refused("is a new one; try again", late);
        requireVoters(
                await(one.control().restore("shop", Path.of("saved"), 0)).clusterId(), 1L, 2L, 3L);
    }

    @Test
    void loserOfARaceForANameLosesItsFiles() {
        CompletionStage<Keyspace> first = creating("shop");
        CompletionStage<Keyspace> second = two.control().create("shop", Address.NONE, 0, null);
        refused("torn", three.control().create("other", Address.NONE, 0, Path.of("torn")));
        cluster.run(1);
        assertTrue(
                first.toCompletableFuture().isCompletedExceptionally()
                        ^ second.toCompletableFuture().isCompletedExceptionally());
        cluster.members.forEach(each -> assertEquals(1, each.files.storedClusterIds().size()));
        cluster.members.forEach(each -> assertEquals(Set.of(), each.files.pendingCreations));
    }

    @Test
    void creationThatHangsSaysWhy_andCanBeDeleted() {
        CompletionStage<Keyspace> call = creating("shop");
        assertTrue(cluster.runUntil(() -> !one.files.stored.isEmpty(), 0));
        three.kill();
        refused("still being created, and it waits for member 3 (m3)", call);
        three.start();
        three.kill();
        await(two.control().delete(one.files.storedClusterIds().iterator().next(), 0));
        three.start();
        requireVoters(create("shop"), 1L, 2L, 3L);
    }

    @Test
    void creationWhoseFounderHasLeftFreesItsName() {
        var _ = creating("shop");
        assertTrue(cluster.runUntil(() -> cluster.truth().catalog().byName("shop") != null, 0));
        one.kill();
        cluster.members.remove(one);
        cluster.announce();
        cluster.run(61);
        requireVoters(
                await(two.control().create("shop", Address.NONE, 0, null)).clusterId(), 2L, 3L);
    }

    @Test
    void creationWhoseSecondVoterHasLeftFreesItsName() {
        var _ = creating("shop");
        assertTrue(cluster.runUntil(() -> cluster.truth().catalog().byName("shop") != null, 0));
        long id = requireNonNull(cluster.truth().catalog().byName("shop")).clusterId();
        three.kill();
        cluster.run(1);
        requireVoters(id, 1L, 2L);
        two.kill();
        cluster.members.remove(two);
        cluster.announce();
        three.restart();
        cluster.run(61);
        requireVoters(create("shop"), 1L, 3L);
    }

    @Test
    void groupWithoutAMajorityDoesNotBecomeActive_althoughNoVoterIsMissing() {
        var _ = creating("shop");
        assertTrue(cluster.runUntil(() -> cluster.truth().catalog().byName("shop") != null, 0));
        long id = requireNonNull(cluster.truth().catalog().byName("shop")).clusterId();
        three.kill();
        cluster.run(1);
        requireVoters(id, 1L, 2L);
        two.kill();
        cluster.members.remove(two);
        cluster.members.remove(three);
        cluster.announce();
        cluster.run(61);
        requireVoters(create("shop"), 1L);
    }

    @Test
    void replicasStartWithoutTheMainStoresQuorum() {
        long id = create("shop");
        cluster.members.forEach(FakeMember::saveCheckpoint);
        cluster.hasQuorum = false;
        cluster.members.forEach(FakeMember::restart);
        cluster.run(0);
        requireVoters(id, 1L, 2L, 3L);
        refused("it may still take effect", one.control().delete(id, 0));
    }

    @Test
    void replicasFollowUpdatesDeletionAndItsUndoing() {
        long id = create("shop");
        await(two.control().update("shop", Address.NONE, Address.NONE, 5));
        cluster.group(id)
                .running
                .values()
                .forEach(each -> assertEquals(5, each.settings.quotaBytes()));
        await(two.control().delete(id, 60_000));
        cluster.run(59);
        assertEquals(Set.of(), cluster.group(id).running.keySet());
        await(three.control().undelete(id));
        cluster.run(600);
        requireVoters(id, 1L, 2L, 3L);
    }

    private CompletableFuture<Void> undeletingSlowly(long id) {
        await(one.control().delete(id, 60_000));
        cluster.group(id).setSlow(true);
        CompletableFuture<Void> call = one.control().undelete(id).toCompletableFuture();
        cluster.run(5);
        assertFalse(call.isDone());
        return call;
    }

    @Test
    void undeleteWaitsUntilTheReplicaServes() {
        long id = create("shop");
        CompletableFuture<Void> call = undeletingSlowly(id);
        cluster.group(id).setSlow(false);
        assertTrue(cluster.runUntil(call::isDone, 0));
        call.join();
    }

    @Test
    void undeleteSucceedsIfTheReplicaDoesNotServeInTime() {
        CompletableFuture<Void> call = undeletingSlowly(create("shop"));
        assertTrue(cluster.runUntil(call::isDone, 1));
        call.join();
    }

    @Test
    void undeleteSucceedsIfTheMemberStopsMeanwhile() {
        CompletableFuture<Void> call = undeletingSlowly(create("shop"));
        var _ = one.up().controller.stop();
        assertTrue(cluster.runUntil(call::isDone, 0));
        call.join();
    }

    private void requireKeptFor(long seconds, long id) {
        cluster.run(seconds - 10);
        assertFalse(cluster.hasExpired(id));
        cluster.run(60);
        assertTrue(cluster.hasExpired(id));
    }

    @Test
    void oneClockThatIsAheadEndsNoTimeToKeepFiles() {
        long id = create("shop");
        three.skewMillis = 1_000_000_000;
        await(two.control().delete(id, 600_000));
        requireKeptFor(600, id);
    }

    @Test
    void oneClockThatIsBehindShortensNoTimeToKeepFiles() {
        long deleted = create("shop");
        long replaced = create("events");
        two.skewMillis = -900_000;
        await(two.control().delete(deleted, 600_000));
        requireKeptFor(600, deleted);
        await(two.control().restore("events", Path.of("snapshot"), 600_000));
        requireKeptFor(600, replaced);
    }

    @Test
    void deletionAndExpiryNeedOnlyAMajority() {
        long id = create("shop");
        three.kill();
        await(two.control().delete(id, 600_000));
        requireKeptFor(600, id);
    }

    @Test
    void failedReplicaStartsAgainAfterGrowingPauses() {
        long id = create("shop");
        for (long millis = 100; millis <= 400; millis *= 2) {
            long before = cluster.wallMillis();
            end(id, 2, Replica.StopReason.Kind.FAILED);
            cluster.run(0);
            contains("has failed", two.trouble(id));
            assertTrue(cluster.runUntil(() -> two.up().state.replica(id) != null, 10));
            assertEquals(millis, cluster.wallMillis() - before);
        }
        assertNull(two.up().state.whyNotServing(id));
    }

    @Test
    void damagedReplicaWaitsForTheOperator_andForAMajorityWithoutIt() {
        long id = create("shop");
        requireNonNull(two.files.stored.get(id)).isDamaged = true;
        end(id, 2, Replica.StopReason.Kind.DAMAGED);
        cluster.run(100);
        contains("keyspace repair shop", two.trouble(id));
        three.kill();
        refused("member 3 (m3) does not respond", two.control().repair(id));
        assertEquals(Set.of(), two.files.aside.keySet());
        three.start();
        cluster.run(0);
        await(two.control().repair(id));
        requireVoters(id, 1L, ReplicaIds.next(2), 3L);
        assertEquals(Set.of(id), two.files.aside.keySet());
    }

    @Test
    void repairsOfSoundReplicasNeverCostTheMajority() {
        for (int seed = 0; seed < 20; seed++) {
            FakeCluster other = new FakeCluster(seed, 3);
            var _ = other.members.getFirst().control().create("shop", Address.NONE, 0, null);
            other.run(0);
            long id = other.groups.keySet().iterator().next();
            other.members.forEach(each -> each.control().repair(id));
            other.run(60);
            assertEquals(3, other.group(id).voters.size());
            assertEquals(other.group(id).voters, other.group(id).running.keySet());
        }
    }

    @Test
    void keyspaceWhoseFilesAreGoneEverywhereNeverStartsEmpty() {
        long id = create("shop");
        for (FakeMember each : cluster.members) {
            each.files.stored.clear();
            each.repairsItself = true;
            each.restart();
        }
        cluster.run(600);
        contains("restore it from a snapshot, or delete it", one.trouble(id));
        cluster.members.forEach(each -> assertEquals(Set.of(), each.files.storedClusterIds()));
        requireVoters(
                await(one.control().restore("shop", Path.of("saved"), 0)).clusterId(), 1L, 2L, 3L);
    }

    @Test
    void removedReplicaReturnsOnlyWhenItsMemberStays() {
        long id = create("shop");
        await(one.up().state.setLeaving(3, true));
        cluster.run(60);
        requireVoters(id, 1L, 2L);
        requireVoters(create("other"), 1L, 2L);
        await(one.up().state.setLeaving(3, false));
        requireVoters(id, 1L, 2L, ReplicaIds.next(3));
    }

    @Test
    void memberWithANewIdSetsItsOldFilesAside() {
        long id = create("shop");
        three.kill();
        cluster.group(id).remove(3);
        three.id = 4;
        three.start();
        cluster.run(0);
        requireVoters(id, 1L, 2L, 4L);
        assertEquals(3, requireNonNull(three.files.aside.get(id)).replicaId);
    }

    @Test
    void newVoterConfirmsItsAssignmentOnce_afterTheGroupHasRemovedTheOldOne() {
        long id = create("shop");
        three.kill();
        three.id = 4;
        three.start();
        cluster.run(60);
        assertEquals(Set.of(4L), requireNonNull(cluster.truth().get(id)).lifecycle().unconfirmed());
        long serial = cluster.truth().serial();
        cluster.group(id).remove(3);
        cluster.run(600);
        Keyspace keyspace = requireNonNull(cluster.truth().get(id));
        assertEquals(Set.of(), keyspace.lifecycle().unconfirmed());
        assertEquals(Set.of(1L, 2L, 4L), keyspace.assignments().keySet());
        // One entry of the new voter, and at most one of the leader.
        assertTrue(cluster.truth().serial() <= serial + 2);
        cluster.members.forEach(
                each -> assertEquals(Long.MAX_VALUE, each.up().controller.idleNanosMax()));
    }

    @Test
    void undeleteNeedsMostVotersToHaveTheirFiles() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        loseFiles(two, id);
        loseFiles(three, id);
        refused("only 1 of the 3 voters of keyspace \"shop\"", one.control().undelete(id));
        refused("only 1 of the 3 voters", two.control().undelete(id));
    }

    private void loseFiles(FakeMember member, long id) {
        member.kill();
        member.files.stored.remove(id);
        member.start();
        cluster.run(1);
    }

    @Test
    void undeleteDoesNotCountFilesThatAreNotCheckedYet() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        loseFiles(two, id);
        three.holdsJobs = true;
        loseFiles(three, id);
        refused("member 3 (m3) has not checked them", one.control().undelete(id));
        refused("member 3 (m3) has not checked them", three.control().undelete(id));
        three.holdsJobs = false;
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    /** Deletes a keyspace whose majority then depends on the third member, which is down. */
    private long deleteAndDependOnThree() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        loseFiles(two, id);
        three.kill();
        return id;
    }

    @Test
    void undeleteWaitsBrieflyForACheckOfTheFiles() {
        long id = deleteAndDependOnThree();
        three.holdsJobs = true;
        three.start();
        CompletableFuture<Void> call = one.control().undelete(id).toCompletableFuture();
        cluster.run(1);
        assertFalse(call.isDone());
        three.holdsJobs = false;
        await(call);
    }

    @Test
    void stopEndsAnUndeleteThatWaitsForACheck() {
        long id = deleteAndDependOnThree();
        three.holdsJobs = true;
        three.start();
        CompletableFuture<Void> call = one.control().undelete(id).toCompletableFuture();
        cluster.run(0);
        await(one.up().controller.stop());
        assertTrue(call.isCompletedExceptionally());
    }

    @Test
    void failedCheckOfTheFilesConfirmsNothing_andIsRepeated() {
        long id = deleteAndDependOnThree();
        three.files.failsChecks = true;
        three.start();
        cluster.run(60);
        refused("member 3 (m3) has not checked them", one.control().undelete(id));
        three.files.failsChecks = false;
        cluster.run(60);
        await(one.control().undelete(id));
    }

    @Test
    void filesExpireAlthoughTheirChecksFail() {
        long id = create("shop");
        cluster.members.forEach(each -> each.files.failsChecks = true);
        await(one.control().delete(id, 60_000));
        requireKeptFor(60, id);
        cluster.members.forEach(each -> assertEquals(Set.of(), each.files.storedClusterIds()));
    }

    @Test
    void memberWhoseClockIsPastTheExpiryChecksItsFilesToo() {
        long id = deleteAndDependOnThree();
        three.skewMillis = 3_600_000;
        loseFiles(three, id);
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteRightAfterADeleteIsServed_evenIfTheReplicasCloseSlowly() {
        long id = create("shop");
        cluster.members.forEach(each -> each.holdsJobs = true);
        await(one.control().delete(id, 600_000).thenCompose(_ -> one.control().undelete(id)));
        cluster.members.forEach(each -> each.holdsJobs = false);
        cluster.run(60);
        requireVoters(id, 1L, 2L, 3L);
        refused("is not deleted", one.control().undelete(id));
    }

    @Test
    void silentMemberDoesNotHideThatAnotherHasLostItsFiles() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        loseFiles(one, id);
        loseFiles(two, id);
        three.isSilent = true;
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteDoesNotCountTheFilesOfAnEarlierReplica() {
        long id = create("shop");
        FakeFiles.Stored earlier = requireNonNull(two.files.stored.get(id));
        await(two.control().repair(id));
        cluster.run(60);
        await(one.control().delete(id, 600_000));
        two.kill();
        two.files.stored.put(id, earlier);
        two.start();
        loseFiles(three, id);
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteDoesNotCountANewReplicaThatIsNotAssignedYet() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        two.kill();
        two.files.stored.put(id, new FakeFiles.Stored(ReplicaIds.next(two.id)));
        two.start();
        loseFiles(three, id);
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteDoesNotCountANewReplicaThatHasNoVoteYet() {
        long id = create("shop");
        cluster.group(id).promotes = false;
        await(two.control().repair(id));
        cluster.run(60);
        assertEquals(
                ReplicaIds.next(two.id),
                requireNonNull(cluster.truth().get(id)).assignments().get(two.id));
        await(one.control().delete(id, 600_000));
        loseFiles(three, id);
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteDoesNotCountFilesThatCannotBeOpened() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        two.kill();
        requireNonNull(two.files.stored.get(id)).isDamaged = true;
        two.start();
        loseFiles(three, id);
        refused("only 1 of the 3 voters", one.control().undelete(id));
    }

    @Test
    void undeleteWaitsForASilentVoterOnlyIfTheMajorityDependsOnIt() {
        long shop = create("shop");
        long blog = create("blog");
        await(one.control().delete(shop, 600_000));
        await(one.control().delete(blog, 600_000));
        loseFiles(two, shop);
        three.isSilent = true;
        refused("must confirm that they have its files", one.control().undelete(shop));
        await(one.control().undelete(blog));
        three.isSilent = false;
        await(one.control().undelete(shop));
    }

    @Test
    void undeleteWorksIfOneVoterHasLostItsFiles() {
        long id = create("shop");
        await(one.control().delete(id, 600_000));
        loseFiles(three, id);
        await(one.control().undelete(id));
    }

    @Test
    void undeleteWorksAfterTheClusterHasShrunk() {
        long id = create("shop");
        for (FakeMember gone : List.of(three, two)) {
            cluster.group(id).remove(gone.id);
            gone.kill();
            cluster.members.remove(gone);
            cluster.announce();
            cluster.run(0);
        }
        await(one.control().delete(id, 60_000));
        await(one.control().undelete(id));
        requireVoters(id, 1L);
    }

    @Test
    void unknownFilesAreReportedAndLeftAlone() {
        one.files.stored.put(99L, new FakeFiles.Stored(1));
        one.restart();
        cluster.run(600);
        contains("left alone", one.trouble(99));
        assertEquals(Set.of(99L), one.files.storedClusterIds());
    }

    @Test
    void afterARestoreOfTheMainStoreEachKeyspaceIsRestoredOrDeleted() throws IOException {
        long shop = create("shop");
        long other = create("other");
        cluster.restoreMain();
        cluster.run(600);
        contains("the main store was restored", two.trouble(shop));
        assertEquals(List.of(), List.copyOf(two.up().state.replicas()));
        assertEquals(Set.of(shop, other), two.files.storedClusterIds());
        long fresh = await(one.control().restore("shop", Path.of("saved"), 0)).clusterId();
        await(one.control().delete(other, 0));
        cluster.run(60);
        requireVoters(fresh, 101L, 102L, 103L);
        assertEquals(Set.of(fresh), two.files.storedClusterIds());
    }

    private void runOldRelease(List<FakeMember> members, Runnable meanwhile) {
        for (FakeMember member : members) {
            member.saveCheckpoint();
            member.isOld = true;
            member.restart();
        }
        meanwhile.run();
        cluster.run(0);
        for (FakeMember member : members) {
            member.saveCheckpoint();
            member.isOld = false;
            member.restart();
        }
    }

    @Test
    void memberThatHasMissedAnUndeleteKeepsItsFiles_andGetsACopy() {
        long id = create("shop");
        await(one.control().delete(id, 60_000));
        runOldRelease(
                List.of(three),
                () -> {
                    await(one.control().undelete(id));
                    cluster.run(600);
                });

        cluster.run(60);
        assertEquals(cluster.truth().catalog(), three.store().catalog());
        requireVoters(id, 1L, 2L, 3L);
    }

    @Test
    void snapshotWithoutTheCatalogIsMadeUpFor() {
        long id = create("shop");
        FakeMember etcd = new FakeMember(cluster, 9, one.up().view);
        etcd.start();
        cluster.run(0);
        etcd.up().applied = cluster.entries.size();
        two.installSnapshotOf(etcd);
        assertTrue(two.store().isBehind());
        refused("has missed changes", two.control().delete(id, 0));
        cluster.run(10);
        assertFalse(two.store().isBehind());
        assertEquals(cluster.truth().catalog(), two.store().catalog());
        requireVoters(id, 1L, 2L, 3L);
        await(two.control().delete(id, 0));
    }

    @Test
    void membersAgreeOnTheBestCopyIfTheCompleteOneIsGone() {
        long id = create("shop");
        runOldRelease(
                List.of(two, three),
                () -> await(one.control().update("shop", Address.NONE, Address.NONE, 5)));
        var _ = one.control().update("shop", Address.NONE, Address.NONE, 6);
        one.kill();
        cluster.run(0);
        assertTrue(two.store().isBehind() && three.store().isBehind());
        cluster.members.remove(one);
        cluster.announce();
        cluster.run(120);
        assertFalse(two.store().isBehind() || three.store().isBehind());
        assertEquals(two.store().catalog(), three.store().catalog());
        assertNotNull(two.up().state.replica(id));
    }

    @Test
    void stopClosesAllReplicas_andEndsTheCalls() {
        long id = create("shop");
        CompletionStage<Keyspace> call = creating("other");
        await(one.up().controller.stop());
        refused("the member is stopping", call);
        assertFalse(cluster.group(id).runsOn(one));
    }

    @Test
    void newPortOrNameNeedsEveryMember_butDroppingOneDoesNot() {
        Address first = new Address(0, List.of("shop.db"), List.of());
        Address second = new Address(0, List.of("shop.db"), List.of("api"));
        await(one.control().create("shop", second, 0, null));
        three.kill();
        await(one.control().update("shop", second, first, 5));
        await(
                one.control()
                        .update(
                                "main",
                                Address.NONE,
                                new Address(0, List.of(), List.of("root")),
                                0));
        refused(
                "nothing was changed: a new port or name needs all members, but member 3 (m3) does not",
                one.control().update("shop", first, second, 0));
        three.start();
        three.isCutOff = true;
        refused(
                "client name api serves nobody until member 3 (m3) has confirmed it",
                one.control().update("shop", first, second, 0));
        await(one.control().update("shop", second, second, 6));
        KeyspaceObstacles obstacles = new KeyspaceObstacles(two.up().state, _ -> null, _ -> false);
        assertEquals("unconfirmed", obstacles.atFrontend(0, second).getFirst().metricLabel());

        three.kill();
        cluster.members.remove(three);
        cluster.announce();
        cluster.run(0);
        assertNull(two.up().state.describeFenceOn(second));
    }

    @Test
    void memberConfirmsANewNameOnlyOnceItsConnectionsFollow() {
        CompletableFuture<Void> settled = new CompletableFuture<>();
        three.up().state.setRoutingBarrier(() -> settled);
        CompletableFuture<Keyspace> call =
                one.control()
                        .create("shop", new Address(1, List.of(), List.of()), 0, null)
                        .toCompletableFuture();
        cluster.run(1);
        assertFalse(call.isDone());
        settled.complete(null);
        await(call);
    }
}

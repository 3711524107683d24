package dev.plinth.keyspaces.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Keyspace;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Keyspaces follow the members, and the cluster's changes wait for them. */
class MembershipControllerTest {
    private ModelCluster world = new ModelCluster(1, 3);

    private void begin(int voters, int keyspaces) {
        world = new ModelCluster(1, voters);
        for (int i = 0; i < keyspaces; i++) {
            world.found(1);
        }
        world.pass(3);
        world.assertAllFollow();
    }

    /** The refusal; empty for success. */
    private String outcome(CompletionStage<?> stage) {
        CompletableFuture<String> result =
                stage.toCompletableFuture()
                        .handle((_, failure) ->
                                failure == null ? "" : String.valueOf(failure.getMessage()));
        world.pass(4);
        return result.getNow("no response");
    }

    private void hang(long clusterId, long... memberIds) {
        for (long id : memberIds) {
            world.group(clusterId).hung.add(id);
        }
        world.group(clusterId).changed();
    }

    @Test
    void creationAsksNobodyAndLeavesOtherGroupsAlone() {
        begin(3, 60);
        assertThat(world.stepsRunningMax).isBetween(2, GroupReconciler.RUNNING_MAX);
        world.groups.values().forEach(group -> group.wakes = 0);
        world.member(2).looks = 0;
        ModelGroup created = world.found(2);
        world.pass(0.3);
        assertThat(created.voterMembers()).containsExactly(1L, 2L, 3L);
        assertThat(world.requests).isZero();
        assertThat(world.member(2).looks).isLessThan(100);
        assertThat(world.groups.values()).allMatch(it -> it.equals(created) || it.wakes == 0);
    }

    @Test
    void withoutKeyspacesNothingIsAsked() {
        assertThat(outcome(world.member(1).preconditions().checkNewVoter())).isEmpty();
        assertThat(outcome(world.member(1).preconditions().checkAbsence(Set.of(1L, 2L)))).isEmpty();
        assertThat(outcome(world.member(1).remove(2))).isEmpty();
        assertThat(world.requests).isZero();
        assertThat(world.member(2).wasMarked).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"2, 2, 1, false", "2, 1, 1, false", "2, 1, 2, false", "3, 2, 1, true"})
    void removesAMember(int voters, long caller, long gone, boolean isDead) {
        begin(voters, 3);
        if (isDead) {
            world.member(gone).crash();
        }
        assertThat(outcome(world.member(caller).remove(gone))).isEmpty();
        assertThat(world.listed).doesNotContainKey(gone);
        world.assertAllFollow();
    }

    @Test
    void refusalNamesTheKeyspacesAndLeavesNoMark() {
        begin(3, 3);
        world.member(2).troubled.add(2L);
        assertThat(outcome(world.member(1).remove(3)))
                .isEqualTo("cannot remove member m3: too few replicas would work in keyspace k2");
        assertThat(world.member(3).wasMarked).isFalse();
        assertThat(outcome(world.member(3).preconditions().checkAbsence(Set.of(3L))))
                .contains("k2");
        assertThat(outcome(world.member(2).preconditions().checkAbsence(Set.of(2L)))).isEmpty();
        world.member(2).troubled.clear();
        assertThat(outcome(world.member(1).remove(3))).isEmpty();
    }

    /** Each check counts on the other's member, and member 2 then has the only replica left. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void twoRemovalsAtOnceLeaveEachKeyspaceAWorkingMajority(boolean isLastReplicaHung) {
        begin(3, 3);
        if (isLastReplicaHung) {
            hang(2, 2);
        }
        var _ = world.member(1).remove(1);
        var _ = world.member(3).remove(3);
        for (int i = 0; i < 1000 && world.leaving.size() < 2; i++) {
            world.pass(0.001);
        }
        assertThat(world.leaving).as("both have passed the check").hasSize(2);
        world.pass(10);

        if (isLastReplicaHung) {
            assertThat(world.group(2).voterMembers()).containsExactly(1L, 2L, 3L);
            assertThat(world.listed).hasSize(3);
        } else {
            assertThat(world.listed).containsOnlyKeys(2L);
            world.assertAllFollow();
        }
    }

    /** The reports cannot show that a replica of a quiescent group hangs. The probe does. */
    @Test
    void stalledRemovalIsGivenUpAndTheMemberComesBack() {
        begin(3, 3);
        hang(2, 2);
        assertThat(outcome(world.member(1).remove(3))).contains("m3 has not left keyspace k2;");
        assertThat(world.group(1).voterMembers()).containsExactly(1L, 2L);
        assertThat(world.group(2).voterMembers()).containsExactly(1L, 2L, 3L);
        world.pass(65);
        world.assertAllFollow();
        assertThat(world.listed).containsKey(3L);
    }

    @Test
    void leaderOfTheMainStoreEndsTheRemovalOfACallerThatHasCrashed() {
        begin(3, 3);
        var _ = world.member(3).remove(3);
        while (world.leaving.isEmpty()) {
            world.pass(0.001);
        }
        world.member(3).crash();
        world.pass(10);
        assertThat(world.listed).containsOnlyKeys(1L, 2L);
        world.assertAllFollow();
    }

    @Test
    void markIsWithdrawnIfTheMainStoreRefusesInTheEnd() {
        begin(3, 3);
        world.isUnhealthy = true;
        assertThat(outcome(world.member(1).remove(3))).isEqualTo("UNHEALTHY_CLUSTER");
        assertThat(world.listed).hasSize(3);
        world.assertAllFollow();
    }

    @Test
    void brokenKeyspaceOnlyBlocksRemovalsAndOnlyUntilItIsDeleted() {
        begin(3, 2);
        hang(2, 1, 2);
        assertThat(outcome(world.member(3).preconditions().checkAbsence(Set.of(3L))))
                .contains("k2");
        world.member(1).troubled.add(2L);
        world.member(2).troubled.add(2L);
        assertThat(outcome(world.member(3).preconditions().checkAbsence(Set.of(3L)))).isEmpty();
        assertThat(outcome(world.member(1).remove(3)))
                .contains("no leader in keyspace k2; restore or delete");
        world.put(2, Keyspace.State.DELETED, world.keyspace(2).assignments());
        assertThat(outcome(world.member(1).remove(3))).isEmpty();
    }

    @Test
    void deadMemberCanBeRemovedOnceABrokenKeyspaceIsRestoredWithoutIt() {
        begin(3, 1);
        world.member(3).crash();
        world.member(2).troubled.add(1L);
        hang(1, 2);
        assertThat(outcome(world.member(1).remove(3))).contains("restore or delete");
        ModelGroup restored = world.found(1);
        world.put(1, Keyspace.State.DELETED, world.keyspace(1).assignments());
        world.pass(3);
        assertThat(restored.voterMembers()).containsExactly(1L, 2L);
        assertThat(outcome(world.member(1).remove(3))).isEmpty();
    }

    @Test
    void refusedVoterGetsItsVoteAsALearnerOnceItRuns() {
        begin(3, 2);
        assertThat(outcome(world.member(1).preconditions().checkNewVoter())).contains("--learner");
        world.add(true).crash();
        assertThat(outcome(world.member(1).preconditions().checkPromotion(4)))
                .contains("may be starting");
        world.member(4).start();
        world.pass(3);
        assertThat(outcome(world.member(1).preconditions().checkPromotion(4))).isEmpty();
        world.list(4, "url4", false);
        world.pass(1);
        world.assertAllFollow();
    }

    @Test
    void damagedMemberThatHasMissedADeletionMayStillAskForItsRepair() {
        begin(3, 2);
        world.member(3).isDamaged = true;
        hang(2, 1, 2);
        assertThat(outcome(world.member(3).preconditions().checkRemoval(3, Set.of(3L))))
                .contains("k2");
        world.put(2, Keyspace.State.DELETED, world.keyspace(2).assignments());
        world.member(1).troubled.add(2L);
        world.member(2).troubled.add(2L);
        assertThat(outcome(world.member(3).preconditions().checkRemoval(3, Set.of(3L)))).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 4})
    void stalledMemberCountsAMemberThatWasAddedSince(long leader) {
        begin(3, 1);
        world.member(3).isDamaged = true;
        world.member(2).crash();
        world.pass(3);
        assertThat(outcome(world.member(1).remove(2))).isEmpty();
        world.add(true);
        world.pass(3);
        world.list(4, "url4", false);
        world.pass(3);
        world.assertAllFollow();
        world.group(1).lead(leader);
        world.pass(0.1);

        var preconditions = world.member(3).preconditions();
        assertThat(outcome(preconditions.checkRemoval(3, Set.of(3L)))).isEmpty();
        assertThat(outcome(preconditions.checkAbsence(Set.of(3L)))).isEmpty();
        world.member(4).crash();
        assertThat(outcome(preconditions.checkRemoval(3, Set.of(3L)))).contains("k1");
    }

    @Test
    void reportWithoutAListOfMembersCounts() {
        begin(3, 1);
        world.member(1).listsNoMembers = true;
        world.member(2).listsNoMembers = true;
        world.member(3).isDamaged = true;
        assertThat(outcome(world.member(3).preconditions().checkAbsence(Set.of(3L)))).isEmpty();
    }

    @Test
    void learnerStaysOneUntilItHasCaughtUpAndIsPromoted() {
        begin(3, 2);
        hang(2, 4);
        world.add(true);
        world.pass(3);
        world.assertAllFollow();
        assertThat(outcome(world.member(2).preconditions().checkPromotion(4)))
                .endsWith("member m4 has not caught up in keyspace k2");
        world.group(2).hung.clear();
        hang(2);
        world.pass(1);
        assertThat(outcome(world.member(2).preconditions().checkPromotion(4))).isEmpty();
        world.list(4, "elsewhere", false);
        world.pass(1);
        world.assertAllFollow();
    }

    @Test
    void idleReplicaOnAStalledDiskStandsInForNobody() {
        begin(3, 2);
        world.member(3).isDiskStalled = true;
        assertThat(outcome(world.member(1).preconditions().checkAbsence(Set.of(2L))))
                .contains("too few replicas");
        assertThat(outcome(world.member(1).preconditions().checkAbsence(Set.of(3L)))).isEmpty();
    }

    @Test
    void etcdGetsNoVoteButCanBeRemoved() {
        begin(3, 2);
        assertThat(outcome(world.member(1).preconditions().checkNewVoter())).contains("--learner");
        world.add(true).isEtcd = true;
        world.pass(1);
        assertThat(outcome(world.member(1).preconditions().checkPromotion(4))).contains("an etcd");
        assertThat(outcome(world.member(1).remove(4))).isEmpty();
    }

    @Test
    void groupsQuiesceWhileTheyWaitForAMemberThatIsDown() {
        begin(1, 2);
        world.add(true);
        world.pass(1);
        world.member(2).crash();
        world.groups.values().forEach(group -> group.wakes = 0);
        world.list(2, "url2", false);
        world.pass(60);
        assertThat(world.groups.values()).allMatch(group -> group.wakes == 0);
        world.member(2).start();
        world.pass(1);
        world.assertAllFollow();
    }
}

package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ReplicaRemovalRulesTest {
    private static final long LEARNER = 9;

    /** The voters have the IDs from 1. */
    private static ReplicaRemovalRules group(int voters, Long... working) {
        return new ReplicaRemovalRules(
                LongStream.rangeClosed(1, voters).boxed().toList(), List.of(working)::contains);
    }

    @Test
    void removalLeavesAMajorityThatWorks() {
        assertThat(group(3, 1L, 2L).mayRemove(3)).isTrue();
        assertThat(group(3, 1L, 2L).mayRemove(2)).isFalse();
        assertThat(group(1, 1L).mayRemove(1)).isFalse();
    }

    @Test
    void anyOfFiveVotersMayGoIfFourWork() {
        ReplicaRemovalRules rules = group(5, 1L, 2L, 3L, 4L);
        assertThat(rules.mayRemove(5)).isTrue();
        // Three working voters remain, which is a majority both of four and of five.
        assertThat(rules.mayRemove(4)).isTrue();
        assertThat(rules.mayRemoveMember(4)).isTrue();
        assertThat(rules.isDispensable(4)).isTrue();
    }

    @Test
    void voterHelpsToCommitItsRemovalButNotAfterItHasGivenUp() {
        assertThat(group(2, 1L, 2L).mayRemove(2)).isTrue();
        assertThat(group(2, 1L).mayRemove(2)).isFalse();
        assertThat(group(2, 1L, 2L).isDispensable(2)).isFalse();
    }

    @Test
    void replicaIsDispensableIfTheOthersAreAMajorityOfAll() {
        assertThat(group(1, 1L).isDispensable(1)).isFalse();
        assertThat(group(3, 1L, 2L).isDispensable(1)).isFalse();
        assertThat(group(3, 1L, 2L, 3L).isDispensable(1)).isTrue();
        assertThat(group(1, 1L).isDispensable(LEARNER)).isTrue();
    }

    @Test
    void removalOfALearnerBeginsAtOnceAndWaitsForAMajority() {
        assertThat(group(3, 1L).mayRemoveMember(LEARNER)).isTrue();
        assertThat(group(3, 1L).mayRemove(LEARNER)).isFalse();
        assertThat(group(3, 1L, 2L).mayRemove(LEARNER)).isTrue();
    }

    @Test
    void memberIsJudgedByItsCurrentReplica() {
        List<Long> voters = List.of(1L, 2L, ReplicaIds.next(3));
        ReplicaRemovalRules rules = new ReplicaRemovalRules(voters, id -> id != 2);
        assertThat(rules.mayRemoveMember(2)).isTrue();
        assertThat(rules.mayRemoveMember(3)).isFalse();
    }
}

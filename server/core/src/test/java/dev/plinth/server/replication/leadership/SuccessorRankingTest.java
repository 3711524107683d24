package dev.plinth.server.replication.leadership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.ConfState;
import dev.plinth.raft.HardState;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import dev.plinth.raft.Role;
import dev.plinth.raft.SoftState;
import dev.plinth.raft.Status;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Member 1 leads and chooses between members 2 and 3. */
class SuccessorRankingTest {
    private static ProgressStatus voter(long match, boolean hasAnswered) {
        return new ProgressStatus(
                match, match + 1, ReplicationState.REPLICATE, 0, hasAnswered, false, 0, false);
    }

    private static Status leaderOf(ProgressStatus second, ProgressStatus third) {
        return new Status(
                1,
                HardState.EMPTY,
                new SoftState(1, Role.LEADER),
                0,
                0,
                ConfState.EMPTY,
                new TreeMap<>(Map.of(1L, voter(100, true), 2L, second, 3L, third)));
    }

    @Test
    void prefersAWarmVoterThatHasStoredTheProbe() {
        Status status = leaderOf(voter(8, true), voter(9, true));
        assertThat(SuccessorRanking.preferWarm(status, 3, 8, id -> id == 3, _ -> true))
                .isEqualTo(2);
        assertThat(SuccessorRanking.preferWarm(status, 3, 9, id -> id == 3, _ -> true))
                .isEqualTo(3);
        assertThat(SuccessorRanking.preferWarm(status, 3, 8, id -> id == 3, id -> id != 2))
                .isEqualTo(3);
        assertThat(SuccessorRanking.preferWarm(status, 3, 8, _ -> true, _ -> true)).isEqualTo(3);
    }

    @Test
    void findsOneRightAfterAQuorumCheck() {
        Status status = leaderOf(voter(8, false), voter(9, false));
        assertThat(SuccessorRanking.best(status, 0, _ -> true)).hasValue(3);
    }

    @Test
    void prefersOneThatHasAnsweredToOneThatHasStoredMore() {
        Status status = leaderOf(voter(8, true), voter(9, false));
        assertThat(SuccessorRanking.best(status, 0, _ -> true)).hasValue(2);
    }

    @Test
    void skipsThoseThatAreDisconnectedOrTooFarBehind() {
        Status status = leaderOf(voter(8, true), voter(9, true));
        assertThat(SuccessorRanking.best(status, 0, id -> id != 3)).hasValue(2);
        assertThat(SuccessorRanking.best(status, 9, id -> id != 3)).isEmpty();
    }

    @Test
    void leaderThatMustGoPrefersAFitVoterThatHasCaughtUp() {
        Status status = leaderOf(voter(8, true), voter(9, true));
        assertThat(SuccessorRanking.choose(status, 8, Set.of(2L), 0, _ -> true)).hasValue(2);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(2L), 0, _ -> true)).hasValue(3);
    }

    /** A report does not show a disk that hangs, or a link to the other voters that is down. */
    @Test
    void fitVoterThatHasNotTakenOverDoesNotGetEveryAttempt() {
        Status status = leaderOf(voter(9, true), voter(9, true));
        assertThat(SuccessorRanking.choose(status, 9, Set.of(2L, 3L), 2, _ -> true)).hasValue(3);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(2L, 3L), 3, _ -> true)).hasValue(2);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(2L), 2, _ -> true)).hasValue(2);
    }

    @Test
    void trustedSuccessorMustHaveStoredTheEntry() {
        Status status = leaderOf(voter(8, true), voter(9, true));
        assertThat(SuccessorRanking.chooseTrusted(status, 8, Set.of(), 0, id -> id != 3))
                .hasValue(2);
        assertThat(SuccessorRanking.chooseTrusted(status, 9, Set.of(2L), 0, id -> id != 3))
                .isEmpty();
    }

    @Test
    void withoutAFitVoterItTriesTheOthersInTurn() {
        Status status = leaderOf(voter(8, true), voter(9, true));
        assertThat(SuccessorRanking.choose(status, 8, Set.of(), 0, _ -> true)).hasValue(3);
        assertThat(SuccessorRanking.choose(status, 8, Set.of(), 3, _ -> true)).hasValue(2);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(), 3, _ -> true)).hasValue(3);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(3L), 0, id -> id != 3)).hasValue(2);
        assertThat(SuccessorRanking.choose(status, 9, Set.of(3L), 0, _ -> false)).isEmpty();
    }
}

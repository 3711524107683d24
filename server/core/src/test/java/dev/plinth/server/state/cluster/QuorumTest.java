package dev.plinth.server.state.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuorumTest {
    @Test
    void majorityIsMoreThanHalf() {
        for (int voters = 0; voters <= 7; voters++) {
            for (int counted = 0; counted <= voters; counted++) {
                assertThat(Quorum.isMajority(counted, voters))
                        .as("%d of %d", counted, voters)
                        .isEqualTo(counted > voters - counted);
            }
        }
    }

    @Test
    void onlyVotersCount() {
        assertThat(Quorum.isMajority(List.of(1L, 2L, 3L), id -> id >= 2)).isTrue();
        assertThat(Quorum.isMajority(List.of(1L, 2L, 3L), id -> id >= 3)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "1, 0, true, false",
        "2, 1, true, true",
        "2, 1, false, false",
        "3, 1, true, false",
        "3, 2, false, true",
        "4, 2, true, true",
        "4, 2, false, false",
        "5, 2, true, false"
    })
    void removalNeedsAMajorityBeforeAndAfter(
            int voters, int others, boolean removedVoterCounts, boolean survives) {
        assertThat(Quorum.survivesRemoval(voters, others, removedVoterCounts)).isEqualTo(survives);
    }
}

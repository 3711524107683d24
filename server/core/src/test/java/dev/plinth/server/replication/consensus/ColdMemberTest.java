package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ColdMemberTest {
    @TempDir Path dir;

    @Test
    void defersToAWarmVoterUntilItIsWarmItself() {
        try (MemberCluster cluster = new MemberCluster(dir, 3)) {
            ConsensusMember member = cluster.at(0).consensus.member();
            cluster.cold.addAll(List.of(0, 1));
            assertThat(member.defersToWarmVoter()).isTrue();
            cluster.cold.remove(0);
            assertThat(member.defersToWarmVoter()).isFalse();
        }
    }

    @Test
    void membersThatStartTogetherDoNotDeferToTheFirstThatIsWarm() {
        try (MemberCluster cluster = new MemberCluster(dir, 3)) {
            ConsensusMember member = cluster.at(0).consensus.member();
            cluster.cold.addAll(List.of(0, 1, 2));
            assertThat(member.defersToWarmVoter()).isFalse();
            cluster.cold.remove(1);
            assertThat(member.isCold()).isTrue();
            assertThat(member.defersToWarmVoter()).isFalse();
        }
    }
}

package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.LIST;

import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.reconfiguration.DamageHandover;
import dev.plinth.server.replication.reconfiguration.SuccessorFinder;
import dev.plinth.server.testing.QuietLog;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DamageHandoverTest {
    @Test
    void transferThatDoesNotFinishLeavesNoWaitBehind(@TempDir Path dir) {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int leader = cluster.leader();
            ConsensusMember member = cluster.at(leader).consensus.member();
            SuccessorFinder finder =
                    new SuccessorFinder(
                            member,
                            cluster.transport(leader),
                            _ -> false,
                            () -> CompletableFuture.completedStage(Set.of()));
            DamageHandover handover =
                    new DamageHandover(
                            finder,
                            () -> true,
                            new OneMember.ManualClock(),
                            10 * OneMember.TICK_NANOS,
                            QuietLog.create());
            int successor = 1 - leader;
            cluster.stop(successor);

            handover.turn();
            cluster.settle();

            assertThat(cluster.wire).anyMatch(sent -> sent.is(MessageType.TIMEOUT_NOW));
            assertThat(member).extracting("leaderWaits.waits", LIST).isEmpty();
            cluster.goOn(successor);
            cluster.settle();
            assertThat(cluster.leader()).isEqualTo(successor);
        }
    }
}

package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.SteppedCluster.Node;
import dev.plinth.server.replication.member.PeerPrograms.Program;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The leader takes one of the other two members for an etcd. */
class BesideEtcdTest {
    private final SteppedCluster cluster = new SteppedCluster();
    private final List<Node> nodes = cluster.found(3, "--max-learners=3");
    private final Node leader = nodes.getFirst();
    private final Node other = nodes.getLast();

    @AfterEach
    void close() {
        cluster.close();
    }

    private CompletableFuture<?> addLearner(String name) {
        List<String> urls = List.of("http://" + name + ":2380");
        var call = leader.member().cluster().add(urls, /* isLearner= */ true).toCompletableFuture();
        cluster.pass(1);
        return call;
    }

    @Test
    void secondLearnerStaysOutOfTheLog_whateverTheVersion() {
        leader.programs().record(other.id(), Program.ETCD);
        assertThat(addLearner("a")).isCompleted();
        long index = leader.member().member().appliedIndex();

        CompletableFuture<?> second = addLearner("b");
        assertThat(second).isCompletedExceptionally();
        assertThat(second.exceptionNow()).hasMessage("TOO_MANY_LEARNERS");
        assertThat(leader.member().member().appliedIndex()).isEqualTo(index);

        leader.programs().record(other.id(), Program.PLINTH);
        assertThat(addLearner("b")).isCompleted();
    }
}

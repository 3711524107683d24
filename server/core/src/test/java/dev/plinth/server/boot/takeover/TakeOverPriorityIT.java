package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.server.boot.warmup.WarmUp;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.io.ThreadPolicies;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** On a busy machine, the warm-up runs until its limit of three minutes. */
@Timeout(420)
class TakeOverPriorityIT {
    @Test
    void newProcessWarmsUpAtIdlePriorityAndServesAtTheUsualOne(@TempDir Path dir) throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        try (ClusterNode node = ClusterNode.plinth("m", dir);
                ServerProcess old =
                        node.start(ClusterNode.cluster(List.of(node)), "new", List.of())
                                .process()
                                .awaitReady()) {
            ServerProcess next =
                    node.follow(node.startBeside("-D" + WarmUp.MILLICORES_PROPERTY + "=2000"));

            next.awaitStartLine("\"idle-priority\":true");
            assertThat(ThreadPolicies.idleThreads(next.handle())).contains("VM Thread");

            next.awaitStartLine("take-over: complete");
            assertThat(ThreadPolicies.idleThreads(next.handle())).isEmpty();
            assertThat(old.awaitExit()).isZero();
            assertThat(node.revision()).isOne();
        }
    }
}

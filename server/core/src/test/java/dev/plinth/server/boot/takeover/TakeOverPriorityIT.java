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
    void newProcessLeavesIdlePriorityBeforeItServes(@TempDir Path dir) throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        try (ClusterNode node = ClusterNode.plinth("m", dir);
                ServerProcess old = start(node)) {
            ServerProcess next = startTakeOver(node);
            next.awaitStartLine("\"idle-priority\":true");
            next.awaitStartLine("take-over: complete");

            assertThat(ThreadPolicies.idleThreads(next.handle())).isEmpty();
            assertThat(old.awaitExit()).isZero();
            assertThat(node.revision()).isOne();
        }
    }

    @Test
    void processThatCouldNotLeaveIdlePriorityNeverEntersIt(@TempDir Path dir) throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE, to drop it");
        List<String> unprivileged =
                List.of(
                        "prlimit",
                        "--nice=0",
                        "setpriv",
                        "--bounding-set=-sys_nice",
                        "--inh-caps=-sys_nice");
        try (ClusterNode node = ClusterNode.plinthBy(unprivileged, "m", dir);
                ServerProcess _ = start(node)) {
            ServerProcess next = startTakeOver(node);
            next.awaitStartLine("\"idle-priority\":false");

            // The thread that has tried it may not have ended yet.
            assertThat(ThreadPolicies.idleThreads(next.handle())).isSubsetOf("idle-priority");
        }
    }

    private static ServerProcess start(ClusterNode node) {
        return node.start(ClusterNode.cluster(List.of(node)), "new", List.of())
                .process()
                .awaitReady();
    }

    private static ServerProcess startTakeOver(ClusterNode node) {
        return node.follow(node.startBeside("-D" + WarmUp.MILLICORES_PROPERTY + "=2000"));
    }
}

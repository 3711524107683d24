package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("changes all threads of the process")
class IdlePriorityTest {
    private static final Duration LONG_LIMIT = Duration.ofMinutes(5);

    @Test
    void closingAlsoRestoresAThreadThatHasStartedMeanwhile() throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> mayEnd = new CompletableFuture<>();
        Thread late =
                Thread.ofPlatform()
                        .name("late")
                        .unstarted(() -> {
                            started.complete(null);
                            mayEnd.join();
                        });
        assertThat(idleThreads()).isEmpty();
        try {
            List<String> lowered;
            try (IdlePriority _ = IdlePriority.forAtMost(LONG_LIMIT)) {
                late.start();
                started.join();
                lowered = idleThreads();
            }
            assertThat(lowered)
                    .contains("late", "VM Thread")
                    .doesNotContain("idle-priority", "Signal Dispatch");
            assertThat(idleThreads()).isEmpty();
        } finally {
            mayEnd.complete(null);
            late.join();
        }
    }

    @Test
    void theTimerRestoresAllThreadsAtTheLimit() throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        try (IdlePriority priority = IdlePriority.forAtMost(Duration.ZERO)) {
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (thread.getName().equals("idle-priority")) {
                    thread.join();
                }
            }
            assertThat(priority.isPermitted()).isTrue();
            assertThat(idleThreads()).isEmpty();
        }
    }

    private static List<String> idleThreads() throws IOException {
        return ThreadPolicies.idleThreads(ProcessHandle.current());
    }
}

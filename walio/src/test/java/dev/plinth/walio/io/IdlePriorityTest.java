package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("changes all threads of the process")
@Timeout(300)
class IdlePriorityTest {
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
            AtomicLong cpuNanos = new AtomicLong();
            try (IdlePriority _ = IdlePriority.begin(() -> cpuNanos.addAndGet(1_000_000_000))) {
                late.start();
                started.join();
                lowered = idleThreads();
            }
            assertThat(lowered)
                    .contains("late", "Finalizer")
                    .doesNotContain("idle-priority", "VM Thread");
            assertThat(idleThreads()).isEmpty();
        } finally {
            mayEnd.complete(null);
            late.join();
        }
    }

    @Test
    void aProcessThatGetsNoCpuTimeReturnsToItsUsualPriority() throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        // The watchdog reads the CPU time at its start, and then before each decision.
        BlockingQueue<List<String>> idleAtEachRead = new LinkedBlockingQueue<>();
        LongSupplier noCpuTime =
                () -> {
                    idleAtEachRead.add(idleThreads());
                    return 0;
                };
        try (IdlePriority _ = IdlePriority.begin(noCpuTime)) {
            assertThat(idleAtEachRead.take()).isEmpty();
            assertThat(idleAtEachRead.take()).contains("Finalizer");
            assertThat(idleAtEachRead.take()).isEmpty();
        }
    }

    private static List<String> idleThreads() {
        try {
            return ThreadPolicies.idleThreads(ProcessHandle.current());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

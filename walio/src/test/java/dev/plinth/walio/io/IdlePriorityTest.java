package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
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

    @Test
    void closingFailsIfThePermissionIsGoneMeanwhile() throws Exception {
        assumeTrue(ThreadPolicies.mayReturnFromIdle(), "needs CAP_SYS_NICE");
        assumeTrue(
                Files.readString(Path.of("/proc/self/limits"))
                        .matches("(?s).*Max nice priority +0 .*"),
                "needs a nice limit of 0");
        AtomicLong cpuNanos = new AtomicLong();
        IdlePriority priority = IdlePriority.begin(() -> cpuNanos.addAndGet(1_000_000_000));
        FutureTask<Void> closing =
                new FutureTask<>(() -> {
                    dropCapabilitiesOfThisThread();
                    priority.close();
                    return null;
                });
        try {
            Thread.ofPlatform().start(closing).join();
        } finally {
            // This thread still has the capability.
            priority.close();
        }

        assertThatThrownBy(closing::get)
                .cause()
                .isInstanceOf(IOException.class)
                .hasMessageContaining("may not leave idle priority");
        assertThat(idleThreads()).isEmpty();
    }

    private static void dropCapabilitiesOfThisThread() {
        try (Arena arena = Arena.ofConfined()) {
            // The header of capset(2) has the version and 0 for this thread. Empty sets follow.
            MemorySegment arguments = arena.allocateFrom(JAVA_INT, 0x20080522, 0, 0, 0, 0, 0, 0, 0);
            long header = arguments.address();
            assertThat((int) CFunction.named("capset").call(header, header + 8, 0, 0)).isZero();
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

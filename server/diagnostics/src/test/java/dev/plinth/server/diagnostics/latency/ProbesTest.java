package dev.plinth.server.diagnostics.latency;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.timeline.SpanRing.Span;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProbesTest {
    @TempDir private Path root = Path.of("");

    private void file(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text + "\n");
    }

    private void thread(int id, String name, String times) throws IOException {
        file("proc/self/task/" + id + "/comm", name);
        file("proc/self/task/" + id + "/schedstat", times);
    }

    @Test
    void threadsAndStolenTimeAreCountedFromTheirFirstSample() throws IOException {
        KernelCounters counters = new KernelCounters(root);
        file("sys/devices/system/cpu/online", "0-3");
        for (int n = 1; n <= 2; n++) {
            thread(1, "socket-0", n * 1000 + " " + n * 10 + " 5");
            thread(2, "wal-writer", n * 1000 + " " + n * 20 + " 5");
            thread(3, "C2 CompilerThre", n * 700 + " " + n * 1000 + " 5");
            thread(4, "committer", n * 1000 + " " + n * 1000 + " 5");
            file("proc/stat", "cpu  1 2 3 4 5 6 7 " + n * 8 + " 0 0\ncpu0 1 2 3 4 5 6 7 8 0 0");
            counters.discoverCounters();
            assertThat(counters.readGrowthNanos())
                    .isEqualTo(
                            n == 1
                                    ? Map.of()
                                    : Map.of(
                                            Activity.CORE_WAIT, 30L,
                                            Activity.COMPILATION, 700L,
                                            Activity.STEAL, 20_000_000L));
        }
    }

    @Test
    void limitIsFoundAtAParentAndInBothKindsOfGroups() throws IOException {
        KernelCounters counters = new KernelCounters(root);
        file("proc/self/cgroup", "3:cpuset:/x\n2:cpu,cpuacct:/unseen\n0::/pod/own");
        file("sys/fs/cgroup/pod/own/cpu.max", "max 100000");
        file("sys/fs/cgroup/pod/cpu.max", "50000 100000");
        file("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000");
        counters.discoverCounters();
        for (int n = 0; n <= 1; n++) {
            file("sys/fs/cgroup/pod/cpu.stat", "nr_throttled 9\nthrottled_usec " + n * 5);
            file("sys/fs/cgroup/cpu/cpu.stat", "nr_throttled 9\nthrottled_time " + n * 7);
            assertThat(counters.readGrowthNanos())
                    .isEqualTo(n == 0 ? Map.of() : Map.of(Activity.THROTTLING, 5007L));
        }
    }

    @Test
    void missingAndOddFilesCountAsNothing() throws IOException {
        KernelCounters counters = new KernelCounters(root);
        counters.discoverCounters();
        assertThat(counters.readGrowthNanos()).isEmpty();
        thread(1, "socket-0", "what");
        file("proc/stat", "cpu  1 2");
        counters.discoverCounters();
        assertThat(counters.readGrowthNanos()).isEmpty();
    }

    /** As if the thread had lost its core for a second between its first two readings. */
    private static final class InterruptedClock implements Clock {
        private final Clock real = new SystemClock();
        private long earlierNanos = 1_000_000_000;

        @Override
        public long monotonicNanos() {
            long nanos = real.monotonicNanos() - earlierNanos;
            earlierNanos = 0;
            return nanos;
        }

        @Override
        public long wallMillis() {
            return real.wallMillis();
        }
    }

    @Test
    void collectionIsPlacedOnTheMonotonicClock() {
        Clock clock = new SystemClock();
        ProcessProbes probes = new ProcessProbes(new InterruptedClock());
        Overlaps overlaps = new Overlaps(new Timeline());
        probes.sample(overlaps, clock.monotonicNanos(), true);
        long before = clock.monotonicNanos();
        System.gc();
        long after = clock.monotonicNanos();
        probes.sample(overlaps, after, false);
        Span pause = overlaps.track(Activity.COLLECTION).between(before, after).getLast();
        // The JVM rounds three times to milliseconds.
        assertThat(pause.beginNanos()).isGreaterThan(before - 3_000_000);
        assertThat(pause.endNanos()).isLessThan(after + 3_000_000);
    }
}

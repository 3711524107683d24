package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An idle store reports a hung disk as soon as any store of its member has noticed it. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HungDiskTest {
    @TempDir Path folder;
    private final AtomicLong skippedNanos = new AtomicLong();
    private final CompletableFuture<Void> hung = new CompletableFuture<>();
    private final CompletableFuture<Void> thawed = new CompletableFuture<>();
    private volatile Predicate<String> isFrozen = _ -> false;

    /** Commits to its frozen paths hang. */
    private final class FreezingDisk extends ForwardingDisk {
        FreezingDisk() {
            super(new LinuxDisk());
        }

        @Override
        public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
            return new ForwardingFile(super.open(path, mode, flags)) {
                @Override
                public void pwriteDsync(
                        MemorySegment source, long offset, long length, long position)
                        throws IOException {
                    if (isFrozen.test(path.toString())) {
                        if (isOfBusy(path.toString())) {
                            hung.complete(null);
                        }
                        thawed.join();
                    }
                    super.pwriteDsync(source, offset, length, position);
                }
            };
        }
    }

    private static boolean isOfBusy(String path) {
        return path.contains("/busy.");
    }

    /** The put may time out. */
    private static CompletableFuture<Void> beginPut(Watched store) {
        return CompletableFuture.runAsync(() -> store.put("k", "v"), Thread::startVirtualThread)
                .exceptionally(_ -> null);
    }

    private TestHost host(String name) throws Exception {
        return new TestHost(
                new FreezingDisk(),
                TestClock.ofNanos(() -> System.nanoTime() + skippedNanos.get()),
                folder.resolve(name),
                new ConcurrentHashMap<>());
    }

    private static Watched found(TestHost host, String name, long id) throws Exception {
        Keyspace keyspace = TestHost.keyspace(name, id, 0, 64 << 20);
        host.replicas.createFounderFiles(keyspace, 1, null);
        return host.open(keyspace).announced();
    }

    private void pass(long seconds) {
        skippedNanos.addAndGet(TimeUnit.SECONDS.toNanos(seconds));
    }

    /** The replica of a second host stands in for the main store. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void idleStoresReportWhatABusyOneHasNoticed(boolean isMainBusy) throws Exception {
        try (TestHost host = host("a");
                TestHost second = host("b")) {
            Watched idle = found(host, "idle", 1);
            Watched busy = found(isMainBusy ? second : host, "busy", 2);
            Watched main = isMainBusy ? busy : found(second, "quiet", 3);
            OtherStores others = new OtherStores();
            host.replicas.shareWatchdogWith(main.replica().opened(), others);
            assertThat(KeyspaceObstacles.inReplica(idle.replica())).isEmpty();

            isFrozen = _ -> true;
            CompletableFuture<Void> put = beginPut(busy);
            try {
                hung.join();
                pass(8);
                assertThat(KeyspaceObstacles.inReplica(idle.replica()))
                        .extracting(KeyspaceObstacles.FoundObstacle::metricLabel)
                        .containsExactly("disk-stall");
                assertThat(idle.replica().watchdog().stallReason())
                        .contains("disk hangs")
                        .doesNotContain("busy");
                assertThat(others.logs().stallReason()).contains("disk hangs");
                // A replica without other voters cannot hide it.
                assertThat(others.logs().stopsWrites()).isTrue();
            } finally {
                thawed.complete(null);
            }
            put.join();
            busy.put("k", "w");
            pass(1);
            assertThat(KeyspaceObstacles.inReplica(idle.replica())).isEmpty();
            assertThat(others.logs().stallReason()).isNull();
        }
    }

    @Test
    void logThatHangsAloneDoesNotTakeTheMemberFromTheOtherStores() throws Exception {
        try (TestHost host = host("a");
                TestHost second = host("b")) {
            Watched neighbour = found(host, "neighbour", 1);
            Watched busy = found(host, "busy", 2);
            Watched main = found(second, "quiet", 3);
            OtherStores others = new OtherStores();
            host.replicas.shareWatchdogWith(main.replica().opened(), others);

            isFrozen = HungDiskTest::isOfBusy;
            CompletableFuture<Void> put = beginPut(busy);
            try {
                hung.join();
                pass(4);
                neighbour.put("k", "v");
                pass(20);
                assertThat(others.logs().stallReason()).isNull();
                assertThat(KeyspaceObstacles.inReplica(neighbour.replica())).isEmpty();
                assertThat(KeyspaceObstacles.inReplica(busy.replica()))
                        .extracting(KeyspaceObstacles.FoundObstacle::metricLabel)
                        .contains("disk-stall");
            } finally {
                thawed.complete(null);
            }
            put.join();
        }
    }
}

package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.state.storage.BackendOpener;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.PageDamage;
import dev.plinth.server.state.storage.StartupDefragmentation;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests flags for the database file. */
class DatabaseFlagsTest {
    private static final int VALUES = 40;
    private static final int VALUE_BYTES = 100 << 10;
    private static final long CAP_IPC_LOCK = 1L << 14;

    /** A server's file grows by 16 MiB, but a user other than root may usually lock only 8 MiB. */
    private static final EngineOptions SMALL_STEPS =
            new EngineOptions(
                    EngineOptions.SERVER.wal(),
                    EngineOptions.SERVER.database().withAllocationStepBytes(64 << 10),
                    EngineOptions.SERVER.backend());

    @TempDir Path dir;
    private final CapturedLog log = new CapturedLog();

    private Backend open(String... flags) {
        return new BackendOpener(
                        WholeMember.config(List.of(flags)),
                        SMALL_STEPS,
                        new LinuxDisk(),
                        new SystemClock(),
                        new PageDamage(null, log.log()),
                        log.log())
                .open(dir.resolve("db"));
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(i).array();
    }

    private static void fill(Backend backend) {
        backend.beginMaintenance();
        for (int i = 0; i < VALUES; i++) {
            backend.put(SchemaBucket.META, key(i), new byte[VALUE_BYTES]);
        }
        backend.endMaintenance();
        backend.forceCommit();
    }

    /** The first word after {@code label} in a file of {@code /proc/self}. */
    private static String ofProcess(String file, String label) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self", file))) {
            if (line.startsWith(label)) {
                return line.substring(label.length()).strip().replaceAll("\\s.*", "");
            }
        }
        throw new AssertionError("no line " + label);
    }

    private static long lockedKibibytes() throws IOException {
        return Long.parseLong(ofProcess("status", "VmLck:"));
    }

    private static boolean mayLock(long bytes) throws IOException {
        long capabilities = Long.parseUnsignedLong(ofProcess("status", "CapEff:"), 16);
        String limit = ofProcess("limits", "Max locked memory");
        return (capabilities & CAP_IPC_LOCK) != 0
                || limit.equals("unlimited")
                || Long.parseLong(limit) >= bytes;
    }

    @Test
    void memoryMlockKeepsTheDatabaseInMemoryAsItGrows() throws IOException {
        assumeTrue(mayLock(2L * VALUES * VALUE_BYTES), "needs a higher ulimit -l");
        long before = lockedKibibytes();
        try (Backend backend = open("--memory-mlock")) {
            assertThat(lockedKibibytes()).isGreaterThan(before);
            fill(backend);
            assertThat(lockedKibibytes() - before)
                    .isGreaterThanOrEqualTo(VALUES * (VALUE_BYTES >> 10));
        }
        assertThat(lockedKibibytes()).isEqualTo(before);
        try (Backend _ = open()) {
            assertThat(lockedKibibytes()).isEqualTo(before);
        }
    }

    @Test
    void bootstrapDefragThresholdShrinksTheDatabaseAtStartup() {
        try (Backend backend = open()) {
            fill(backend);
            backend.beginMaintenance();
            for (int i = 0; i < VALUES; i++) {
                backend.delete(SchemaBucket.META, key(i));
            }
            backend.endMaintenance();
            backend.forceCommit();
        }
        try (Backend backend = open()) {
            long full = backend.sizeBytes();
            new StartupDefragmentation(0, log.log()).run(backend, new SystemClock());
            assertThat(log.text()).doesNotContain("defragment");
            new StartupDefragmentation(100, log.log()).run(backend, new SystemClock());
            assertThat(log.text()).contains("Skipping defragmentation");
            assertThat(backend.sizeBytes()).isEqualTo(full);
            new StartupDefragmentation(1, log.log()).run(backend, new SystemClock());
            assertThat(backend.sizeBytes()).isLessThan(full / 2);
        }
    }
}

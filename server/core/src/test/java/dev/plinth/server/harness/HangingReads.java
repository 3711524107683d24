package dev.plinth.server.harness;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Assumptions;

/**
 * Lets one process's reads from a {@link LoopDisk} hang, while its writes work. A control group
 * allows it hardly any bytes per second. Needs root.
 */
public final class HangingReads implements AutoCloseable {
    private static final Path GROUPS = Path.of("/sys/fs/cgroup");
    private static final boolean IS_VERSION_1 = Files.isDirectory(GROUPS.resolve("blkio"));

    // These are the same on x86-64 and arm64.
    private static final long SYS_PIDFD_OPEN = 434;
    private static final long SYS_CLOSE_RANGE = 436;
    private static final long SYS_PROCESS_MADVISE = 440;
    private static final long MADV_PAGEOUT = 21;

    private final long pid;
    private final String device;
    private final Path group;

    /** Moves the process into a new control group. Skips the test if that cannot limit reads. */
    public HangingReads(LoopDisk disk, long pid) throws IOException {
        this.pid = pid;
        this.device =
                CommandRun.of("mountpoint", "--fs-devno", disk.folder().toString())
                        .succeeded()
                        .stdout()
                        .strip();
        Path parent = IS_VERSION_1 ? GROUPS.resolve("blkio") : GROUPS;
        Assumptions.assumeTrue(Files.isWritable(parent), "control groups are read-only");
        this.group = Files.createDirectory(parent.resolve("plinth-test-" + pid));
        if (!Files.exists(limitFile())) {
            Files.delete(group);
            Assumptions.abort("control groups cannot limit reads");
        }
        Files.writeString(group.resolve("cgroup.procs"), Long.toString(pid));
    }

    private Path limitFile() {
        return group.resolve(IS_VERSION_1 ? "blkio.throttle.read_bps_device" : "io.max");
    }

    /** Drops a file that the process has mapped from the page cache. */
    public void evict(Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.force(/* metaData= */ true);
        }
        long process = syscall(SYS_PIDFD_OPEN, pid, 0, 0, 0);
        assertThat(process).as("pidfd_open").isNotNegative();
        try (Arena arena = Arena.ofConfined()) {
            for (String line : Files.readAllLines(Path.of("/proc/" + pid + "/maps"))) {
                if (line.endsWith(" " + file.toRealPath())) {
                    String[] bounds = line.split("[- ]");
                    long start = Long.parseUnsignedLong(bounds[0], 16);
                    long length = Long.parseUnsignedLong(bounds[1], 16) - start;
                    MemorySegment range = arena.allocateFrom(JAVA_LONG, start, length);
                    long advised =
                            syscall(SYS_PROCESS_MADVISE, process, range.address(), 1, MADV_PAGEOUT);
                    assertThat(advised).as("process_madvise").isPositive();
                }
            }
        } finally {
            var _ = syscall(SYS_CLOSE_RANGE, process, process, 0, 0);
        }
        // This drops the pages that the process has written, but never read.
        CommandRun.of("dd", "if=" + file, "iflag=nocache", "count=0").succeeded();
    }

    private static long syscall(long number, long a, long b, long c, long d) {
        Linker linker = Linker.nativeLinker();
        MethodHandle syscall =
                linker.downcallHandle(
                        linker.defaultLookup().findOrThrow("syscall"),
                        FunctionDescriptor.of(
                                JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG,
                                JAVA_LONG),
                        Linker.Option.firstVariadicArg(1));
        try {
            return (long) syscall.invokeExact(number, a, b, c, d, 0L);
        } catch (Throwable impossible) {
            throw new IllegalStateException(impossible);
        }
    }

    public void hang() throws IOException {
        Files.writeString(limitFile(), device + (IS_VERSION_1 ? " 2" : " rbps=2"));
    }

    /** Lets the waiting reads end. A process cannot exit before that. */
    public void resume() throws IOException {
        Files.writeString(limitFile(), device + (IS_VERSION_1 ? " 0" : " rbps=max"));
    }

    /** Removes the control group. Call this after the process has exited. */
    @Override
    public void close() throws IOException {
        Files.delete(group);
    }
}

package dev.plinth.server.harness;

import static org.junit.jupiter.api.Assumptions.abort;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A control group that limits memory, without swap, as a container runtime does. */
public final class MemoryGroup implements AutoCloseable {
    private static final Path MOUNT = Path.of("/sys/fs/cgroup");

    private final Path group;

    private MemoryGroup(Path group) {
        this.group = group;
    }

    /** Skips the test if this user cannot create such a group. */
    public static MemoryGroup of(long bytes) throws IOException {
        boolean isVersion2 = Files.exists(MOUNT.resolve("cgroup.controllers"));
        Path parent = isVersion2 ? MOUNT : MOUNT.resolve("memory");
        if (!Files.isDirectory(parent) || !Files.isWritable(parent)) {
            return abort("cannot create a control group in " + parent);
        }
        MemoryGroup made = new MemoryGroup(Files.createTempDirectory(parent, "plinth-test-"));
        if (!made.set(isVersion2 ? "memory.max" : "memory.limit_in_bytes", bytes)) {
            made.close();
            return abort("no memory controller in " + parent);
        }
        // The file is missing if the kernel does not count swap.
        var _ = isVersion2 ? made.set("memory.swap.max", 0) : made.set("memory.swappiness", 0);
        return made;
    }

    private boolean set(String name, long value) throws IOException {
        boolean exists = Files.exists(group.resolve(name));
        if (exists) {
            Files.writeString(group.resolve(name), Long.toString(value));
        }
        return exists;
    }

    /** A wrapper that runs a command in this group. The process keeps its id. */
    public List<String> runner() {
        String processes = group.resolve("cgroup.procs").toString();
        return List.of("sh", "-c", "echo $$ >\"$0\" && exec \"$@\"", processes);
    }

    /** The memory of a process that the kernel cannot reclaim; 0 if it has ended. */
    public static long anonymousMiB(ServerProcess server) {
        try {
            return Files.readAllLines(Path.of("/proc/" + server.handle().pid() + "/status"))
                    .stream()
                    .filter(line -> line.startsWith("RssAnon"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) >> 10)
                    .sum();
        } catch (IOException _) {
            return 0;
        }
    }

    /**
     * What the kernel cannot reclaim from the group of this process. Under cgroup v2, the kernel's
     * own memory and the buffers of sockets count too.
     */
    public long unreclaimableMiB(ServerProcess server) {
        try (Stream<String> lines = Files.lines(group.resolve("memory.stat"))) {
            long kernelBytes =
                    lines.filter(line -> line.startsWith("sock ") || line.startsWith("kernel "))
                            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                            .sum();
            return anonymousMiB(server) + (kernelBytes >> 20);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Removes the group. Its processes must have ended. */
    @Override
    public void close() throws IOException {
        Files.delete(group);
    }
}

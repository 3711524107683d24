package dev.plinth.lab.conditions;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The control groups that limit the CPU time and the disk writes of one member, as a container
 * runtime does. Works with both versions of control groups.
 */
public final class ResourceLimits implements AutoCloseable {
    /** Where Linux mounts the control groups. */
    public static final Path MOUNT = Path.of("/sys/fs/cgroup");

    /** The period of the CPU quota, as Kubernetes sets it. */
    private static final long PERIOD_MICROS = 100_000;

    private final Path mount;
    private final boolean isVersion2;
    private final List<Path> groups = new ArrayList<>();

    /** The control file with the limit of disk writes; null if writes have no limit. */
    private @Nullable Path writeLimitFile;

    /** The limited disk, as MAJOR:MINOR. */
    private String disk = "";

    private ResourceLimits(Path mount) {
        this.mount = mount;
        this.isVersion2 = Files.exists(mount.resolve("cgroup.controllers"));
    }

    /**
     * Creates the control groups for the limits in a benchmark's {@link Conditions}. Without
     * limits, it creates none.
     *
     * @param device the entry in /sys/dev/block of the file system with the member's data
     * @throws IOException if the groups cannot be created, usually because only root may do so
     */
    public static ResourceLimits create(Path mount, Conditions conditions, Path device)
            throws IOException {
        ResourceLimits limits = new ResourceLimits(mount);
        try {
            if (conditions.milliCores() > 0) {
                limits.limitCpu(conditions.milliCores() * PERIOD_MICROS / 1000);
            }
            if (conditions.diskWritesPerSecond() > 0) {
                limits.prepareWriteLimit(wholeDisk(device));
                limits.limitWrites(conditions.diskWritesPerSecond());
            }
            return limits;
        } catch (IOException e) {
            limits.close();
            throw new IOException(
                    "cannot set a limit; that needs root and control groups in %s: %s"
                            .formatted(mount, e),
                    e);
        }
    }

    /** Where the kernel describes the folder's block device. */
    public static Path deviceOf(Path folder) throws IOException {
        long device = ((Number) Files.getAttribute(folder, "unix:dev")).longValue();
        // This is how Linux encodes the major and the minor number of a device.
        long major = (device >>> 8) & 0xfff;
        long minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
        return Path.of(String.format(Locale.ROOT, "/sys/dev/block/%d:%d", major, minor));
    }

    /** Linux throttles disks, not partitions. Returns the disk's numbers as MAJOR:MINOR. */
    private static String wholeDisk(Path device) throws IOException {
        if (!Files.exists(device)) {
            throw new IOException("the data is not on a block device; choose another --dir");
        }
        Path disk = Files.exists(device.resolve("partition")) ? device.resolve("..") : device;
        return Files.readString(disk.resolve("dev")).strip();
    }

    private void limitCpu(long quotaMicros) throws IOException {
        Path group = ensureGroup("cpu");
        if (isVersion2) {
            Files.writeString(group.resolve("cpu.max"), quotaMicros + " " + PERIOD_MICROS);
        } else {
            Files.writeString(group.resolve("cpu.cfs_period_us"), Long.toString(PERIOD_MICROS));
            Files.writeString(group.resolve("cpu.cfs_quota_us"), Long.toString(quotaMicros));
        }
    }

    private void prepareWriteLimit(String majorMinor) throws IOException {
        disk = majorMinor;
        writeLimitFile =
                isVersion2
                        ? ensureGroup("io").resolve("io.max")
                        : ensureGroup("blkio").resolve("blkio.throttle.write_iops_device");
    }

    /** Changes the limit of disk writes, if the conditions had one. */
    public void limitWrites(int perSecond) throws IOException {
        if (writeLimitFile != null) {
            // Unlike a channel, a stream is not closed by an interrupt.
            try (OutputStream out = new FileOutputStream(writeLimitFile.toFile())) {
                out.write(
                        (disk + (isVersion2 ? " wiops=" : " ") + perSecond)
                                .getBytes(StandardCharsets.US_ASCII));
            }
        }
    }

    /**
     * Returns the group for a controller, which it creates if needed. Version 1 has a tree for each
     * controller. In version 2, a process is in a single group.
     */
    private Path ensureGroup(String controller) throws IOException {
        if (isVersion2) {
            Files.writeString(mount.resolve("cgroup.subtree_control"), "+" + controller);
        }
        if (!isVersion2 || groups.isEmpty()) {
            Path parent = isVersion2 ? mount : mount.resolve(controller);
            groups.add(Files.createTempDirectory(parent, "plinth-bench-"));
        }
        return groups.getLast();
    }

    /**
     * Wraps a command so that it runs under the limits from its first instruction, because both Go
     * and Java choose the number of their threads at the start. The command runs with the wrapper's
     * PID.
     */
    public List<String> wrapCommand(List<String> command) {
        List<String> words = new ArrayList<>();
        for (Path group : groups) {
            String processes = group.resolve("cgroup.procs").toString();
            // The shell moves itself into the group, and then replaces itself by the remaining
            // words.
            words.addAll(List.of("sh", "-c", "echo $$ >\"$0\" && exec \"$@\"", processes));
        }
        words.addAll(command);
        return words;
    }

    /** Removes the groups. The member must have ended. */
    @Override
    public void close() throws IOException {
        for (Path group : groups) {
            Files.deleteIfExists(group);
        }
    }
}

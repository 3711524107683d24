package dev.plinth.server.harness;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Assumptions;

/**
 * A file system in a file, mounted through a loop device. While it is frozen, all writes to it
 * block, as on a disk that does not respond. Needs root.
 */
public final class LoopDisk implements AutoCloseable {
    private static final long BYTES = 512L << 20;

    private final Path mountPoint;
    private boolean isFrozen;

    private LoopDisk(Path mountPoint) {
        this.mountPoint = mountPoint;
    }

    /** Creates and mounts a file system. Skips the test if mounting is not allowed. */
    public static LoopDisk mount(Path folder, String name) {
        Path image = folder.resolve(name + ".img");
        Path mountPoint = folder.resolve(name);
        try {
            Files.createDirectories(mountPoint);
            try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
                file.setLength(BYTES);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Assumptions.assumeTrue(
                "root".equals(System.getProperty("user.name")), "loop devices need root");
        CommandRun.of("mkfs.ext4", "-q", image.toString()).succeeded();
        CommandRun mounted =
                CommandRun.of("mount", "-o", "loop", image.toString(), "" + mountPoint);
        Assumptions.assumeTrue(mounted.exitCode() == 0, mounted.stderr());
        return new LoopDisk(mountPoint);
    }

    public Path folder() {
        return mountPoint;
    }

    public void freeze() {
        CommandRun.of("fsfreeze", "--freeze", mountPoint.toString()).succeeded();
        isFrozen = true;
    }

    public void thaw() {
        if (isFrozen) {
            isFrozen = false;
            CommandRun.of("fsfreeze", "--unfreeze", mountPoint.toString()).succeeded();
        }
    }

    /** Unmounts the file system. Call this only when nothing uses it any more. */
    @Override
    public void close() {
        thaw();
        CommandRun.of("umount", mountPoint.toString()).succeeded();
    }
}

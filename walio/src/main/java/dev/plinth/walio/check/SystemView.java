package dev.plinth.walio.check;

import dev.plinth.walio.io.FileSystemStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * What {@link StorageInspector} can read from the machine: text files of the kernel, superblocks,
 * and the state of a file system. Tests replace it with simulated machines that have known
 * problems.
 */
public interface SystemView {
    /**
     * Reads a text file below {@code /proc} or {@code /sys}. Empty if it is missing or unreadable.
     */
    Optional<String> text(String path);

    /** Lists the names in a directory, sorted. Empty if it is missing or unreadable. */
    List<String> names(String directory);

    /** Resolves all symbolic links of a path. Empty if the target does not exist. */
    Optional<String> target(String path);

    /**
     * Reads from a block device.
     *
     * @return exactly {@code length} bytes; empty if the device is too short, or if this process
     *     may not read it (that takes root or the group {@code disk})
     */
    Optional<byte[]> deviceBytes(String devicePath, long offset, int length);

    /** The path itself or its nearest existing parent, without symbolic links. */
    Path existing(Path path) throws IOException;

    /** {@code statfs} of an existing path. */
    FileSystemStatus fileSystem(Path path) throws IOException;

    /**
     * Required alignment in bytes for direct writes to a new file in this directory. 0 if the file
     * system does not support them; -1 if the kernel does not say or we cannot create a file. The
     * default always returns -1, and {@link LinuxSystemView} overrides it.
     */
    default int directAlignment(Path directory) {
        return -1;
    }

    /**
     * Creates a file in a directory, writes to it, syncs it and deletes it. Returns {@code true} if
     * all of that succeeded; the file system's sync counters have then increased.
     */
    boolean syncSmallFile(Path directory);
}

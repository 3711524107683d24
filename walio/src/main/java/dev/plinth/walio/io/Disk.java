package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * File system operations for the log and the page store, which tests replace with a simulated disk.
 * Any thread may call them.
 *
 * <p>Created, renamed or removed names are durable only after {@link #syncDirectory} on their
 * directory, and contents only after a sync of the file. The simulated disk enforces this. Errors
 * are {@link PosixException}s.
 */
public interface Disk {
    /** Permissions for files that only their owner can access. */
    int OWNER_FILE = 0600;

    /** Permissions for directories that only their owner can access. */
    int OWNER_DIRECTORY = 0700;

    /**
     * Opens a file.
     *
     * @param mode permission bits for a file created by {@link OpenFlag#CREATE}, before the umask
     */
    DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException;

    /** {@code mkdir}. The parent must exist. Fails with {@link Errno#EEXIST} if the name exists. */
    void createDirectory(Path path, int mode) throws IOException;

    /**
     * {@code fsync} of a directory. After it, creations, renames and removals in the directory are
     * durable.
     */
    void syncDirectory(Path path) throws IOException;

    /** Names in a directory, without {@code .} and {@code ..}, sorted by bytes. */
    List<String> list(Path directory) throws IOException;

    /** {@code rename}. Atomically replaces an existing target. */
    void rename(Path source, Path target) throws IOException;

    /** {@code unlink}. Open descriptors of the file remain usable. */
    void unlink(Path path) throws IOException;

    /** {@code rmdir} of an empty directory. */
    void removeDirectory(Path path) throws IOException;

    /** {@code statx}, following symbolic links. */
    FileStatus status(Path path) throws IOException;

    /** {@code statfs}. */
    FileSystemStatus fileSystem(Path path) throws IOException;

    /** Whether the path exists. */
    boolean exists(Path path) throws IOException;
}

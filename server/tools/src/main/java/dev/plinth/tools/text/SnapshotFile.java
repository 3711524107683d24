package dev.plinth.tools.text;

import dev.plinth.text.FileErrors;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;

/**
 * A snapshot that is being saved. The data goes to {@code NAME.part}, which is renamed to {@code
 * NAME} once it is complete and on stable storage.
 */
public final class SnapshotFile implements AutoCloseable {
    private final String name;
    private final Path partFile;
    private final Path directory;
    private final FileChannel channel;

    /**
     * Creates the file {@code NAME.part}, which only its owner may read.
     *
     * @param directory the directory against which a relative name is resolved
     */
    public SnapshotFile(Path directory, String name) throws IOException {
        this.name = name;
        this.partFile = directory.resolve(name + ".part");
        this.directory = directory;
        try {
            channel =
                    FileChannel.open(
                            partFile,
                            EnumSet.of(
                                    StandardOpenOption.CREATE,
                                    StandardOpenOption.WRITE,
                                    StandardOpenOption.TRUNCATE_EXISTING),
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rw-------")));
        } catch (IOException e) {
            throw new IOException(
                    "could not open %s.part (%s)"
                            .formatted(name, FileErrors.text("open", partFile, e)),
                    e);
        }
        // Also remove the file if a signal ends the process, which skips close().
        partFile.toFile().deleteOnExit();
    }

    public FileChannel channel() {
        return channel;
    }

    /** Syncs the file, and renames it durably to its final name. */
    public void finish() throws IOException {
        finishAs(name);
    }

    /**
     * Finishes a file that lacks some keyspaces, and returns its name. If a file with the wanted
     * name exists, this one gets the suffix {@code .incomplete}, so that it does not replace a good
     * snapshot.
     */
    public String finishIncomplete() throws IOException {
        String target = Files.exists(directory.resolve(name)) ? name + ".incomplete" : name;
        finishAs(target);
        return target;
    }

    private void finishAs(String target) throws IOException {
        Path finished = directory.resolve(target);
        channel.force(true);
        try {
            Files.move(partFile, finished, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new IOException(
                    "could not rename %s to %s (%s)"
                            .formatted(
                                    name + ".part", target, FileErrors.text("rename", partFile, e)),
                    e);
        }
        Path folder = finished.toAbsolutePath().getParent();
        if (folder != null) {
            try (FileChannel parent = FileChannel.open(folder, StandardOpenOption.READ)) {
                parent.force(true);
            } catch (AccessDeniedException _) {
                // This user has no permission to read the folder. LinuxDisk can still sync it, but
                // is only the second choice, because its native calls start slowly.
                new LinuxDisk().syncDirectory(folder);
            }
        }
    }

    /** Removes a file that was not finished. */
    @Override
    public void close() throws IOException {
        try (channel) {
            Files.deleteIfExists(partFile);
        }
    }
}

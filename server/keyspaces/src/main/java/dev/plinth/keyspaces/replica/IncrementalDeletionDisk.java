package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A disk that passes each deleted or replaced file to an {@link IncrementalDeleter}. The deleter
 * frees the file's blocks in small steps, because freeing a large file at once can stall all writes
 * to the disk. Any thread.
 */
public final class IncrementalDeletionDisk extends ForwardingDisk {
    private final Supplier<@Nullable IncrementalDeleter> deleter;

    /**
     * Wraps a disk.
     *
     * @param deleter returns null while no keyspaces run. Files are then freed at once, since a
     *     stall of the disk disturbs no keyspace
     */
    public IncrementalDeletionDisk(Disk disk, Supplier<@Nullable IncrementalDeleter> deleter) {
        super(disk);
        this.deleter = deleter;
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        remove(target, () -> super.rename(source, target));
    }

    @Override
    public void unlink(Path path) throws IOException {
        remove(path, () -> super.unlink(path));
    }

    private void remove(Path path, IncrementalDeleter.Removal removal) throws IOException {
        IncrementalDeleter present = deleter.get();
        if (present == null) {
            removal.run();
        } else {
            present.remove(path, removal);
        }
    }
}

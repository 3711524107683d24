package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A disk that leaves the files which it deletes or replaces to a {@link Trash}. Any thread. */
public final class TrashingDisk implements Disk {
    private final Disk disk;
    private final Supplier<@Nullable Trash> trash;

    /**
     * @param trash gives null while no keyspaces run, which a pause could disturb
     */
    public TrashingDisk(Disk disk, Supplier<@Nullable Trash> trash) {
        this.disk = disk;
        this.trash = trash;
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        remove(target, () -> disk.rename(source, target));
    }

    @Override
    public void unlink(Path path) throws IOException {
        remove(path, () -> disk.unlink(path));
    }

    private void remove(Path path, Trash.Removal removal) throws IOException {
        Trash present = trash.get();
        if (present == null) {
            removal.run();
        } else {
            present.remove(path, removal);
        }
    }

    @Override
    public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        return disk.open(path, mode, flags);
    }

    @Override
    public void createDirectory(Path path, int mode) throws IOException {
        disk.createDirectory(path, mode);
    }

    @Override
    public void syncDirectory(Path path) throws IOException {
        disk.syncDirectory(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return disk.list(directory);
    }

    @Override
    public void removeDirectory(Path path) throws IOException {
        disk.removeDirectory(path);
    }

    @Override
    public FileStatus status(Path path) throws IOException {
        return disk.status(path);
    }

    @Override
    public FileSystemStatus fileSystem(Path path) throws IOException {
        return disk.fileSystem(path);
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return disk.exists(path);
    }
}

package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Passes all calls on to another disk. */
abstract class ForwardingDisk implements Disk {
    private final Disk disk;

    ForwardingDisk(Disk disk) {
        this.disk = disk;
    }

    /**
     * Runs before each call that changes or syncs a directory, except {@link #open}. It does
     * nothing by default. A subclass throws here to forbid the change.
     */
    void beforeChange(Path path) throws IOException {}

    private Disk diskForChange(Path path) throws IOException {
        beforeChange(path);
        return disk;
    }

    @Override
    public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        return disk.open(path, mode, flags);
    }

    @Override
    public void createDirectory(Path path, int mode) throws IOException {
        diskForChange(path).createDirectory(path, mode);
    }

    @Override
    public void syncDirectory(Path path) throws IOException {
        diskForChange(path).syncDirectory(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return disk.list(directory);
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        diskForChange(source).rename(source, target);
    }

    @Override
    public void unlink(Path path) throws IOException {
        diskForChange(path).unlink(path);
    }

    @Override
    public void removeDirectory(Path path) throws IOException {
        diskForChange(path).removeDirectory(path);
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

package dev.plinth.server.state.storage;

import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Deletes the oldest files of one type until the limit is met. The disk lists files by name, and
 * their names sort by age. For log segments, it stops at the first locked file, because a member
 * locks all segments that a restart needs.
 *
 * <p>Runs on the maintenance thread.
 */
public final class FilePurge {
    private final Disk disk;
    private final Path folder;
    private final String suffix;
    private final long keptMax;
    private final boolean respectsLocks;
    private final Log log;

    /**
     * @param suffix of the files' names
     * @param keptMax most files to keep; 0 keeps all
     * @param respectsLocks whether a locked file ends the purge
     */
    public FilePurge(
            Disk disk, Path folder, String suffix, long keptMax, boolean respectsLocks, Log log) {
        this.disk = disk;
        this.folder = folder;
        this.suffix = suffix;
        this.keptMax = keptMax;
        this.respectsLocks = respectsLocks;
        this.log = log;
    }

    /** Deletes files above the limit. */
    public void run() throws IOException {
        if (keptMax == 0) {
            return;
        }
        List<String> names =
                disk.list(folder).stream().filter(name -> name.endsWith(suffix)).toList();
        for (int i = 0; i < names.size() - keptMax; i++) {
            Path path = folder.resolve(names.get(i));
            if (respectsLocks && isLocked(path)) {
                return;
            }
            disk.unlink(path);
            log.info("purged", "path", path.toString());
        }
    }

    private boolean isLocked(Path path) throws IOException {
        try (DiskFile file = disk.open(path, Disk.OWNER_FILE, OpenFlag.READ, OpenFlag.WRITE)) {
            return !file.tryLock(LockKind.OFD_EXCLUSIVE);
        }
    }
}

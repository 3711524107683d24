package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Deletes unlocked segments, oldest first, and stops at the first locked one. Locks of this process
 * count too, so it never deletes a segment that replay needs.
 */
final class SegmentPurge {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");
    private final Disk disk;
    private final LogDirectory directory;
    private final SegmentAllocator allocator;

    SegmentPurge(Disk disk, LogDirectory directory, SegmentAllocator allocator) {
        this.disk = disk;
        this.directory = directory;
        this.allocator = allocator;
    }

    /**
     * Deletes until {@code segmentsMax} are left; 0 keeps all. Returns the deleted files.
     *
     * @param bytesMax further unlocked segments are deleted while all together are larger
     */
    List<Path> run(int segmentsMax, long bytesMax) throws IOException {
        List<Path> removed = new ArrayList<>();
        if (segmentsMax == 0 || !directory.hasLog()) { // A new log may not exist yet.
            return removed;
        }
        allocator.beginPurge();
        List<SegmentName> names = directory.segments(); // oldest first
        int excess = Math.max(names.size() - segmentsMax, excessOf(names, bytesMax));
        for (int i = 0; i < excess; i++) {
            Path path = directory.resolve(names.get(i));
            if (!removeUnlessLocked(path)) {
                if (i < names.size() - segmentsMax) {
                    LOG.log(System.Logger.Level.WARNING, "failed to lock file: path={0}", path);
                }
                break;
            }
            LOG.log(allocator.routineLevel(), "purged: path={0}", path);
            removed.add(path);
        }
        return removed;
    }

    private int excessOf(List<SegmentName> names, long bytesMax) throws IOException {
        long bytes = 0;
        for (int i = names.size() - 1; i >= 0 && bytesMax < Long.MAX_VALUE; i--) {
            bytes += disk.status(directory.resolve(names.get(i))).sizeBytes();
            if (bytes > bytesMax) {
                return Math.min(i + 1, names.size() - 1);
            }
        }
        return 0;
    }

    private boolean removeUnlessLocked(Path path) throws IOException {
        DiskFile file = disk.open(path, 0, OpenFlag.READ, OpenFlag.WRITE);
        try {
            if (!file.tryLock(LockKind.OFD_EXCLUSIVE)) {
                file.close();
                return false;
            }
            disk.unlink(path);
            // Sync after each removal: if a crash brought back an older segment but not the next
            // one, the log would have a gap.
            disk.syncDirectory(directory.path());
        } catch (IOException | RuntimeException e) {
            LogDirectory.closeAll(List.of(file), e);
            throw e;
        }
        allocator.free(file);
        return true;
    }
}

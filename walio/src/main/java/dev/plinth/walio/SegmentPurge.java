package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Unlocks the log segments that a restart no longer needs to replay, and deletes them. A purge
 * deletes the oldest first, and stops at the first locked one. Locks of this process count too, so
 * it never deletes a segment that replay needs.
 *
 * <p>The server asks for a purge periodically. A log with a size limit ({@link
 * WriteAheadLog#limitTo}) also purges by itself, whenever it has released an eighth of that limit.
 * Any thread may use this class.
 */
final class SegmentPurge {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");
    private final Disk disk;
    private final LogDirectory directory;
    private final WalOptions options;
    private final SegmentAllocator allocator;
    private final HeldSegments held;

    /** About how much was released since the limit last caused a purge. */
    private final AtomicLong releasedBytes = new AtomicLong();

    /** Whether the limit has caused a purge that nobody has begun. */
    private final AtomicBoolean isDue = new AtomicBoolean();

    private volatile boolean isStopped;

    SegmentPurge(
            Disk disk,
            LogDirectory directory,
            WalOptions options,
            SegmentAllocator allocator,
            HeldSegments held) {
        this.disk = disk;
        this.directory = directory;
        this.options = options;
        this.allocator = allocator;
        this.held = held;
    }

    /**
     * Unlocks the segments that replay from {@code index} does not need. Queues a purge if the size
     * limit calls for one.
     */
    void releaseTo(long index) throws IOException {
        List<SegmentFile> released = held.releaseTo(index);
        HeldSegments.unlock(released);
        if (releasedBytes.addAndGet(released.size() * allocator.sizes().current())
                >= allocator.limitBytes() / SegmentAllocator.LIMIT_PARTS) {
            releasedBytes.set(0);
            isDue.set(true);
            allocator.add(this::purgeToLimit);
        }
    }

    /**
     * Ends the purges that the limit causes. Closing the log runs the filler's remaining tasks, and
     * must succeed on a disk that refuses changes.
     */
    void stop() {
        isStopped = true;
    }

    /**
     * Runs the purge that the limit has caused, if it is still due. It deletes unlocked segments
     * until the log takes at most half of the limit. The log writer calls this before it takes a
     * new segment, so that a late filler does not let the log grow beyond its limit.
     */
    void purgeToLimit() throws IOException {
        if (!isDue.getAndSet(false) || isStopped) {
            return;
        }
        try {
            var _ = run(/* segmentsMax= */ Integer.MAX_VALUE, allocator.limitBytes() / 2);
        } catch (PosixException e) {
            // Without a free descriptor, the files can wait for the next purge.
            if (e.errno() != Errno.EMFILE && e.errno() != Errno.ENFILE) {
                throw e;
            }
        }
    }

    /**
     * Deletes the oldest unlocked segments until {@code segmentsMax} are left, and returns the
     * deleted files. If the write rate of an elastic log needs only smaller segments, the log also
     * keeps at most the bytes of {@code 2 * segmentsMax} such segments.
     */
    List<Path> run(int segmentsMax) throws IOException {
        long suitableSegmentBytes = allocator.sizes().reviewed();
        long bytesMax =
                suitableSegmentBytes < options.segmentBytes()
                        ? 2L * segmentsMax * suitableSegmentBytes
                        : Long.MAX_VALUE;
        return run(segmentsMax, bytesMax);
    }

    /**
     * Deletes until {@code segmentsMax} are left; 0 keeps all. Returns the deleted files. It is
     * synchronized because two purges at once would try to delete the same file.
     *
     * @param bytesMax further unlocked segments are deleted while the total size of the segments
     *     exceeds this
     */
    private synchronized List<Path> run(int segmentsMax, long bytesMax) throws IOException {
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
                // Warn only if the lock keeps more segments than segmentsMax, and not merely more
                // bytes than bytesMax.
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

    /**
     * How many of the oldest segments must go so that the rest fits into {@code bytesMax}. The
     * newest always stays.
     */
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
        DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE);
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

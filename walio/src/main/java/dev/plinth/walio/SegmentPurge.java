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

    /** About how many bytes were released since the last purge for the size limit was queued. */
    private final AtomicLong releasedBytes = new AtomicLong();

    /** Whether a purge for the size limit is queued, and has not begun. */
    private final AtomicBoolean isLimitPurgeDue = new AtomicBoolean();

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
        HeldSegments.closeFiles(released);
        if (releasedBytes.addAndGet(released.size() * allocator.sizes().currentBytes())
                >= allocator.limitBytes() / SegmentAllocator.LIMIT_DIVISOR) {
            releasedBytes.set(0);
            isLimitPurgeDue.set(true);
            allocator.submit(this::purgeToLimit);
        }
    }

    /**
     * Turns off the purges for the size limit. Closing the log would otherwise run a queued one,
     * but closing must also succeed on a disk that refuses changes.
     */
    void stopLimitPurges() {
        isStopped = true;
    }

    /**
     * Runs the purge for the size limit, if one is due. It deletes unlocked segments until the log
     * takes at most half of the limit. The log writer also calls this before it takes a new
     * segment, so that the log stays within its limit even if the queued purge is late.
     */
    void purgeToLimit() throws IOException {
        if (!isLimitPurgeDue.getAndSet(false) || isStopped) {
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
     * deleted files. An elastic log, whose segment size follows its write rate, may keep fewer. If
     * a smaller segment size suits its rate, it keeps at most {@code 2 * segmentsMax} times that
     * size in bytes.
     */
    List<Path> run(int segmentsMax) throws IOException {
        long suitableSegmentBytes = allocator.sizes().suitableBytes();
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
        int excess = Math.max(names.size() - segmentsMax, countExcessSegments(names, bytesMax));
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
            LOG.log(allocator.segmentLogLevel(), "purged: path={0}", path);
            removed.add(path);
        }
        return removed;
    }

    /**
     * How many of the oldest segments must go so that the rest fits into {@code bytesMax}. The
     * newest always stays.
     */
    private int countExcessSegments(List<SegmentName> names, long bytesMax) throws IOException {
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

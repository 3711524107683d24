package dev.plinth.pagestore.file;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Allocates the blocks of a database file before a commit writes to them, so that a full disk
 * refuses the commit as a whole. Owned by the writer.
 *
 * <p>A deletion needs new pages before it frees old ones. So a commit that adds data must also get
 * a <em>reserve</em> after its last page. These blocks lie beyond the end of the file, where they
 * do not change its size and other programs cannot take them.
 */
final class DiskSpace {
    private final Disk disk;
    private final Path directory;
    private final DiskFile file;
    private final int pageSize;

    /** The blocks before this offset are known to be allocated. */
    private long allocatedEnd;

    private boolean canAllocate = true;

    /**
     * The room for a deletion, in bytes.
     *
     * @param wanted what the commit must leave after its pages
     * @param present what the last state needs, and so what a refused commit must leave
     */
    record Reserve(long wanted, long present) {}

    DiskSpace(Disk disk, Path directory, DiskFile file, int pageSize) {
        this.disk = disk;
        this.directory = directory;
        this.file = file;
        this.pageSize = pageSize;
    }

    /** The free bytes of the disk; 0 if it does not tell. */
    long availableBytes() {
        try {
            return disk.fileSystem(directory).availableBytes();
        } catch (IOException _) {
            // The commit can do without the answer, and reports a broken disk when it writes.
            return 0;
        }
    }

    /**
     * Allocates blocks for a file of {@code preferred} bytes, and the reserve after them. On a disk
     * that is nearly full, it settles for less.
     *
     * @return the size that the file may now take, from {@code needed} to {@code preferred}
     * @throws IOException if not even the needed bytes and the reserve fit
     */
    long allocate(long fileBytes, long needed, long preferred, Reserve reserves)
            throws IOException {
        long reserve = reserves.wanted;
        allocatedEnd = Math.max(allocatedEnd, fileBytes);
        if (!canAllocate) {
            return needed + spareBytes(needed, preferred);
        }
        if (preferred + reserve > allocatedEnd) {
            long least = needed + reserve;
            // A second reserve saves the next commits this call if the reserve grows with them.
            long end = least + spareBytes(least, preferred + 2 * reserve);
            if (end > Math.max(least, allocatedEnd)) {
                var _ = tryAllocateUpTo(end);
            }
            if (least > allocatedEnd) {
                allocateOrRelease(fileBytes, least, reserves.present);
            }
        }
        return Math.clamp(allocatedEnd - reserve, needed, preferred);
    }

    /** How far to go beyond a needed size. This leaves half of the free space to others. */
    private long spareBytes(long needed, long preferred) {
        if (preferred == needed) {
            return 0;
        }
        long left = availableBytes() - Math.max(0, needed - allocatedEnd);
        return Math.clamp(left / 2 / pageSize * pageSize, 0, preferred - needed);
    }

    private void allocateOrRelease(long fileBytes, long end, long reserve) throws IOException {
        try {
            allocateUpTo(end);
        } catch (IOException e) {
            if (SideFile.isOutOfSpace(e)) {
                // ext4 keeps the blocks that it has found, which would leave the disk with none.
                // Truncating releases them, but also the old reserve.
                long kept = Math.max(allocatedEnd - fileBytes, reserve);
                file.ftruncate(fileBytes);
                allocatedEnd = fileBytes;
                while (kept >= pageSize && !tryAllocateUpTo(fileBytes + kept)) {
                    kept /= 2;
                }
            }
            throw e;
        }
    }

    private boolean tryAllocateUpTo(long end) throws IOException {
        try {
            allocateUpTo(end);
            return true;
        } catch (IOException e) {
            if (SideFile.isOutOfSpace(e)) {
                return false;
            }
            throw e;
        }
    }

    private void allocateUpTo(long end) throws IOException {
        try {
            file.fallocate(AllocateMode.KEEP_SIZE, allocatedEnd, end - allocatedEnd);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP && e.errno() != Errno.ENOSYS) {
                throw e;
            }
            canAllocate = false;
        }
        allocatedEnd = end;
    }

    /** Notes that the file was truncated, which has released all blocks after its end. */
    void onTruncated(long fileBytes) {
        allocatedEnd = fileBytes;
    }
}

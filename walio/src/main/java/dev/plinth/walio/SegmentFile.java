package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * A locked segment of the write-ahead log. Its {@link WritePath} is the choice of system calls with
 * which it writes and syncs blocks. Only one thread at a time may use it.
 *
 * <p>The file must stay locked until {@link #close}, and closing the descriptor that took the lock
 * would release it. So {@link #adopt} cannot close and reopen a file that the recovery has opened
 * and locked. If the writes need O_DIRECT, it opens a second descriptor for them, and keeps the
 * first one for the lock.
 */
final class SegmentFile implements AutoCloseable {
    private final DiskFile lockHolder;
    private final DiskFile writer;
    private final boolean isSyncEnabled;
    private WritePath writePath;

    /**
     * Whether a write with RWF_DSYNC has succeeded. From then on, every error is a real failure,
     * and is never taken to mean that the call is unsupported.
     */
    private boolean hasDsyncSucceeded;

    private SegmentFile(
            DiskFile lockHolder, DiskFile writer, WritePath writePath, boolean isSyncEnabled) {
        this.lockHolder = lockHolder;
        this.writer = writer;
        this.writePath = writePath;
        this.isSyncEnabled = isSyncEnabled;
    }

    /** Opens or creates a file, locks it and prepares it for writing. */
    static SegmentFile create(Disk disk, Path file, WritePath writePath, boolean isSyncEnabled)
            throws IOException {
        DiskFile opened = open(disk, file, writePath.isDirect());
        try {
            lockOrThrow(opened);
            return new SegmentFile(opened, opened, writePath, isSyncEnabled);
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private static DiskFile open(Disk disk, Path file, boolean direct) throws IOException {
        return direct
                ? disk.open(
                        file,
                        Disk.OWNER_FILE,
                        OpenFlag.READ,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.DIRECT)
                : disk.open(file, Disk.OWNER_FILE, OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE);
    }

    /** Takes over a file that is already open and locked, to append to it. */
    static SegmentFile adopt(Disk disk, DiskFile locked, WritePath writePath, boolean isSyncEnabled)
            throws IOException {
        DiskFile writer =
                writePath.isDirect()
                        ? disk.open(
                                locked.path(),
                                /* mode= */ 0,
                                OpenFlag.READ,
                                OpenFlag.WRITE,
                                OpenFlag.DIRECT)
                        : locked;
        return new SegmentFile(locked, writer, writePath, isSyncEnabled);
    }

    /**
     * Locks a file without waiting.
     *
     * @throws WalException with kind LOCKED if it is locked already
     */
    static void lockOrThrow(DiskFile file) throws IOException {
        if (!file.tryLock(LockKind.OFD_EXCLUSIVE)) {
            throw WalException.in(
                    WalException.Kind.LOCKED,
                    file.path(),
                    WalException.Kind.LOCKED.text() + ": " + file.path());
        }
    }

    /**
     * Writes whole blocks and makes them durable, unless syncs are off.
     *
     * @param length multiple of 4096
     * @param position multiple of 4096
     */
    void writeDurably(MemorySegment memory, long length, long position) throws IOException {
        if (isSyncEnabled && writePath.isDsync()) {
            try {
                writer.pwriteDsync(memory, 0, length, position);
                hasDsyncSucceeded = true;
                return;
            } catch (PosixException e) {
                if (hasDsyncSucceeded || !meansUnsupported(e.errno())) {
                    throw e;
                }
                // The kernel or the file system lacks this call, so from now on we sync separately.
                writePath = writePath.withoutDsync();
            }
        }
        writer.pwrite(memory.asSlice(0, length), position);
        if (isSyncEnabled) {
            writer.fdatasync();
        }
    }

    private static boolean meansUnsupported(Errno errno) {
        return errno == Errno.EOPNOTSUPP || errno == Errno.EINVAL || errno == Errno.ENOSYS;
    }

    /** The descriptor for writing zeros, allocating, truncating and syncing. */
    DiskFile writer() {
        return writer;
    }

    WritePath writePath() {
        return writePath;
    }

    @Override
    public void close() throws IOException {
        try {
            writer.close();
        } finally {
            lockHolder.close(); // may be the same file: closing it twice is harmless
        }
    }
}

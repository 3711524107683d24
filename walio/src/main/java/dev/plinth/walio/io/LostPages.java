package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Set;

/**
 * Makes sure that data read from an earlier process's files is really on the device, even if that
 * process had a failed sync.
 *
 * <p>When the device rejects a write, Linux reports the error once and then marks the page clean.
 * The page cache still shows the new bytes to everyone. A later sync finds nothing to write and
 * succeeds, and the next power loss brings the old bytes back. A newly started process cannot
 * recognise such a page, and its predecessor may have had no chance to leave a note. So before we
 * rely on another process's last writes, we compare them with the device and write again what it
 * lacks. That marks the pages dirty, so that a successful sync then really makes them durable.
 *
 * <p>Rewriting the same bytes is always safe. After a crash, a sector contains either the bytes
 * from before the failed write or the bytes we read, and both outcomes were already possible.
 *
 * <p>The caller holds the file's lock. Stateless.
 */
public final class LostPages {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");

    private static final int PIECE_BYTES = 1 << 20;

    /** A multiple of every alignment that direct reads are known to need. */
    private static final int ALIGNMENT = 1 << 16;

    /**
     * The errors that {@link #restoreNames} ignores when it creates its temporary file. Either the
     * directory is read-only, so no one could have changed it, or the disk is full, which must not
     * prevent a start.
     */
    private static final Set<Errno> TOLERATED_ERRORS =
            EnumSet.of(Errno.EACCES, Errno.EPERM, Errno.EROFS, Errno.ENOSPC, Errno.EDQUOT);

    /**
     * The name of the temporary file of {@link #restoreNames}. A crash may leave it behind; it is
     * harmless.
     */
    private static final String TOUCH_FILE_NAME = ".touch";

    private LostPages() {}

    /**
     * Compares the page cache's version of a file with the device's and rewrites whatever differs.
     * If the device cannot be read directly, rewrites the whole file. Costs one read of the file
     * from the device. The whole file is durable on return.
     *
     * @param file open for reading and writing, through the page cache
     */
    public static void restore(Disk disk, DiskFile file) throws IOException {
        file.fdatasync();
        long size = file.size();
        long rewrittenBytes = 0;
        try (Arena arena = Arena.ofConfined();
                DirectReader device = DirectReader.of(disk, file.path())) {
            long bufferBytes = Math.min(PIECE_BYTES, (size / ALIGNMENT + 1) * ALIGNMENT);
            MemorySegment cached = arena.allocate(bufferBytes, ALIGNMENT);
            MemorySegment stored = arena.allocate(bufferBytes, ALIGNMENT);
            for (long at = 0; at < size; at += PIECE_BYTES) {
                long length = file.pread(cached, at);
                if (!device.hasStored(cached.asSlice(0, length), stored, at)) {
                    file.pwrite(cached.asSlice(0, length), at);
                    rewrittenBytes += length;
                }
            }
            if (rewrittenBytes > 0) {
                file.fdatasync();
                // Warn only after a real comparison. Without direct reads, everything was rewritten
                // as a precaution, so no sync need have failed.
                if (device.supportsDirectReads()) {
                    LOG.log(
                            System.Logger.Level.WARNING,
                            "an earlier sync failed: rewrote the data that the device had lost:"
                                    + " path={0}, bytes={1}",
                            file.path(),
                            Long.toString(rewrittenBytes));
                }
            }
        }
    }

    /** Rewrites a short range without reading the device first. Durable on return. */
    public static void rewrite(DiskFile file, long position, long length) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment bytes = arena.allocate(length, Long.BYTES);
            long read = file.pread(bytes, position);
            DurableWrite.write(file, bytes.asSlice(0, read), position);
        }
    }

    /**
     * Makes the names in a directory durable. A sync alone might find the directory clean and do
     * nothing, so we create and delete a file first.
     */
    public static void restoreNames(Disk disk, Path directory) throws IOException {
        Path path = directory.resolve(TOUCH_FILE_NAME);
        try {
            disk.open(path, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE).close();
            disk.unlink(path);
        } catch (PosixException e) {
            if (!TOLERATED_ERRORS.contains(e.errno())) {
                throw e;
            }
        }
        disk.syncDirectory(directory);
    }

    /** A file opened for direct reads, if the file system supports them. */
    private static final class DirectReader implements AutoCloseable {
        private final DiskFile file;
        private final boolean supportsDirectReads;

        private DirectReader(DiskFile file, boolean supportsDirectReads) {
            this.file = file;
            this.supportsDirectReads = supportsDirectReads;
        }

        static DirectReader of(Disk disk, Path path) throws IOException {
            try {
                return new DirectReader(
                        disk.open(path, /* mode= */ 0, OpenFlag.READ, OpenFlag.DIRECT),
                        /* supportsDirectReads= */ true);
            } catch (PosixException e) {
                if (e.errno() != Errno.EINVAL && e.errno() != Errno.EOPNOTSUPP) {
                    throw e;
                }
                return new DirectReader(
                        disk.open(path, /* mode= */ 0, OpenFlag.READ),
                        /* supportsDirectReads= */ false);
            }
        }

        boolean supportsDirectReads() {
            return supportsDirectReads;
        }

        /** Whether the device certainly has these bytes. An unreadable range counts as missing. */
        boolean hasStored(MemorySegment bytes, MemorySegment buffer, long position)
                throws IOException {
            if (!supportsDirectReads) {
                return false;
            }
            try {
                long read = file.pread(buffer, position);
                return read == bytes.byteSize() && buffer.asSlice(0, read).mismatch(bytes) < 0;
            } catch (PosixException e) {
                return false;
            }
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}

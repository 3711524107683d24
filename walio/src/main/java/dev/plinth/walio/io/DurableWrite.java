package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Set;

/**
 * Writes data durably: in a single system call if the kernel and the file system support it,
 * otherwise with a write and a sync. Stateless.
 */
public final class DurableWrite {
    /**
     * The file systems that honour {@code RWF_DSYNC}, by the type numbers that {@code statfs}
     * reports: ext2 to ext4, xfs, btrfs, f2fs and tmpfs.
     */
    private static final Set<Long> DSYNC_FILE_SYSTEMS =
            Set.of(0xef53L, 0x5846_5342L, 0x9123_683eL, 0xf2f5_2010L, 0x0102_1994L);

    private DurableWrite() {}

    /**
     * Whether {@code pwritev2(RWF_DSYNC)} makes data durable on a file system. Some accept the flag
     * and ignore it, such as ZFS 0.7 and 9p with {@code cache=mmap}.
     *
     * @param typeMagic the file system's type number from {@code statfs}
     */
    static boolean honoursDsync(long typeMagic) {
        return DSYNC_FILE_SYSTEMS.contains(typeMagic);
    }

    /**
     * Writes the whole source and makes it durable. Treat a failure like a failed sync: the file's
     * state is unknown.
     */
    public static void write(DiskFile file, MemorySegment source, long position)
            throws IOException {
        try {
            file.pwriteDsync(source, 0, source.byteSize(), position);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP
                    && e.errno() != Errno.EINVAL
                    && e.errno() != Errno.ENOSYS) {
                throw e;
            }
            // The single call is not available here, so write and sync separately.
            file.pwrite(source, position);
            file.fdatasync();
        }
    }
}

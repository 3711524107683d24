package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Set;

/**
 * Asks the kernel whether a descriptor is the last reference to a deleted file, so that truncating
 * the file harms nobody. It implements {@link DiskFile#isLastReference}.
 */
final class FileReferences {
    /**
     * The type numbers that {@code statfs} reports for ext4, XFS, Btrfs and tmpfs. On other file
     * systems, the kernel may not see all users: those on other machines, or the mappings of the
     * file below an overlay.
     */
    private static final Set<Long> LOCAL_FILE_SYSTEM_TYPES =
            Set.of(0xEF53L, 0x5846_5342L, 0x9123_683EL, 0x0102_1994L);

    private static final int STATX_NLINK = 4;
    private static final int STATX_NLINK_OFFSET = 16;
    private static final int F_SETSIG = 10;
    private static final int F_SETLEASE = 1024;
    private static final int SIGURG = 23;

    private FileReferences() {}

    /**
     * Whether the file has no name and no other user. The test for other users is to take a write
     * lease of the kernel ({@code F_SETLEASE}), and to release it at once.
     */
    static boolean isLast(int fd, Path path) throws PosixException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment status = arena.allocate(LinuxDisk.STATUS_BYTES_MAX, Long.BYTES);
            check("fstatfs", path, LinuxCalls.fstatfs(fd, status));
            if (!LOCAL_FILE_SYSTEM_TYPES.contains(status.get(JAVA_LONG, 0) & 0xffff_ffffL)) {
                throw new PosixException("fcntl", path, Errno.EOPNOTSUPP.number());
            }
            MemorySegment noName = arena.allocate(1);
            check(
                    "statx",
                    path,
                    LinuxCalls.statx(fd, noName, LinuxCalls.AT_EMPTY_PATH, STATX_NLINK, status));
            // The first field, stx_mask, says whether the kernel has reported the number of hard
            // links. That number must be 0.
            if ((status.get(JAVA_INT, 0) & STATX_NLINK) == 0
                    || status.get(JAVA_INT, STATX_NLINK_OFFSET) != 0) {
                return false;
            }
        }
        // If somebody opens the file through /proc while we hold the lease, the kernel sends us a
        // signal. The usual SIGIO would end the process, so choose SIGURG, which is ignored. Choose
        // it each time, because the end of a lease resets the choice.
        check("fcntl", path, LinuxCalls.fcntl(fd, F_SETSIG, SIGURG));
        // The kernel refuses a write lease while another descriptor or its mapping exists.
        int result = LinuxCalls.fcntl(fd, F_SETLEASE, LinuxCalls.F_WRLCK);
        if (result < 0 && LinuxCalls.errno() == Errno.EAGAIN.number()) {
            return false;
        }
        check("fcntl", path, result);
        check("fcntl", path, LinuxCalls.fcntl(fd, F_SETLEASE, LinuxCalls.F_UNLCK));
        return true;
    }

    private static void check(String call, Path path, int result) throws PosixException {
        if (result < 0) {
            throw new PosixException(call, path, LinuxCalls.errno());
        }
    }
}

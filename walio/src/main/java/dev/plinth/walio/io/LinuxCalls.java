package dev.plinth.walio.io;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * The libc functions that Plinth calls for files, one static method each.
 *
 * <p>Each method returns the function's result. After -1 (or {@link #MAP_FAILED}), {@link #errno}
 * returns the error number for the calling thread. Two segments in one call must be from the same
 * arena.
 *
 * <p>The methods of {@link CFunction} take a fixed number of arguments, so unused ones are 0. The
 * first argument of {@code callWithMemory} is not passed to the C function: it is the memory that
 * must stay alive during the call.
 *
 * <p>A call costs about 0.2 µs and allocates nothing. Any thread may make one, but a virtual thread
 * blocks its carrier thread meanwhile.
 */
final class LinuxCalls {
    static final int O_RDONLY = 0;
    static final int O_WRONLY = 1;
    static final int O_RDWR = 2;
    static final int O_CREAT = 0100;
    static final int O_EXCL = 0200;
    static final int O_TRUNC = 01000;
    static final int O_CLOEXEC = 02000000;

    private static final boolean AARCH64 = CFunction.AARCH64;

    // These two flags have swapped values on the two architectures.
    static final int O_DIRECT = AARCH64 ? 0200000 : 040000;
    static final int O_DIRECTORY = AARCH64 ? 040000 : 0200000;

    static final int RWF_DSYNC = 2;
    static final int AT_FDCWD = -100;
    static final int AT_EMPTY_PATH = 0x1000;
    static final int STATX_BASIC_AND_DIOALIGN = 0x07ff | 0x2000;
    static final int PROT_READ = 1;
    static final int PROT_WRITE = 2;
    static final int MAP_SHARED = 1;
    static final int MAP_POPULATE = 0x8000;
    static final long MAP_FAILED = -1;
    static final int LOCK_SH = 1;
    static final int LOCK_EX = 2;
    static final int LOCK_NB = 4;
    static final int LOCK_UN = 8;
    static final int F_OFD_SETLK = 37;
    static final int F_OFD_SETLKW = 38;
    static final short F_WRLCK = 1;
    static final short F_UNLCK = 2;
    static final int POSIX_FADV_DONTNEED = 4;
    static final int FALLOC_FL_WRITE_ZEROES = 0x80;

    /** {@code SYNC_FILE_RANGE_WRITE}: start writing dirty pages. */
    static final int SYNC_RANGE_START = 2;

    /** {@code SYNC_FILE_RANGE_WAIT_BEFORE}: wait for writes already started. */
    static final int SYNC_RANGE_AWAIT = 1;

    private static final int SYS_PWRITEV2 = AARCH64 ? 287 : 328;
    private static final int SYS_GETDENTS64 = AARCH64 ? 61 : 217;

    private static final CFunction OPEN = CFunction.named("open");
    private static final CFunction CLOSE = CFunction.named("close");
    private static final CFunction PREAD = CFunction.named("pread");
    private static final CFunction PWRITE = CFunction.named("pwrite");
    private static final CFunction PWRITEV = CFunction.named("pwritev");
    private static final CFunction FDATASYNC = CFunction.named("fdatasync");
    private static final CFunction FSYNC = CFunction.named("fsync");
    private static final CFunction FALLOCATE = CFunction.named("fallocate");
    private static final CFunction FTRUNCATE = CFunction.named("ftruncate");
    private static final CFunction FADVISE = CFunction.named("posix_fadvise");
    private static final CFunction SYNC_FILE_RANGE = CFunction.named("sync_file_range");
    private static final CFunction STATX = CFunction.named("statx");
    private static final CFunction STATFS = CFunction.named("statfs");
    private static final CFunction FSTATFS = CFunction.named("fstatfs");
    private static final CFunction FLOCK = CFunction.named("flock");
    private static final CFunction FCNTL = CFunction.named("fcntl");
    private static final CFunction MMAP = CFunction.named("mmap");
    private static final CFunction MUNMAP = CFunction.named("munmap");
    private static final CFunction MADVISE = CFunction.named("madvise");
    private static final CFunction MINCORE = CFunction.named("mincore");
    private static final CFunction GETPAGESIZE = CFunction.named("getpagesize");
    private static final CFunction MLOCK = CFunction.named("mlock");
    private static final CFunction MUNLOCK = CFunction.named("munlock");
    private static final CFunction MKDIR = CFunction.named("mkdir");
    private static final CFunction RMDIR = CFunction.named("rmdir");
    private static final CFunction UNLINK = CFunction.named("unlink");
    private static final CFunction RENAME = CFunction.named("rename");
    private static final CFunction SYSCALL = CFunction.named("syscall");

    /** Null if the C library is too old to have this function. */
    private static final @Nullable CFunction PWRITEV2 = CFunction.find("pwritev2").orElse(null);

    private LinuxCalls() {}

    /** The errno of the calling thread's last failed call. */
    static int errno() {
        return CFunction.errno();
    }

    /** Whether an error may mean that the kernel lacks a call, or that a sandbox forbids it. */
    static boolean isUnsupportedOrForbidden(int errno) {
        return switch (Errno.of(errno)) {
            case ENOSYS, EOPNOTSUPP, EPERM, EACCES -> true;
            default -> false;
        };
    }

    static int open(MemorySegment path, int flags, int mode) {
        return (int) OPEN.callWithMemory(path, path.address(), flags, mode, 0);
    }

    static int close(int fd) {
        return (int) CLOSE.call(fd, 0, 0, 0);
    }

    static long pread(int fd, MemorySegment buffer, long length, long position) {
        return PREAD.callWithMemory(buffer, fd, buffer.address(), length, position);
    }

    static long pwrite(int fd, MemorySegment buffer, long length, long position) {
        return PWRITE.callWithMemory(buffer, fd, buffer.address(), length, position);
    }

    static long pwritev(int fd, MemorySegment vectors, int count, long position) {
        return PWRITEV.callWithMemory(vectors, fd, vectors.address(), count, position);
    }

    static long pwritev2(int fd, MemorySegment vectors, int count, long position, int flags) {
        if (PWRITEV2 != null) {
            return PWRITEV2.callWithMemory(
                    vectors, fd, vectors.address(), count, position, flags, 0, 0);
        }
        // The raw system call takes the offset in two halves; on 64-bit machines it ignores the
        // second.
        return SYSCALL.callWithMemory(
                vectors, SYS_PWRITEV2, fd, vectors.address(), count, position, 0, flags);
    }

    static int fdatasync(int fd) {
        return (int) FDATASYNC.call(fd, 0, 0, 0);
    }

    static int fsync(int fd) {
        return (int) FSYNC.call(fd, 0, 0, 0);
    }

    /** Syncs all file systems, and reports no errors. */
    static void sync() {
        var _ = CFunction.named("sync").call(0, 0, 0, 0);
    }

    static int fallocate(int fd, int mode, long position, long length) {
        return (int) FALLOCATE.call(fd, mode, position, length);
    }

    static int ftruncate(int fd, long size) {
        return (int) FTRUNCATE.call(fd, size, 0, 0);
    }

    /**
     * Calls {@code posix_fadvise}, unless a seccomp filter would kill the process for it. Unlike
     * the other methods, this one returns the error number itself, or 0.
     */
    static int fadvise(int fd, long position, long length, int advice) {
        return OptionalCall.FADVISE.isSurvivable()
                ? (int) FADVISE.call(fd, position, length, advice)
                : Errno.EPERM.number();
    }

    static int syncFileRange(int fd, long position, long length, int flags) {
        // If a seccomp filter would kill the process for this call, fail with EPERM instead.
        return OptionalCall.SYNC_FILE_RANGE.isSurvivable()
                ? (int) SYNC_FILE_RANGE.call(fd, position, length, flags)
                : CFunction.failWithEperm();
    }

    static int statx(int fd, MemorySegment path, int flags, int mask, MemorySegment result) {
        return (int)
                STATX.callWithMemory(
                        result, fd, path.address(), flags, mask, result.address(), 0, 0);
    }

    static int statfs(MemorySegment path, MemorySegment result) {
        return (int) STATFS.callWithMemory(result, path.address(), result.address(), 0, 0);
    }

    static int fstatfs(int fd, MemorySegment result) {
        return (int) FSTATFS.callWithMemory(result, fd, result.address(), 0, 0);
    }

    static int flock(int fd, int operation) {
        return (int) FLOCK.call(fd, operation, 0, 0);
    }

    static int fcntl(int fd, int command, MemorySegment argument) {
        return (int) FCNTL.callWithMemory(argument, fd, command, argument.address(), 0);
    }

    static int fcntl(int fd, int command, int argument) {
        return (int) FCNTL.call(fd, command, argument, 0);
    }

    static long mmap(long length, int protection, int flags, int fd, long position) {
        return MMAP.callWithMemory(
                MemorySegment.NULL, 0, length, protection, flags, fd, position, 0);
    }

    static int munmap(long address, long length) {
        return (int) MUNMAP.call(address, length, 0, 0);
    }

    static int madvise(long address, long length, int advice) {
        return (int) MADVISE.call(address, length, advice, 0);
    }

    static int mincore(long address, long length, MemorySegment result) {
        return OptionalCall.MINCORE.isSurvivable()
                ? (int) MINCORE.callWithMemory(result, address, length, result.address(), 0)
                : CFunction.failWithEperm();
    }

    static int getpagesize() {
        return (int) GETPAGESIZE.call(0, 0, 0, 0);
    }

    static int mlock(long address, long length) {
        return (int) MLOCK.call(address, length, 0, 0);
    }

    static int munlock(long address, long length) {
        return (int) MUNLOCK.call(address, length, 0, 0);
    }

    static int mkdir(MemorySegment path, int mode) {
        return (int) MKDIR.callWithMemory(path, path.address(), mode, 0, 0);
    }

    static int rmdir(MemorySegment path) {
        return (int) RMDIR.callWithMemory(path, path.address(), 0, 0, 0);
    }

    static int unlink(MemorySegment path) {
        return (int) UNLINK.callWithMemory(path, path.address(), 0, 0, 0);
    }

    static int rename(MemorySegment source, MemorySegment target) {
        return (int) RENAME.callWithMemory(source, source.address(), target.address(), 0, 0);
    }

    /**
     * Fills the buffer with {@code struct linux_dirent64}s. Returns their size; 0 at the end. Older
     * C libraries have no function for it, and readdir reports errors only through errno.
     */
    static long getdents64(int fd, MemorySegment buffer) {
        return SYSCALL.callWithMemory(
                buffer, SYS_GETDENTS64, fd, buffer.address(), buffer.byteSize());
    }
}

package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;

/** An open Linux file descriptor. Any thread may use it; {@link DiskFile} describes the methods. */
final class LinuxFile implements DiskFile {
    private static final int CLOSED = -1;

    /**
     * A partial direct write resumes at a multiple of this. Larger alignments cannot occur: files
     * that need them go through the page cache.
     */
    private static final int DIRECT_RESUME_ALIGNMENT = 4096;

    /** The most bytes that the kernel transfers in one call. */
    private static final long TRANSFER_MAX = 0x7fff_f000L;

    /** What {@code statfs} reports for ext2 to ext4. */
    private static final long EXT4_TYPE = 0xef53;

    /** The size of struct iovec: an address and a length, of 8 bytes each. */
    private static final int IOVEC_BYTES = 16;

    private static final int IOVEC_COUNT_MAX = 1024;

    /**
     * The size of struct flock on 64-bit Linux, whose offsets are: l_type 0, l_whence 2, l_start 8,
     * l_len 16, l_pid 24.
     */
    private static final int FLOCK_BYTES = 32;

    /** One iovec per thread for a commit's write, so that a commit allocates nothing. */
    private static final ThreadLocal<MemorySegment> SINGLE_IOVEC =
            ThreadLocal.withInitial(() -> Arena.ofAuto().allocate(IOVEC_BYTES, Long.BYTES));

    private final Path path;
    private final boolean direct;
    private final AtomicInteger descriptor;

    /**
     * Whether the file system is already known to honour {@code RWF_DSYNC}. This saves asking for
     * its type before each durable write.
     */
    private volatile boolean isDsyncTrusted;

    LinuxFile(Path path, int descriptor, boolean direct) {
        this.path = path;
        this.direct = direct;
        this.descriptor = new AtomicInteger(descriptor);
    }

    @Override
    public Path path() {
        return path;
    }

    @Override
    public long pread(MemorySegment target, long position) throws IOException {
        requireNative(target);
        long size = target.byteSize();
        long done = 0;
        while (done < size) {
            long length = Math.min(size - done, TRANSFER_MAX);
            long bytesRead = LinuxCalls.pread(fd(), target.asSlice(done), length, position + done);
            if (bytesRead > 0) {
                done += bytesRead;
            } else if (bytesRead == 0) {
                return done;
            } else {
                failUnlessInterrupted("pread", length, position + done);
            }
        }
        return done;
    }

    @Override
    public void pwrite(MemorySegment source, long position) throws IOException {
        requireNative(source);
        long size = source.byteSize();
        long done = 0;
        while (done < size) {
            long length = Math.min(size - done, TRANSFER_MAX);
            long bytesWritten =
                    LinuxCalls.pwrite(fd(), source.asSlice(done), length, position + done);
            if (bytesWritten >= 0) {
                done += completedBytes("pwrite", bytesWritten, length, position + done);
            } else {
                failUnlessInterrupted("pwrite", length, position + done);
            }
        }
    }

    @Override
    public void pwritev(List<MemorySegment> sources, long position) throws IOException {
        int from = 0;
        long at = position;
        while (from < sources.size()) {
            int to = Math.min(sources.size(), from + IOVEC_COUNT_MAX);
            at += writeGathered(sources.subList(from, to), at);
            from = to;
        }
    }

    /**
     * Writes up to {@link #IOVEC_COUNT_MAX} sources, in one call if possible. Returns their total
     * size.
     */
    private long writeGathered(List<MemorySegment> sources, long position) throws IOException {
        long total = 0;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment vectors = arena.allocate((long) sources.size() * IOVEC_BYTES, Long.BYTES);
            for (int i = 0; i < sources.size(); i++) {
                MemorySegment source = sources.get(i);
                requireNative(source);
                vectors.set(JAVA_LONG, (long) i * IOVEC_BYTES, source.address());
                vectors.set(JAVA_LONG, (long) i * IOVEC_BYTES + 8, source.byteSize());
                total += source.byteSize();
            }
            long bytesWritten;
            while ((bytesWritten = LinuxCalls.pwritev(fd(), vectors, sources.size(), position))
                    < 0) {
                if (LinuxCalls.isUnsupportedOrForbidden(LinuxCalls.errno())) {
                    writeRest(sources, position, /* done= */ 0);
                    return total;
                }
                failUnlessInterrupted("pwritev", total, position);
            }
            if (bytesWritten < total) {
                writeRest(
                        sources,
                        position,
                        completedBytes("pwritev", bytesWritten, total, position));
            }
            return total;
        }
    }

    /** Writes all but the first {@code done} bytes of the sources, one source at a time. */
    private void writeRest(List<MemorySegment> sources, long position, long done)
            throws IOException {
        long start = 0;
        for (MemorySegment source : sources) {
            long end = start + source.byteSize();
            if (end > done) {
                long skip = Math.max(0, done - start);
                pwrite(source.asSlice(skip), position + start + skip);
            }
            start = end;
        }
    }

    @Override
    public void pwriteDsync(MemorySegment source, long offsetInSource, long length, long position)
            throws IOException {
        requireNative(source);
        Objects.checkFromIndexSize(
                offsetInSource, /* size= */ length, /* length= */ source.byteSize());
        requireTrustedDsync();
        MemorySegment vector = SINGLE_IOVEC.get();
        long done = 0;
        while (done < length) {
            vector.set(JAVA_LONG, 0, source.address() + offsetInSource + done);
            vector.set(JAVA_LONG, 8, Math.min(length - done, TRANSFER_MAX));
            long bytesWritten =
                    LinuxCalls.pwritev2(
                            fd(), vector, /* count= */ 1, position + done, LinuxCalls.RWF_DSYNC);
            if (bytesWritten >= 0) {
                done += completedBytes("pwritev2", bytesWritten, length - done, position + done);
            } else {
                failIfUnsupported("pwritev2");
                failUnlessInterrupted("pwritev2", length - done, position + done);
            }
        }
    }

    private void requireTrustedDsync() throws IOException {
        if (isDsyncTrusted) {
            return;
        }
        long type = fileSystemType();
        if (!DurableWrite.honoursDsync(type)) {
            throw new PosixException(
                    "pwritev2",
                    path,
                    Errno.EOPNOTSUPP.number(),
                    "file system " + Long.toHexString(type) + " may ignore RWF_DSYNC");
        }
        isDsyncTrusted = true;
    }

    private long fileSystemType() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment status = arena.allocate(LinuxDisk.STATUS_BYTES_MAX, Long.BYTES);
            if (LinuxCalls.fstatfs(fd(), status) < 0) {
                failIfUnsupported("fstatfs");
                throw new PosixException("fstatfs", path, LinuxCalls.errno(), "");
            }
            return status.get(JAVA_LONG, 0) & 0xffff_ffffL;
        }
    }

    /** How many transferred bytes to count as done, so that the next part starts aligned. */
    private long completedBytes(String call, long transferred, long wanted, long position)
            throws PosixException {
        if (transferred == wanted) {
            return transferred;
        }
        long usable = direct ? transferred - transferred % DIRECT_RESUME_ALIGNMENT : transferred;
        if (usable == 0) {
            // If the device accepts less than one block now, a retry will not help.
            String detail =
                    "only " + transferred + " of " + wanted + " bytes at offset " + position;
            throw new PosixException(call, path, Errno.EIO.number(), detail);
        }
        return usable;
    }

    @Override
    public void startWriteback(long position, long length) throws IOException {
        syncRange(position, length, LinuxCalls.SYNC_RANGE_START);
    }

    @Override
    public void awaitWriteback(long position, long length) throws IOException {
        syncRange(position, length, LinuxCalls.SYNC_RANGE_AWAIT);
    }

    private void syncRange(long position, long length, int flags) throws IOException {
        while (LinuxCalls.syncFileRange(fd(), position, length, flags) < 0) {
            int errno = LinuxCalls.errno();
            if (isSyncRangeRefused(errno, flags)) {
                return;
            }
            if (errno != Errno.EINTR.number()) {
                throw failure("sync_file_range", errno, length, position);
            }
        }
    }

    /**
     * Whether an error of {@code sync_file_range} only means that the call is unsupported or
     * forbidden, and can be ignored. Other errors must be thrown: they may report a failed write,
     * which the next sync does not report again.
     *
     * <p>A permission error can come from a sandbox or from a failed write on a network file
     * system. To tell these apart, this method repeats the call with an invalid descriptor. Only a
     * sandbox then gives the same error.
     */
    private static boolean isSyncRangeRefused(int errno, int flags) {
        return errno == Errno.ENOSYS.number()
                || errno == Errno.EOPNOTSUPP.number()
                || (LinuxCalls.isUnsupportedOrForbidden(errno)
                        && LinuxCalls.syncFileRange(CLOSED, 0, 0, flags) < 0
                        && LinuxCalls.errno() == errno);
    }

    @Override
    public void fdatasync() throws IOException {
        while (LinuxCalls.fdatasync(fd()) < 0) {
            LinuxDisk.failUnlessInterrupted("fdatasync", path);
        }
    }

    @Override
    public void fsync() throws IOException {
        while (LinuxCalls.fsync(fd()) < 0) {
            LinuxDisk.failUnlessInterrupted("fsync", path);
        }
    }

    @Override
    public void fallocate(AllocateMode mode, long position, long length) throws IOException {
        while (LinuxCalls.fallocate(fd(), mode.bits, position, length) < 0) {
            failIfUnsupported("fallocate");
            failUnlessInterrupted("fallocate", length, position);
        }
    }

    @Override
    public boolean writeZeroes(long position, long length) throws IOException {
        while (LinuxCalls.fallocate(fd(), LinuxCalls.FALLOC_FL_WRITE_ZEROES, position, length)
                < 0) {
            int errno = LinuxCalls.errno();
            if (LinuxCalls.isUnsupportedOrForbidden(errno) || errno == Errno.EINVAL.number()) {
                return false;
            }
            failUnlessInterrupted("fallocate", length, position);
        }
        return true;
    }

    @Override
    public void ftruncate(long size) throws IOException {
        while (LinuxCalls.ftruncate(fd(), size) < 0) {
            LinuxDisk.failUnlessInterrupted("ftruncate", path);
        }
    }

    @Override
    public long size() throws IOException {
        return status().sizeBytes();
    }

    @Override
    public FileStatus status() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            return LinuxDisk.statx(arena, path, fd(), arena.allocate(1), LinuxCalls.AT_EMPTY_PATH);
        }
    }

    @Override
    public boolean isLastReference() throws IOException {
        return FileReferences.isLast(fd(), path);
    }

    @Override
    public boolean tryLock(LockKind kind) throws IOException {
        while (setLock(kind, /* wait= */ false) < 0) {
            int errno = LinuxCalls.errno();
            if (errno == Errno.EAGAIN.number() || errno == Errno.EACCES.number()) {
                return false;
            }
            LinuxDisk.failUnlessInterrupted("lock", path);
        }
        return true;
    }

    @Override
    public void lock(LockKind kind) throws IOException {
        while (setLock(kind, /* wait= */ true) < 0) {
            LinuxDisk.failUnlessInterrupted("lock", path);
        }
    }

    @Override
    public boolean isFlockedByThisProcess() throws IOException {
        FileStatus thisFile = status();
        Disk disk = new LinuxDisk();
        try {
            return disk.list(Path.of("/proc/self/fd")).stream()
                    .anyMatch(number -> hasFlock(disk, number, thisFile));
        } catch (IOException _) {
            return false; // a sandbox may lack /proc
        }
    }

    private static boolean hasFlock(Disk disk, String fdName, FileStatus file) {
        try {
            Path info = Path.of("/proc/self/fdinfo", fdName);
            return Files.readString(info, StandardCharsets.ISO_8859_1).contains(" FLOCK ")
                    && disk.status(Path.of("/proc/self/fd", fdName)).isSameFile(file);
        } catch (IOException _) {
            return false; // the descriptor was closed meanwhile
        }
    }

    private int setLock(LockKind kind, boolean wait) {
        int noWait = wait ? 0 : LinuxCalls.LOCK_NB;
        return switch (kind) {
            case FLOCK_SHARED -> LinuxCalls.flock(fd(), LinuxCalls.LOCK_SH | noWait);
            case FLOCK_EXCLUSIVE -> LinuxCalls.flock(fd(), LinuxCalls.LOCK_EX | noWait);
            case OFD_EXCLUSIVE ->
                    setOfdLock(
                            wait ? LinuxCalls.F_OFD_SETLKW : LinuxCalls.F_OFD_SETLK,
                            LinuxCalls.F_WRLCK);
        };
    }

    @Override
    public void unlock(LockKind kind) throws IOException {
        int result =
                kind == LockKind.OFD_EXCLUSIVE
                        ? setOfdLock(LinuxCalls.F_OFD_SETLK, LinuxCalls.F_UNLCK)
                        : LinuxCalls.flock(fd(), LinuxCalls.LOCK_UN);
        if (result < 0) {
            throw new PosixException("unlock", path, LinuxCalls.errno());
        }
    }

    /**
     * Sets or releases an open file description (OFD) lock on the whole file. Returns the result of
     * the system call.
     */
    private int setOfdLock(int command, short type) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment lock = arena.allocate(FLOCK_BYTES, Long.BYTES);
            lock.set(JAVA_SHORT, 0, type);
            int result = LinuxCalls.fcntl(fd(), command, lock);
            if (result == 0 || LinuxCalls.errno() != Errno.EINVAL.number()) {
                return result;
            }
        }
        // Where OFD locks do not exist, etcd uses flock too, so the two still exclude each other.
        int noWait = command == LinuxCalls.F_OFD_SETLK ? LinuxCalls.LOCK_NB : 0;
        return LinuxCalls.flock(
                fd(),
                type == LinuxCalls.F_UNLCK ? LinuxCalls.LOCK_UN : LinuxCalls.LOCK_EX | noWait);
    }

    @Override
    public Mapping map(long position, long length, boolean populate) throws IOException {
        return mmap(position, length, populate, /* writable= */ false);
    }

    @Override
    public Mapping mapForOverwriting(long length) throws IOException {
        // Only ext4 is trusted to overwrite in place. Most other file systems may share blocks
        // between files, or write every change to a new place.
        if (fileSystemType() != EXT4_TYPE) {
            throw new PosixException("mmap", path, Errno.EOPNOTSUPP.number());
        }
        return mmap(/* position= */ 0, length, /* populate= */ false, /* writable= */ true);
    }

    private Mapping mmap(long position, long length, boolean populate, boolean writable)
            throws IOException {
        int protection = LinuxCalls.PROT_READ | (writable ? LinuxCalls.PROT_WRITE : 0);
        DeviceReadCounter reads = DeviceReadCounter.forDeviceOf(status());
        int flags = LinuxCalls.MAP_SHARED | (populate ? LinuxCalls.MAP_POPULATE : 0);
        long address = LinuxCalls.mmap(length, protection, flags, fd(), position);
        if (address == LinuxCalls.MAP_FAILED) {
            int errno = LinuxCalls.errno();
            if (errno == Errno.ENOMEM.number()) {
                throw new PosixException(
                        "mmap", path, errno, length + " bytes" + AddressSpace.advice());
            }
            throw failure("mmap", errno, length, position);
        }
        return new LinuxMapping(path, address, length, writable, reads);
    }

    @Override
    public void dropCache(long position, long length) throws IOException {
        int errno = LinuxCalls.fadvise(fd(), position, length, LinuxCalls.POSIX_FADV_DONTNEED);
        if (errno != 0 && !LinuxCalls.isUnsupportedOrForbidden(errno)) {
            throw new PosixException("posix_fadvise", path, errno);
        }
    }

    @Override
    public void close() throws IOException {
        int fd = descriptor.getAndSet(CLOSED);
        // Do not retry on EINTR: Linux has already released the descriptor, and its number may be
        // in use again.
        if (fd != CLOSED
                && LinuxCalls.close(fd) < 0
                && LinuxCalls.errno() != Errno.EINTR.number()) {
            throw new PosixException("close", path, LinuxCalls.errno());
        }
    }

    int fd() {
        int fd = descriptor.getPlain();
        if (fd == CLOSED) {
            throw new IllegalStateException("file is closed: " + path);
        }
        return fd;
    }

    private void requireNative(MemorySegment segment) {
        if (!segment.isNative()) {
            throw new IllegalArgumentException("not native memory, for " + path);
        }
    }

    /**
     * Throws EOPNOTSUPP if the last error means that the kernel lacks the call or a sandbox forbids
     * it. That is the error for which callers have a fallback.
     */
    private void failIfUnsupported(String call) throws PosixException {
        int errno = LinuxCalls.errno();
        if (LinuxCalls.isUnsupportedOrForbidden(errno)) {
            throw new PosixException(call, path, Errno.EOPNOTSUPP.number(), Errno.of(errno).text());
        }
    }

    private void failUnlessInterrupted(String call, long length, long position)
            throws PosixException {
        if (LinuxCalls.errno() != Errno.EINTR.number()) {
            throw failure(call, LinuxCalls.errno(), length, position);
        }
    }

    private PosixException failure(String call, int errno, long length, long position) {
        String detail = length + " bytes at offset " + position;
        return new PosixException(call, path, errno, detail);
    }

    @Override
    public String toString() {
        return path + (direct ? " (direct)" : "");
    }
}

package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;

/**
 * An open file. Every read and write names its offset, so there is no shared cursor, and any thread
 * may call at any time. Callers must not write overlapping ranges concurrently. All memory segments
 * must be native and stay allocated during the call.
 *
 * <p>A call interrupted by a signal (EINTR) before it did anything is retried. A partial read or
 * write continues until it is complete or fails. After any failed write or sync, the file's state
 * is unknown; see {@link PosixException}.
 *
 * <p>{@link #startWriteback}, {@link #awaitWriteback} and {@link #dropCache} are hints. They do
 * nothing if the kernel lacks their system call or a sandbox forbids it.
 */
public interface DiskFile extends AutoCloseable {
    /** The path used to open the file. */
    Path path();

    /**
     * Reads until the target is full or the file ends.
     *
     * @return number of bytes read; less than the target's size only at the end of the file
     */
    long pread(MemorySegment target, long position) throws IOException;

    /** Writes the whole source. Not durable until the next sync. */
    void pwrite(MemorySegment source, long position) throws IOException;

    /**
     * Writes the sources one after another, in as few calls as the kernel allows. Not durable until
     * the next sync.
     */
    void pwritev(List<MemorySegment> sources, long position) throws IOException;

    /**
     * Writes data and makes it durable in one call, {@code pwritev2(RWF_DSYNC)}, together with the
     * metadata needed to read it back. Says nothing about the durability of other data in the file.
     * Allocates nothing.
     *
     * @param offsetInSource first byte to write
     * @param length number of bytes to write
     * @throws PosixException with {@link Errno#EOPNOTSUPP}, {@link Errno#EINVAL} or {@link
     *     Errno#ENOSYS}, before writing anything, if the kernel or file system does not support the
     *     call, or if the file system is not known to honour the flag. Use {@link #pwrite} and
     *     {@link #fdatasync} then
     */
    void pwriteDsync(MemorySegment source, long offsetInSource, long length, long position)
            throws IOException;

    /**
     * Starts writing a range's dirty pages to the device: {@code sync_file_range}. This makes
     * nothing durable, but leaves less work for a later sync.
     */
    void startWriteback(long position, long length) throws IOException;

    /**
     * Waits for the writes that {@link #startWriteback} started in a range. This makes nothing
     * durable. Treat a failure like a failed sync: the data may be lost.
     */
    void awaitWriteback(long position, long length) throws IOException;

    /** Waits until the content, and the size if it changed, is on stable storage. */
    void fdatasync() throws IOException;

    /** Like {@link #fdatasync}, but includes all of the file's attributes. */
    void fsync() throws IOException;

    /**
     * Reserves, zeroes or frees a range. Fails with {@link Errno#EOPNOTSUPP} if the file system
     * does not support the mode, or a sandbox forbids the call.
     */
    void fallocate(AllocateMode mode, long position, long length) throws IOException;

    /**
     * Lets the device zero a range without a transfer of data: {@code FALLOC_FL_WRITE_ZEROES}. The
     * range then counts as written, so overwriting it changes no metadata. Durable after the next
     * sync.
     *
     * @return false, and nothing has changed, if the kernel, the file system or the device cannot
     *     do that. The default implementation always returns false
     */
    default boolean writeZeroes(long position, long length) throws IOException {
        return false;
    }

    /** Sets the file's size. New space reads as zeros. Durable after the next sync. */
    void ftruncate(long size) throws IOException;

    /** The current size in bytes. */
    long size() throws IOException;

    /** {@code statx} of the open file. */
    FileStatus status() throws IOException;

    /**
     * Whether only this descriptor keeps the file alive: it has no name, and no process has opened
     * or mapped it through another descriptor. Truncating it then does only what closing would.
     *
     * @throws PosixException if that cannot be known, as on a network or overlay file system. The
     *     default implementation always throws
     */
    default boolean isLastReference() throws IOException {
        throw new PosixException("fcntl", path(), Errno.EOPNOTSUPP.number());
    }

    /**
     * Tries to take a lock without waiting. Returns false if another holder has it. For a {@code
     * flock}, a second call converts the lock.
     */
    boolean tryLock(LockKind kind) throws IOException;

    /**
     * Whether this process has a {@code flock} on the file, through any descriptor. False if that
     * cannot be known. This looks at all of the process's descriptors, so call it rarely. The
     * default implementation returns false.
     */
    default boolean isFlockedByThisProcess() throws IOException {
        return false;
    }

    /** Waits for a lock. */
    void lock(LockKind kind) throws IOException;

    /** Releases a lock. Closing the file also releases it. */
    void unlock(LockKind kind) throws IOException;

    /**
     * Maps a range of the file, read-only and shared, so later writes to the file are visible in
     * it. The range may extend past the end of the file. Touching a page that lies past the end, or
     * that the device cannot read, throws {@link InternalError} in the reading thread.
     *
     * @param position multiple of the page size
     * @param populate whether to load the whole range before returning
     */
    Mapping map(long position, long length, boolean populate) throws IOException;

    /**
     * Maps the start of the file like {@link #map}, but for writing. Changes are not durable until
     * the next sync. Write only where the file has data already: elsewhere, a full disk throws
     * {@link InternalError}.
     *
     * @throws PosixException with {@link Errno#EOPNOTSUPP} unless the file system is known to need
     *     no new space when data is overwritten. The default implementation always throws
     */
    default Mapping mapForOverwriting(long length) throws IOException {
        throw new PosixException("mmap", path(), Errno.EOPNOTSUPP.number());
    }

    /** Hints to the kernel that it can drop the range from the page cache. */
    void dropCache(long position, long length) throws IOException;

    /**
     * Closes the descriptor and releases its locks. Mappings stay valid. Closing twice does
     * nothing.
     */
    @Override
    void close() throws IOException;
}

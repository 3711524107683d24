package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.DurableWrite;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.LostPages;
import dev.plinth.walio.io.Mapping;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An open, locked database file and its mapping. Writes use positioned write calls, so that a full
 * disk causes an error code and not a signal. {@link WritableMapping} is the only exception.
 *
 * <p>This class also owns the pages' checksums, and tracks which pages are validated and which are
 * not synced yet.
 *
 * <p>The mapping never moves while readers use it. It covers more than the file, so new pages
 * appear in it as the file grows. When the file outgrows it, we create a larger mapping and keep
 * the old one until the file is closed. Each mapping is at least twice as large as the one before,
 * so all of them together use at most twice the address space of the last one. They use no extra
 * memory.
 *
 * <p>Growth follows bbolt's rule, so a file that was never truncated has the same size as if bbolt
 * had written the same pages. That rule depends on the size of bbolt's mapping, which we compute
 * just for this purpose.
 *
 * <p>A <em>state</em> is the version of the database that one commit has created, and its <em>high
 * water mark</em> is its number of pages. The file is never shorter than the high water mark of any
 * state that one of its meta pages points to. {@link #writeMeta} refuses to break this rule, and
 * callers must tell {@link #shrinkTo} about states whose meta page is not written yet.
 *
 * <p>Any thread may read. Everything else is for the writer only.
 */
public final class PageFile implements AutoCloseable {
    // The size of bbolt's mapping: a power of two up to the step, then multiples of the step.
    private static final long MAP_MIN = 32L << 10;
    private static final long MAP_STEP = 1L << 30;
    private static final long MAP_MAX = 0xFFFF_FFFF_FFFFL;

    /** Two meta pages, an empty list of free pages, and an empty leaf as the root. */
    private static final int NEW_FILE_PAGES = 4;

    // How many zeros to write ahead of commits.
    private static final long ZERO_FILL_BYTES_MIN = 128 << 10;
    private static final long ZERO_FILL_BYTES_MAX = 1 << 20;
    private static final long ZEROS_BYTES = 64 << 10;
    private static final long ZEROS_ALIGNMENT = 4096;

    /**
     * Shared by all files and never freed, so that opening and closing many files creates no
     * garbage.
     */
    private static final MemorySegment ZEROS =
            Arena.global().allocate(ZEROS_BYTES, ZEROS_ALIGNMENT).asReadOnly();

    private final Disk disk;
    private final Path path;
    private final DiskFile file;
    private final Options options;
    private final int pageSize;
    private final CheckedPages checkedPages = new CheckedPages();
    private final List<Mapping> mappings = new ArrayList<>();
    private final PageCache cache = new PageCache(this);
    private final PageLoader loader = new PageLoader(this);
    private final UnsyncedPages unsynced;
    private final DiskSpace space;
    private final PageSums checksums;
    private final SavedSums savedSums;
    private final AtomicInteger syncCount = new AtomicInteger();

    /** Held while pages and their checksums change. */
    private final Object writeLock = new Object();

    private volatile Mapping mapping;
    private volatile long fileBytes;
    private volatile long deviceReadsAtExpiry = Mapping.UNKNOWN;

    /**
     * All blocks before this offset have been written at least once. Later ones may not have been.
     */
    private long writtenEnd;

    private long zeroFillBytes = ZERO_FILL_BYTES_MIN;

    /** The size that bbolt's mapping would have now. */
    private long bboltMapBytes;

    /** How much of the file, from its start, is locked in memory. */
    private long lockedBytes;

    private PageFile(Disk disk, Path path, DiskFile file, Options options, int pageSize)
            throws IOException {
        this.disk = disk;
        this.path = path;
        this.file = file;
        this.options = options;
        this.pageSize = pageSize;
        this.unsynced = new UnsyncedPages(pageSize);
        this.space = new DiskSpace(disk, directoryOf(path), file, pageSize);
        this.checksums = new PageSums(path, pageSize);
        this.savedSums = new SavedSums(this, checksums);
        this.fileBytes = file.size();
        this.bboltMapBytes = bboltMapSize(path, Math.max(fileBytes, options.initialMapBytes()));
        this.mapping = file.map(0, bboltMapBytes, options.populate());
        mappings.add(mapping);
        lockInMemory();
    }

    /**
     * Opens a file and waits for its lock. If it does not exist and is opened for writing, creates
     * it.
     */
    public static PageFile open(Disk disk, Path path, Options options) {
        try {
            DiskFile file =
                    options.readOnly()
                            ? awaitLock(
                                    disk.open(path, /* mode= */ 0, OpenFlag.READ), path, options)
                            : openForWriting(disk, path, options);
            try {
                return ofLockedFile(disk, path, file, options);
            } catch (Throwable e) {
                file.close();
                throw e;
            }
        } catch (IOException e) {
            throw new DatabaseException.Failed(path, "open", e);
        }
    }

    private static PageFile ofLockedFile(Disk disk, Path path, DiskFile file, Options options)
            throws IOException {
        int pageSize = MetaPages.findPageSize(file, path, options.pageSize());
        long size = file.size();
        if (size < 2L * pageSize) {
            throw new DatabaseException.Invalid(path, "file size too small " + size);
        }
        return new PageFile(disk, path, file, options, pageSize);
    }

    /** Waits for the file's lock as the options say, and returns the file. Closes it on failure. */
    private static DiskFile awaitLock(DiskFile file, Path path, Options options)
            throws IOException {
        LockKind kind = options.readOnly() ? LockKind.FLOCK_SHARED : LockKind.FLOCK_EXCLUSIVE;
        LockWait wait = options.lockWait();
        try {
            long start = wait.clock().monotonicNanos();
            boolean hasGivenNotice = false;
            boolean waitsForeverSilently =
                    wait.timeoutNanos() == 0 && wait.noticeAfterNanos() == Long.MAX_VALUE;
            long nextSelfCheck = LockWait.SELF_WAIT_NANOS;
            while (!file.tryLock(kind)) {
                long elapsed = wait.clock().monotonicNanos() - start;
                // Give up now if the next attempt would come too late.
                if (wait.timeoutNanos() != 0
                        && elapsed > wait.timeoutNanos() - LockWait.RETRY_NANOS) {
                    throw new DatabaseException.LockTimeout(path);
                }
                // Without a timeout or a notice, a wait for this process itself would hang
                // unnoticed.
                if (waitsForeverSilently && elapsed >= nextSelfCheck) {
                    failIfHeldByThisProcess(file, path);
                    nextSelfCheck = elapsed + LockWait.SELF_WAIT_NANOS;
                }
                if (!hasGivenNotice && elapsed >= wait.noticeAfterNanos()) {
                    hasGivenNotice = true;
                    wait.notice().run();
                }
                wait.pause().nanos(LockWait.RETRY_NANOS);
            }
            return file;
        } catch (Throwable e) {
            file.close();
            throw e;
        }
    }

    private static void failIfHeldByThisProcess(DiskFile file, Path path) throws IOException {
        if (file.isFlockedByThisProcess()) {
            throw new IllegalStateException(
                    path
                            + " is already open in this process; share that Database between"
                            + " threads, close it first, or set a lock timeout to wait longer");
        }
    }

    /**
     * Opens and locks the file, and creates it if necessary. A new file is created under a
     * temporary name and renamed once its first pages are durable, so a crash never leaves an
     * incomplete file. The lock applies to the file, not its name, so a process waiting for it
     * finds the complete file afterwards.
     */
    private static DiskFile openForWriting(Disk disk, Path path, Options options)
            throws IOException {
        while (true) {
            if (disk.exists(path)) {
                DiskFile file =
                        awaitLock(
                                disk.open(path, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE),
                                path,
                                options);
                try {
                    if (isFileAtPath(disk, path, file)) {
                        if (file.size() == 0) { // created by another program that got no further
                            writeNewFile(file, options.pageSize());
                        }
                        return file;
                    }
                } catch (Throwable e) {
                    file.close();
                    throw e;
                }
                file.close();
                continue;
            }
            Path unfinished = path.resolveSibling(path.getFileName() + ".new");
            DiskFile file =
                    awaitLock(
                            disk.open(
                                    unfinished,
                                    Disk.OWNER_FILE,
                                    OpenFlag.READ,
                                    OpenFlag.WRITE,
                                    OpenFlag.CREATE),
                            path,
                            options);
            try {
                if (!disk.exists(path)) {
                    file.ftruncate(0);
                    writeNewFile(file, options.pageSize());
                    disk.rename(unfinished, path);
                    disk.syncDirectory(directoryOf(path));
                }
            } catch (Throwable e) {
                file.close();
                throw e;
            }
            file.close(); // the next round opens it under its real name, which errors then have
        }
    }

    /**
     * Whether the path still names this file. While we waited for its lock, a defragmentation may
     * have put another file in its place. Whatever we wrote to the old one would be lost.
     */
    private static boolean isFileAtPath(Disk disk, Path path, DiskFile file) throws IOException {
        return disk.exists(path) && disk.status(path).isSameFile(file.status());
    }

    private static Path directoryOf(Path path) {
        Path parent = path.toAbsolutePath().getParent();
        return parent == null ? path.toAbsolutePath() : parent;
    }

    private static void writeNewFile(DiskFile file, int pageSize) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment pages =
                    arena.allocate((long) NEW_FILE_PAGES * pageSize, /* byteAlignment= */ 4096);
            for (int i = 0; i < 2; i++) {
                // The list of free pages is on page 2, and the root on page 3.
                new Meta(
                                pageSize,
                                /* flags= */ 0,
                                /* root= */ 3,
                                /* rootSequence= */ 0,
                                /* freelist= */ 2,
                                NEW_FILE_PAGES,
                                /* txid= */ i)
                        .write(pages, (long) i * pageSize, i);
            }
            PageHeader.write(
                    pages,
                    2L * pageSize,
                    /* id= */ 2,
                    PageHeader.FREELIST,
                    /* count= */ 0,
                    /* overflow= */ 0);
            PageHeader.write(
                    pages,
                    3L * pageSize,
                    /* id= */ 3,
                    PageHeader.LEAF,
                    /* count= */ 0,
                    /* overflow= */ 0);
            file.pwrite(pages, 0);
            file.fsync();
        }
    }

    Disk disk() {
        return disk;
    }

    public Path path() {
        return path;
    }

    public int pageSize() {
        return pageSize;
    }

    public DiskFile file() {
        return file;
    }

    public long fileBytes() {
        return fileBytes;
    }

    public CheckedPages checkedPages() {
        return checkedPages;
    }

    /** Makes every page need a new validation at its next use. Any thread may call this. */
    public void expireChecks() {
        long reads = mapping.deviceReads();
        loader.forgetAll();
        checkedPages.clear();
        deviceReadsAtExpiry = reads;
        cache.onChecksExpired();
    }

    /**
     * The value of {@link Mapping#deviceReads} at the last {@link #expireChecks}. Every page that
     * now counts as validated was validated after that moment.
     */
    public long deviceReadsAtExpiry() {
        return deviceReadsAtExpiry;
    }

    /**
     * Whether a page may have been read from the device since {@link #deviceReadsAtExpiry} returned
     * {@code readsBefore}.
     */
    public boolean mayHaveReloaded(long readsBefore) {
        return readsBefore == Mapping.UNKNOWN || readsBefore != mapping.deviceReads();
    }

    public PageCache cache() {
        return cache;
    }

    public PageLoader loader() {
        return loader;
    }

    public PageSums checksums() {
        return checksums;
    }

    public SavedSums savedSums() {
        return savedSums;
    }

    /**
     * Gives access to the side files {@code NAME.KIND.N}, which hold additional data beside the
     * database file.
     */
    public SideFile sideFile(String kind, int format) {
        return new SideFile(disk, path.resolveSibling(path.getFileName() + "." + kind), format);
    }

    /**
     * Whether the path still names this file. If another file has replaced it, the side files
     * belong to that one.
     */
    public boolean isStillAtPath() throws IOException {
        return isFileAtPath(disk, path, file);
    }

    /**
     * Reads a page while no commit writes, so that even a free page is not seen half-written.
     * Returns whether it matches its checksum. Any thread may call this.
     */
    public boolean readAndVerify(long page, MemorySegment target) throws IOException {
        synchronized (writeLock) {
            file.pread(target, page * pageSize);
            return checksums.matches(page, target, 0);
        }
    }

    /**
     * Reads the whole file into the page cache, in order. That is faster than following the trees.
     * This replaces the mapping, so call it before anything holds a reference to a page.
     */
    public void preload() throws IOException {
        long length = mapping.segment().byteSize();
        mappings.removeLast().close();
        mapping = file.map(0, length, /* populate= */ true);
        mappings.add(mapping);
    }

    public MetaPages readMetas() throws IOException {
        return MetaPages.read(file, pageSize);
    }

    /**
     * Makes the existing state durable by writing the file's first pages again, in case the process
     * that wrote them had a failed sync. If the device lacks the newest meta page, a power loss
     * would bring back the state before it, whose pages our commits are about to overwrite.
     *
     * <p>Only the two meta pages can be missing on the device, because a meta page is written only
     * after a successful sync of everything it points to. In a new file, the two pages after them
     * can be missing too.
     */
    public void makeOpenedStateDurable() throws IOException {
        if (options.durability() != Durability.NEVER) {
            LostPages.rewrite(file, 0, Math.min(fileBytes, (long) NEW_FILE_PAGES * pageSize));
        }
    }

    /** The pages of a state, read through the current mapping. */
    public Pages pages(long highWaterMark) {
        return new Pages(
                path,
                mapping.segment(),
                pageSize,
                highWaterMark,
                fileBytes,
                checkedPages,
                checksums,
                cache,
                loader,
                options.verifyKeyOrder());
    }

    public Mapping mapping() {
        return mapping;
    }

    // ---------------------------------------------------------------- growth

    /**
     * Prepares {@link #growTo}, by computing the size of bbolt's mapping. Throws if pages up to
     * {@code highWaterMark} would exceed the maximum file size.
     */
    public void prepareGrowth(long highWaterMark) {
        long needed = (highWaterMark + 1) * pageSize; // with the spare page that growTo adds
        if (!hasRoomFor(highWaterMark)) {
            throw new DatabaseException.Full();
        }
        if (needed >= bboltMapBytes) {
            bboltMapBytes = bboltMapSize(path, Math.max(fileBytes, needed));
        }
    }

    /** Whether pages up to {@code highWaterMark} fit within the maximum file size. */
    public boolean hasRoomFor(long highWaterMark) {
        return options.maxSizeBytes() == 0
                || highWaterMark * pageSize <= Math.max(options.maxSizeBytes(), fileBytes);
    }

    /** Whether the maximum file size and the disk would allow a state of twice this size. */
    public boolean hasRoomToDouble(long highWaterMark) {
        if (!hasRoomFor(2 * highWaterMark)) {
            return false;
        }
        long missing = 2 * highWaterMark * pageSize - fileBytes;
        return missing <= 0 || missing <= space.availableBytes() - options.allocationStepBytes();
    }

    /** Allocates a reserve as {@link #growTo} does, for a state that fits into the file. */
    public void reserveAfter(long highWaterMark, long reservePages, long presentReservePages)
            throws IOException {
        long end = highWaterMark * pageSize;
        var reserve =
                new DiskSpace.Reserve(reservePages * pageSize, presentReservePages * pageSize);
        var _ = space.allocate(fileBytes, end, end, reserve);
    }

    /**
     * Extends the file, and then the mapping, for a state of this size, for which {@link
     * #prepareGrowth} must have been called. Like bbolt, adds a spare page, unless the file has its
     * maximum size. A failure changes no page.
     *
     * @param reservePages how many more pages the disk must have room for; see {@link DiskSpace}
     * @param presentReservePages how many it must keep if it has no such room
     */
    public void growTo(long highWaterMark, long reservePages, long presentReservePages)
            throws IOException {
        long wanted = (highWaterMark + 1) * pageSize;
        checkedPages.ensureCapacity(highWaterMark);
        loader.makeRoomFor(highWaterMark);
        cache.fileGrew();
        boolean resizes = wanted > fileBytes && options.syncGrowth();
        long preferred = wanted;
        if (resizes) {
            preferred =
                    bboltMapBytes <= options.allocationStepBytes()
                            ? Math.max(bboltMapBytes, wanted)
                            : wanted + options.allocationStepBytes();
        }
        if (options.maxSizeBytes() > 0) {
            preferred = Math.min(preferred, Math.max(options.maxSizeBytes(), fileBytes));
        }
        long needed = Math.min(wanted, preferred);
        var reserve =
                new DiskSpace.Reserve(reservePages * pageSize, presentReservePages * pageSize);
        long size = space.allocate(fileBytes, needed, preferred, reserve);
        if (resizes && size > fileBytes) {
            file.ftruncate(size);
            if (options.durability() == Durability.EVERY_COMMIT) {
                file.fsync();
            }
            fileBytes = size;
        }
        if (wanted > mapping.segment().byteSize()) {
            long length =
                    Math.max(bboltMapBytes, Math.min(MAP_MAX, mapping.segment().byteSize() * 2));
            Mapping larger = file.map(0, length, /* populate= */ false);
            mappings.add(larger);
            if (lockedBytes > 0) {
                mapping.unlock(0, lockedBytes);
                lockedBytes = 0;
            }
            mapping = larger;
        }
        lockInMemory();
    }

    /** Locks the new part of the file in memory, if this option is set. */
    private void lockInMemory() throws IOException {
        long end = Math.min(fileBytes, mapping.segment().byteSize());
        if (options.lockInMemory() && end > lockedBytes) {
            mapping.lockInMemory(lockedBytes, end - lockedBytes);
            lockedBytes = end;
        }
    }

    /**
     * Truncates the file after the last page that any of its states may use, if that frees enough
     * space. It frees one piece at a time, because the file system frees blocks at a limited rate
     * and commits have to wait meanwhile. The caller must sync afterwards.
     *
     * <p>Both meta pages stay valid, because a state never uses pages above its high water mark.
     * Readers are safe too, because the high water mark is never lowered past a page that a reader
     * uses.
     *
     * @param highWaterMark the largest high water mark among the current state and all states whose
     *     meta page may still be written
     * @param truncateBytesMax size of the largest piece to remove
     * @return whether the file was truncated
     */
    public boolean shrinkTo(long highWaterMark, long truncateBytesMax) throws IOException {
        long end = highWaterMark;
        MetaPages metas = readMetas();
        for (int i = 0; i < 2; i++) {
            if (metas.validity().get(i) == Meta.Validity.OK) {
                end = Math.max(end, metas.fields().get(i).highWaterMark());
            }
        }
        long wanted = (end + 1) * pageSize;
        if (fileBytes - wanted <= Math.min(options.allocationStepBytes(), fileBytes / 8)) {
            return false;
        }
        long size = Math.max(wanted, fileBytes - truncateBytesMax);
        file.ftruncate(size);
        space.onTruncated(size);
        fileBytes = size;
        writtenEnd = Math.min(writtenEnd, size);
        lockedBytes = Math.min(lockedBytes, size);
        bboltMapBytes = bboltMapSize(path, fileBytes);
        return true;
    }

    private static long bboltMapSize(Path path, long bytes) {
        for (long size = MAP_MIN; size <= MAP_STEP; size *= 2) {
            if (bytes <= size) {
                return size;
            }
        }
        if (bytes > MAP_MAX) {
            throw new DatabaseException.Invalid(path, "mmap too large");
        }
        return Math.min(MAP_MAX, (bytes + MAP_STEP - 1) / MAP_STEP * MAP_STEP);
    }

    // ---------------------------------------------------------------- writing

    /**
     * Writes the pages of a commit, without syncing. Those of the tree count as validated from now
     * on, because we created them. Returns the number of write calls.
     */
    public int write(CommitBuffer buffer) throws IOException {
        boolean syncFollows = options.durability() == Durability.EVERY_COMMIT;
        int calls;
        synchronized (writeLock) {
            if (!checksums.isEmpty()) {
                buffer.storeChecksums(checksums);
            }
            try {
                calls = buffer.writeTo(file, syncFollows);
            } catch (IOException e) {
                // The pages stay free, and nobody may take their unknown content for damage.
                if (!checksums.isEmpty()) {
                    buffer.forgetChecksums(checksums);
                }
                throw e;
            }
        }
        long end = 0;
        for (int run = 0; run < buffer.runCount(); run++) {
            long page = buffer.firstPageOf(run);
            int length = buffer.runLength(run);
            end = Math.max(end, page + length);
            if (run < buffer.treeRunCount()) {
                checkedPages.add(page);
            } else {
                checkedPages.remove(page);
            }
            for (int i = 1; i < length; i++) {
                checkedPages.remove(page + i);
            }
        }
        if (options.durability() == Durability.AT_CHECKPOINT) {
            unsynced.add(buffer);
        }
        // If growth does not resize the file, the writes themselves extend it.
        fileBytes = Math.max(fileBytes, end * pageSize);
        return calls;
    }

    /**
     * If a commit has added only a few pages to the file, writes zeros after them, so that the next
     * commits overwrite existing blocks. After the first write to a block, the sync must commit the
     * file system's journal, which is most of the cost of a small commit. This way, many commits
     * share that cost.
     */
    public void zeroFillAhead(long oldHighWaterMark, long highWaterMark) throws IOException {
        long end = highWaterMark * pageSize;
        if (options.durability() != Durability.EVERY_COMMIT
                || !options.syncGrowth()
                || end <= writtenEnd) {
            return;
        }
        long newlyWrittenBytes = end - Math.max(writtenEnd, oldHighWaterMark * pageSize);
        writtenEnd = end;
        if (newlyWrittenBytes <= zeroFillBytes / 4) {
            long length = Math.min(zeroFillBytes, fileBytes - end);
            List<MemorySegment> pieces = new ArrayList<>();
            for (long at = 0; at < length; at += ZEROS_BYTES) {
                pieces.add(ZEROS.asSlice(0, Math.min(ZEROS_BYTES, length - at)));
            }
            file.pwritev(pieces, end);
            writtenEnd = end + length;
            zeroFillBytes = Math.min(ZERO_FILL_BYTES_MAX, zeroFillBytes * 2);
        }
    }

    /**
     * Sends some of the pages that wait for a sync to the device. Returns false, and does nothing,
     * if only few are waiting.
     */
    public boolean writeBehind() throws IOException {
        return unsynced.writeBehind(file);
    }

    /**
     * Syncs the file, but first sends its pages to the device in small pieces, which leaves room in
     * the device's queue for other writes.
     */
    public void syncInPieces() throws IOException {
        unsynced.writeAll(file);
        file.fdatasync();
    }

    public void sync() throws IOException {
        file.fdatasync();
        syncCount.incrementAndGet();
    }

    /** A number that changes with each {@link #sync}. */
    int syncCount() {
        return syncCount.get();
    }

    /** Writes the meta page of a state and, if requested, waits until it is durable. */
    public void writeMeta(Meta meta, MetaMarks marks, MemorySegment zeroedPage, boolean durable)
            throws IOException {
        if (meta.highWaterMark() * pageSize > fileBytes) {
            throw new IllegalStateException(
                    String.format(
                            Locale.ROOT,
                            "%s: a meta page for %d pages in a file of %d bytes",
                            path,
                            meta.highWaterMark(),
                            fileBytes));
        }
        long id = meta.pageId();
        meta.write(zeroedPage, 0, id);
        marks.write(zeroedPage);
        if (durable) {
            DurableWrite.write(file, zeroedPage, id * pageSize);
        } else {
            file.pwrite(zeroedPage, id * pageSize);
        }
    }

    /** Unmaps, unlocks and closes the file. There must be no readers left. */
    @Override
    public void close() {
        try {
            for (Mapping each : mappings) {
                each.close();
            }
            mappings.clear();
            file.close();
            savedSums.close();
        } catch (IOException e) {
            throw new DatabaseException.Failed(path, "close", e);
        }
    }
}

package dev.plinth.pagestore;

import static java.util.Objects.requireNonNull;

import dev.plinth.pagestore.error.DamagedPage;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.WriterLock;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.TreeCounters;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An open database file in bbolt's format, on which callers begin read and write transactions. Each
 * commit creates a new version of it, called a <em>state</em>. Any thread may call this class.
 *
 * <h2>Reading and writing</h2>
 *
 * <p>Readers begin and end without a lock ({@link ReaderRegistry}) and read the mapped file. The
 * writer puts new pages where no visible state has any, then publishes the new state as one
 * immutable object. So readers and the writer never wait for each other, even while the file grows
 * ({@link PageFile}).
 *
 * <h2>Durability by checkpoints</h2>
 *
 * <p>With {@link Durability#AT_CHECKPOINT}, a commit is visible at once, and durable after the next
 * {@link #checkpoint}. After a crash at any moment, opening the file finds the state of the last
 * checkpoint, or of the one that was running.
 *
 * <h2>Failure</h2>
 *
 * <p>After a failed write or sync, we do not know what is on the disk, and a successful retry
 * proves nothing. The database then rejects all further writes with {@link
 * DatabaseException.Failed}. Reading continues to work. A commit that finds no room on the disk
 * throws the same exception, but is only rolled back; see {@link #acceptsWrites}.
 */
public final class Database implements AutoCloseable {
    private final Options options;
    private final PageFile pageFile;
    private final boolean savesChecksums;
    private final ReaderRegistry readers = new ReaderRegistry();
    private final WriterLock writerLock;
    private final Arena metaArena = Arena.ofShared();
    private final CommitWriter commitWriter;
    private final Checkpoints checkpoints;

    private volatile CommittedState state;
    private volatile boolean open = true;

    /**
     * Whether the file is closed. That happens after the field {@code open} has become false and
     * the last reader has ended.
     */
    private volatile boolean isClosed;

    private volatile boolean hasOldCaller;
    private volatile @Nullable Throwable failure;

    /** Whether a write or sync has failed, so that no later sync proves anything. */
    private volatile boolean hasDiskFailed;

    /**
     * The same as {@link #failure} if {@link #commitInSteps} has failed because of a damaged page;
     * otherwise null.
     */
    private volatile DatabaseException.@Nullable Corrupted damage;

    Database(PageFile pageFile, Meta meta, Options options, boolean savesChecksums) {
        this.savesChecksums = savesChecksums;
        this.options = options;
        this.pageFile = pageFile;
        this.writerLock = new WriterLock(pageFile.path(), options.lockWait().clock());
        this.commitWriter = new CommitWriter(pageFile, options, allocateMetaPage(), savesChecksums);
        this.checkpoints = new Checkpoints(this, readers, allocateMetaPage());
        if (!options.readOnly()) {
            pageFile.checkedPages().ensureCapacity(meta.highWaterMark());
        } else {
            // A read-only open accepts a damaged state that claims more pages than the file has.
            pageFile.checkedPages().ensureCapacity(pageFile.fileBytes() / pageFile.pageSize());
        }
        this.state = CommittedState.of(pageFile, meta, pageFile.savedSums().callerMark());
    }

    private MemorySegment allocateMetaPage() {
        return metaArena.allocate(pageFile.pageSize(), /* byteAlignment= */ 4096);
    }

    /**
     * Opens a database on the machine's disk with the default options; see {@link #open(Disk, Path,
     * Options)}.
     */
    public static Database open(Path path) {
        return open(path, options -> options);
    }

    /**
     * Opens a database on the machine's disk with changes to the default options, for example
     * {@code options -> options.withReadOnly(true)}.
     */
    public static Database open(Path path, UnaryOperator<Options> changes) {
        return open(new LinuxDisk(), path, changes.apply(Options.defaults()));
    }

    /**
     * Opens a database. If it does not exist and is opened for writing, creates it. Waits for the
     * file lock as the options say. If the file has checksums from {@link #openWithChecksums}, the
     * first commit makes them void. So before it allows writes to such a file, this method verifies
     * all pages against those checksums.
     *
     * @throws DatabaseException.Invalid if the file is not in bbolt's format. A wrong version or
     *     checksum in its meta pages causes {@code VersionMismatch} or {@code ChecksumMismatch}
     * @throws IllegalStateException if this process already has the file open, and does not close
     *     it in time; see {@link LockWait}
     */
    public static Database open(Disk disk, Path path, Options options) {
        return DatabaseOpening.open(disk, path, options, /* savesChecksums= */ false);
    }

    /**
     * Opens a database as {@link #open(Disk, Path, Options)} does, but keeps a checksum of every
     * page in files beside the database. If they are missing or belong to another state, this reads
     * all pages to compute them. Otherwise it reads none.
     *
     * <p>However a database is opened, a page that does not match its checksum causes a {@link
     * DatabaseException.Corrupted}.
     *
     * @param options for writing, with {@link Durability#AT_CHECKPOINT}
     */
    public static Database openWithChecksums(Disk disk, Path path, Options options) {
        if (options.readOnly() || options.durability() != Durability.AT_CHECKPOINT) {
            throw new IllegalArgumentException("checksums are only saved at checkpoints");
        }
        return DatabaseOpening.open(disk, path, options, /* savesChecksums= */ true);
    }

    /**
     * @deprecated use {@link #open(Disk, Path, Options)}
     */
    @Deprecated(since = "0.2.0")
    public static Database open(Disk disk, Path path, dev.plinth.pagestore.Options options) {
        Database database = open(disk, path, options.current());
        database.hasOldCaller = true;
        return database;
    }

    /**
     * Whether this was opened with the options of release 0.1.0.
     *
     * @deprecated exists only so that the module {@code mvcc} can behave as programs for that
     *     release expect
     */
    @Deprecated(since = "0.2.0")
    public boolean hasOldCaller() {
        return hasOldCaller;
    }

    /** Loads the free pages, and starts checkpoints if the options ask for them. */
    void finishOpening() {
        if (!options.readOnly() || options.preloadFreelist()) {
            commitWriter.loadFreelist(state);
        }
        if (options.readOnly()) {
            return;
        }
        if (options.durability() == Durability.AT_CHECKPOINT) {
            checkpoints.start(state);
        } else if (commitWriter.persistsFreelist() && !state.meta().isFreelistPersisted()) {
            storeFreelistIfItFits();
        }
    }

    /** Makes an empty commit, which stores the list that the scan has found. */
    private void storeFreelistIfItFits() {
        try (WriteTransaction transaction = beginWrite()) {
            transaction.commit();
        } catch (DatabaseException.Full | DatabaseException.Failed e) {
            // Lack of space must not keep the caller from opening the file and deleting data.
            if (failure != null) {
                throw e;
            }
        }
    }

    // ---------------------------------------------------------------- transactions

    /** Begins reading the current state. Never waits. */
    public ReadTransaction beginRead() {
        return beginRead(/* owner= */ null);
    }

    private ReadTransaction beginRead(@Nullable Thread owner) {
        CommittedState current = state;
        int slot = readers.claim(current.txid());
        // Start over if a commit came in between; ReaderRegistry explains why.
        while (current != state) {
            current = state;
            readers.setTxid(slot, current.txid());
        }
        return newReadTransaction(current, slot, owner);
    }

    /**
     * Creates the read transaction for a claimed reader slot. If the database is closed, this
     * releases the slot and throws.
     *
     * @param owner the thread that will end the transaction; null if that is not known
     */
    ReadTransaction newReadTransaction(CommittedState current, int slot, @Nullable Thread owner) {
        if (!open) {
            readers.release(slot);
            throw new DatabaseException.NotOpen();
        }
        readers.begin(slot);
        return new ReadTransaction(this, current, slot, owner);
    }

    /**
     * Begins reading the state that would survive a crash now. Without checkpoints, this is the
     * current state.
     */
    public ReadTransaction beginDurableRead() {
        return checkpoints.beginDurableRead();
    }

    void endRead(int slot) {
        readers.release(slot);
    }

    /**
     * Begins writing. Waits for the open write transaction, if there is one.
     *
     * @throws IllegalStateException inside {@link #update}, or if this thread has begun the open
     *     transaction and nobody commits or ends it within {@link LockWait#SELF_WAIT_NANOS}
     */
    public WriteTransaction beginWrite() {
        if (options.readOnly()) {
            throw new DatabaseException.ReadOnly();
        }
        writerLock.acquire();
        try {
            if (!open) {
                throw new DatabaseException.NotOpen();
            }
            requireNoFailure();
            commitWriter
                    .freelist()
                    .releasePending(readers.txidsInUse(checkpoints::durableStateToken));
            CommittedState base = state;
            // With checkpoints, every second id is left for their meta pages; see Checkpoints.
            int step = options.durability() == Durability.AT_CHECKPOINT ? 2 : 1;
            return new WriteTransaction(this, base, base.txid() + step);
        } catch (RuntimeException | Error e) {
            writerLock.release();
            throw e;
        }
    }

    /** Runs a function in a read transaction, on the calling thread. */
    public <T extends @Nullable Object> T view(Function<ReadTransaction, T> reading) {
        try (ReadTransaction transaction = beginRead(Thread.currentThread())) {
            return reading.apply(transaction);
        }
    }

    /**
     * Runs a function in a write transaction. Commits when it returns, rolls back if it throws.
     *
     * @throws IllegalStateException inside another update of this database
     */
    public void update(Consumer<WriteTransaction> change) {
        updateAndGet(transaction -> {
            change.accept(transaction);
            return transaction;
        });
    }

    /**
     * Runs a function as {@link #update} does, and returns its result once the commit has
     * succeeded.
     */
    public <T extends @Nullable Object> T updateAndGet(Function<WriteTransaction, T> change) {
        try (WriteTransaction transaction = beginWrite()) {
            writerLock
                    .confineToThisThread(); // a nested write on this thread now throws, instead of
            // waiting for ever
            transaction.enterUpdate(); // the function must not commit or roll back
            T result;
            try {
                result = change.apply(transaction);
            } finally {
                transaction.leaveUpdate();
            }
            transaction.commit();
            return result;
        }
    }

    /** Whether this thread has begun the open write transaction. */
    boolean isWritingOnThisThread() {
        return writerLock.isAcquiredByThisThread();
    }

    /**
     * Runs several write transactions that become durable together or not at all, for a change that
     * is too large for the memory. Checkpoints wait meanwhile, but new readers see each commit. If
     * the steps throw, their commits are undone, and the database remains usable.
     *
     * <p>That is impossible if another thread has written meanwhile, because it would lose its
     * commit unawares, or if a write transaction is still open. The database then accepts no more
     * writes until it is opened again. {@link #close} makes the state from before the steps
     * durable, unless the disk has failed or a page is damaged, and throws because later commits
     * are lost.
     *
     * @param steps must not make a checkpoint, and no thread may close the database while they run
     * @throws IllegalStateException unless durability is {@link Durability#AT_CHECKPOINT}
     */
    public void commitInSteps(Runnable steps) {
        if (options.durability() != Durability.AT_CHECKPOINT) {
            throw new IllegalStateException("only checkpoints make several commits atomic");
        }
        checkpoints.runWithoutCheckpoints(steps);
    }

    // ---------------------------------------------------------------- commit

    /**
     * Makes the committing thread the owner of the writer lock. This matters if thread A has begun
     * the transaction and thread B commits it. If A now waits for the lock, that no longer looks
     * like a deadlock with itself, so A waits without a time limit, however slow the commit is.
     */
    void beginCommit() {
        writerLock.takeOver();
    }

    /** Syncs a transaction's pages as the options say, and publishes the new state. */
    void completeCommit(WriteTransaction transaction, Meta meta) {
        try {
            CommittedState next =
                    commitWriter.complete(meta, transaction.mark(), transaction.counters());
            Steps steps = checkpoints.runningSteps();
            if (steps != null) {
                steps.onCommit(state.txid(), next.txid(), commitWriter.commitBuffer());
            }
            state = next;
        } catch (IOException e) {
            throw fail("commit", e);
        } catch (RuntimeException | Error e) {
            fail(e);
            throw e;
        }
    }

    void endWrite(TreeCounters counters) {
        commitWriter.endTransaction(counters);
        writerLock.release();
    }

    /**
     * Makes the current state durable while reading and writing continue. Has no effect unless
     * durability is {@link Durability#AT_CHECKPOINT}.
     *
     * @return the state that is now durable; with {@link Durability#NEVER}, just the current one
     */
    public Checkpoint checkpoint() {
        return checkpoints.checkpoint();
    }

    /**
     * Does a small part of the next checkpoint's writing, and makes nothing durable. A checkpoint
     * that has to write many megabytes at once delays everybody else who uses the device.
     *
     * @return false if too little is waiting, or a checkpoint is running
     */
    public boolean writeBehind() {
        return checkpoints.writeBehind();
    }

    /**
     * Truncates at most {@code truncateBytesMax} of the free space at the end of the file. Returns
     * false if there is none.
     */
    boolean truncate(long truncateBytesMax) {
        boolean hasTruncated;
        writerLock.acquire();
        try {
            if (!open) {
                throw new DatabaseException.NotOpen();
            }
            requireNoFailure();
            hasTruncated = checkpoints.truncate(truncateBytesMax);
        } catch (IOException e) {
            throw fail("truncate", e);
        } finally {
            writerLock.release();
        }
        if (hasTruncated) {
            syncFile();
        }
        return hasTruncated;
    }

    /**
     * Waits until all commits are on stable storage. It is meant for {@link Durability#NEVER},
     * where commits do not sync. With {@link Durability#AT_CHECKPOINT}, it makes a checkpoint,
     * except inside {@link #commitInSteps}.
     */
    public void sync() {
        if (!open) {
            throw new DatabaseException.NotOpen();
        }
        if (options.durability() == Durability.AT_CHECKPOINT && !checkpoints.isInSteps()) {
            checkpoint();
        } else {
            syncFile();
        }
    }

    private void syncFile() {
        requireNoFailure();
        try {
            pageFile.sync();
        } catch (IOException e) {
            throw fail("sync", e);
        }
    }

    /** Blocks further writes, and returns the exception for the caller to throw. */
    DatabaseException fail(String action, IOException cause) {
        hasDiskFailed = true;
        fail(cause);
        return new DatabaseException.Failed(pageFile.path(), action, cause);
    }

    /**
     * Blocks further writes, because we no longer know what is on the disk. Later failures are only
     * consequences, so the first one remains the reason that callers get.
     */
    void fail(Throwable cause) {
        if (failure == null) {
            failure = cause;
        }
    }

    /** Goes back to the content from before steps that have thrown, or else blocks all writes. */
    void undoOrFail(Steps steps, Throwable cause) {
        boolean isUndone = false;
        // Do not wait for a write transaction, whose thread may be waiting for the steps to end.
        boolean isLocked = writerLock.tryAcquire();
        try {
            CommittedState current = state;
            if (isLocked && acceptsWrites() && steps.canUndo(current)) {
                state = commitWriter.undo(steps, current);
                if (steps.outer != null) {
                    steps.outer.onChange(current.txid(), state.txid(), steps.removed, steps.added);
                }
                isUndone = true;
            }
        } finally {
            if (!isUndone) {
                failCommitInSteps(cause);
            }
            if (isLocked) {
                writerLock.release();
            }
        }
    }

    /** Whether this thread is inside {@link #commitInSteps}. */
    boolean isInSteps() {
        return checkpoints.isInSteps();
    }

    /**
     * Blocks further writes. A damaged page is remembered as such, so that later writes report the
     * damage and not a failed write: the caller may then go on reading, and get a repair meanwhile.
     */
    private void failCommitInSteps(Throwable cause) {
        if (failure == null && cause instanceof DatabaseException.Corrupted corrupted) {
            damage = corrupted;
        }
        fail(cause);
    }

    /**
     * Whether the database is open for writing, and no failure has blocked its writes. After {@link
     * DatabaseException.Failed}, true means that the disk was full and that nothing has changed.
     */
    public boolean acceptsWrites() {
        return open && !options.readOnly() && failure == null;
    }

    boolean isStoppedByDamage() {
        return damage != null;
    }

    /** Throws if an earlier failure has blocked all writes. */
    void requireNoFailure() {
        Throwable cause = failure;
        if (cause != null) {
            DatabaseException.Corrupted found = damage;
            if (found != null) {
                throw found;
            }
            throw new DatabaseException.Failed(
                    pageFile.path(), "no writes after an earlier failure", cause);
        }
    }

    /**
     * Sets the size up to which the file can stay in the page cache. If the file is larger, the
     * kernel's read-ahead is soon switched off, so that readers load only the pages that they need.
     * A {@link Scan} or a copy then also evicts the pages that it has loaded.
     *
     * @param bytes gives that size. It is called once, when the file is larger than 64 MiB
     */
    public void limitCache(LongSupplier bytes) {
        if (!options.lockInMemory()) {
            pageFile.cache().setLimit(bytes);
        }
    }

    /**
     * Makes readers and writers load a page that is not cached with a system call, instead of a
     * page fault. A device that does not answer then stops only the threads that need it, and not
     * the garbage collector with all others. This needs Linux 5.14, and regular calls of {@link
     * #expireChecks}: a page that was cached counts as cached until then.
     */
    public void loadPagesOutsideJava() {
        pageFile.loader().enable();
    }

    /**
     * A number for the page load that has been waiting for the device for longest; 0 if none is. As
     * long as it stays the same, that load has not ended. See {@link #loadPagesOutsideJava}. Any
     * thread may call this, and never waits.
     */
    public long oldestPageLoad() {
        return pageFile.loader().oldestLoad();
    }

    /**
     * Frees the buffers that large transactions have allocated and kept for reuse. Does nothing
     * while a write transaction is open.
     */
    public void shrinkBuffers() {
        if (writerLock.tryAcquire()) {
            try {
                commitWriter.arena().shrink();
                commitWriter.commitBuffer().shrink();
            } finally {
                writerLock.release();
            }
        }
    }

    // ---------------------------------------------------------------- checksums

    /** Whether this was opened by {@link #openWithChecksums}. */
    public boolean savesChecksums() {
        return savesChecksums;
    }

    /** Whether this file's checksums were found beside it when it was opened. */
    public boolean hasFoundChecksums() {
        return pageFile.savedSums().isLoaded();
    }

    /**
     * Compares all pages with their checksums, if they have any. No write transaction may run
     * meanwhile.
     *
     * @throws DatabaseException.Corrupted for the first damaged page
     */
    public void requireChecksums() {
        state.pages()
                .findDamage(
                        _ -> true,
                        damage -> {
                            throw damage;
                        });
    }

    /** Sets who is told, on the reader's thread, whenever a page does not match its checksum. */
    public void onDamage(Consumer<DamagedPage> listener) {
        pageFile.checksums().onDamage(listener);
    }

    /**
     * Forgets which pages have been checked, so that each is checked again at its next use.
     * Otherwise, a page is only checked at its first use. Call this regularly, because the kernel
     * may silently evict a page and read it from the device again. {@link UsedPages} covers the
     * time between two calls.
     */
    public void expireChecks() {
        pageFile.expireChecks();
    }

    /** Whether any page counts as checked, so that {@link #expireChecks} has something to do. */
    public boolean hasChecks() {
        return pageFile.checkedPages().hasPages() || pageFile.loader().cachedPages().hasPages();
    }

    /** Sets a callback that runs, on any thread, when {@link #hasChecks} becomes true. */
    public void onFirstCheck(Runnable callback) {
        pageFile.checkedPages().onFirstAdd(callback);
        pageFile.loader().cachedPages().onFirstAdd(callback);
    }

    /**
     * The files {@code NAME.KIND.N} beside the database, in which the caller can save data that it
     * derives from the database, such as an index.
     */
    public SideFile sideFile(String kind, int format) {
        return pageFile.sideFile(kind, format);
    }

    /**
     * Begins a copy of the durable state, together with its checksums and the caller's side file.
     *
     * @param kind the {@code KIND} in the name of that {@linkplain #sideFile side file}
     */
    public TransferCopy beginTransfer(String kind) {
        return checkpoints.beginTransfer(kind);
    }

    /**
     * The current state's {@linkplain WriteTransaction#setMark mark}: a hash that identifies the
     * records of the caller's side file.
     */
    public long mark() {
        return state.mark();
    }

    // ---------------------------------------------------------------- facts

    public Options options() {
        return options;
    }

    /**
     * The method {@code options()} of release 0.1.0. Java cannot overload by return type, so the
     * build renames this method to {@code options}; see {@code OldMethods}.
     */
    @SuppressWarnings("deprecation")
    dev.plinth.pagestore.Options old$options() {
        return dev.plinth.pagestore.Options.of(options);
    }

    public Path path() {
        return pageFile.path();
    }

    public int pageSize() {
        return pageFile.pageSize();
    }

    /** Sizes, free pages, readers and total work so far. */
    public Stats stats() {
        CommittedState current = state;
        CommitWriter.FreeCounts counts = commitWriter.freeCounts();
        long[] readerTxids = readers.txidsInUse();
        return new Stats(
                pageSize(),
                current.meta().highWaterMark() * pageSize(),
                counts.free(),
                counts.pending(),
                FreelistPage.sizeOf(counts.free() + counts.pending()),
                // The durable state has a reader slot too, but is no transaction.
                readerTxids.length - (checkpoints.durableStateToken() == null ? 0 : 1),
                readerTxids.length == 0 ? current.txid() : readerTxids[0],
                readers.startedTransactions(),
                commitWriter.totals());
    }

    CommittedState state() {
        return state;
    }

    CommitWriter commitWriter() {
        return commitWriter;
    }

    PageFile pageFile() {
        return pageFile;
    }

    /**
     * Frees memory and descriptors without writing, so that tests can inspect what a crash would
     * leave.
     */
    void abandon() {
        open = false;
        closeFile();
    }

    private void closeFile() {
        if (isClosed) {
            return;
        }
        try {
            commitWriter.close();
            metaArena.close();
            pageFile.close();
        } finally {
            isClosed = true;
        }
    }

    /**
     * Waits for the write transaction and all read transactions, makes a last {@link #checkpoint},
     * and closes the file. Closing twice does nothing.
     *
     * @throws DatabaseException if commits that waited for a checkpoint are lost, because this one
     *     or an earlier write has failed. The file is closed nevertheless
     * @throws IllegalStateException inside {@link #update}, or if a transaction that this thread
     *     has begun does not end within {@link LockWait#SELF_WAIT_NANOS}. The database stays open
     */
    @Override
    public void close() {
        writerLock.requireNotConfinedToThisThread();
        if (!isClosed && !readers.awaitThisThreadsReaders(options.lockWait().clock())) {
            throw new IllegalStateException(
                    path()
                            + ": this thread has begun a read transaction that is still open;"
                            + " close it before the database, or call closeAfterReaders if"
                            + " another thread will close it");
        }
        closeAfterReaders();
    }

    /**
     * Closes the database as {@link #close} does, but waits without a time limit for the read
     * transactions that this thread has begun. Use it in a program that passes them to other
     * threads.
     */
    public void closeAfterReaders() {
        if (isClosed) {
            return;
        }
        writerLock.acquire();
        try {
            if (open && failure == null) {
                checkpoint();
            } else if (open && !checkpoints.isDurable(state)) {
                DatabaseException.Corrupted found = damage;
                if (found == null && !hasDiskFailed) {
                    checkpoints.saveStateBeforeSteps();
                }
                throw found != null
                        ? new DatabaseException.Corrupted(path(), found.page(), found.reason())
                        : new DatabaseException.Failed(
                                path(),
                                "closed, but an earlier failure has lost the commits since the"
                                        + " last checkpoint",
                                requireNonNull(failure));
            }
        } finally {
            open = false;
            checkpoints.close();
            // Release the lock before waiting for the readers. A thread with an open read
            // transaction may be waiting to write: it must get the lock and fail, or it never ends
            // that transaction.
            writerLock.release();
            closeFileAfterReaders();
        }
    }

    private void closeFileAfterReaders() {
        readers.awaitNoReaders();
        writerLock.acquire();
        try {
            closeFile();
        } finally {
            writerLock.release();
        }
    }
}

package dev.plinth.pagestore;

import static java.util.stream.Collectors.joining;

import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.ConsistencyChecker;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.CommitBuffer;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.freelist.ArrayFreelist;
import dev.plinth.pagestore.freelist.BitmapFreelist;
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.pagestore.freelist.Freelist;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.ByteArena;
import dev.plinth.pagestore.tree.TreeCounters;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * An open database. Any thread.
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
 * <p>With {@link Durability#AT_CHECKPOINT}, a commit writes its pages to the file without a sync
 * and publishes them. A reader of the new state sees these pages through the mapping: on Linux, a
 * positioned write and a shared mapping of the same file use the same memory pages, and the write
 * returned before the volatile write that published the state. The kernel may write the pages to
 * the disk at any time. That is harmless, because nothing on the disk points to them yet.
 *
 * <p>{@link #checkpoint} makes the newest published state durable. The first sync covers all pages
 * of this state, since they were written before it was published. Then the checkpoint writes the
 * state's meta page and syncs again. Meanwhile the writer continues. Two rules make this safe:
 *
 * <ul>
 *   <li><b>No one overwrites a page of the last durable state, or of the new one while its
 *       checkpoint runs.</b> Both are protected like open read transactions: the writer does not
 *       reuse pages that they can see. Pages that were allocated and freed since the last
 *       checkpoint are reusable immediately. So between checkpoints, the file grows at most by the
 *       size of the changes.
 *   <li><b>The new meta page must not overwrite the last one,</b> or a torn write would leave no
 *       valid one. The file has room for two. A meta page goes to the first place if its
 *       transaction id is even, and to the second if it is odd. In this mode, write transactions
 *       use every second id, so a checkpoint can add 1 to its state's id where it needs the other
 *       place. Other programs that open the file notice nothing unusual.
 * </ul>
 *
 * <p>After a crash at any moment, opening the file finds the last durable state or the new one by
 * the normal rule: the valid meta page with the larger id wins. This mode does not store the list
 * of free pages, because it would be outdated immediately.
 *
 * <h2>Failure</h2>
 *
 * <p>After a failed write or sync, we do not know what is on the disk, and a successful retry
 * proves nothing. The database then rejects all further writes with {@link
 * DatabaseException.Failed}. Reading continues to work.
 */
public final class Database implements AutoCloseable {
    /** No real file reaches this many transactions. Larger ids could overflow. */
    private static final long TXID_MAX = Long.MAX_VALUE / 2;

    private final Options options;
    private final PageFile pageFile;
    private final ReaderRegistry readers = new ReaderRegistry();

    /** Fair, so that a loop that shrinks the file cannot lock out other writers. */
    private final Semaphore writer = new Semaphore(1, true);

    private final ReentrantLock checkpointing = new ReentrantLock();

    /**
     * Held while a checkpoint selects its state, and while the file is truncated. Truncation must
     * know every state whose meta page is on the disk or about to be written. Always the last lock
     * to be taken.
     */
    private final Object fileEnd = new Object();

    /**
     * Size in pages of the state being checkpointed, or 0. The file must not become shorter. After
     * a failed checkpoint this remains, since its meta page may be on the disk. Guarded by {@link
     * #fileEnd}.
     */
    private long checkpointedPages;

    private final LongAdder startedReads = new LongAdder();
    private final ByteArena arena = new ByteArena();
    private final CommitBuffer commitBuffer;
    private final Arena metaArena = Arena.ofShared();
    private final MemorySegment metaPage;
    private final MemorySegment checkpointMetaPage;
    private final TreeCounters totals = new TreeCounters();

    private volatile CommittedState state;
    private volatile boolean open = true;
    private volatile boolean shrinking;
    private volatile @Nullable Throwable failure;
    private volatile @Nullable Freelist freelist;
    private volatile FreeCounts freeCounts = new FreeCounts(0, 0);

    /** The durable state and the reader slot that protects it. Only used with checkpoints. */
    private volatile @Nullable DurableState durable;

    private record FreeCounts(long free, long pending) {}

    private static final class DurableState {
        final CommittedState state;
        final long metaTxid;
        final int slot;

        DurableState(CommittedState state, long metaTxid, int slot) {
            this.state = state;
            this.metaTxid = metaTxid;
            this.slot = slot;
        }
    }

    private Database(PageFile pageFile, Meta meta, Options options) {
        this.options = options;
        this.pageFile = pageFile;
        this.commitBuffer = new CommitBuffer(pageFile.pageSize());
        this.metaPage = metaArena.allocate(pageFile.pageSize(), 4096);
        this.checkpointMetaPage = metaArena.allocate(pageFile.pageSize(), 4096);
        if (!options.readOnly()) {
            pageFile.checked().ensureCapacity(meta.highWaterMark());
        } else {
            // Here, a damaged state may still claim more pages than the file has.
            pageFile.checked().ensureCapacity(pageFile.fileBytes() / pageFile.pageSize());
        }
        this.state = committed(meta);
    }

    /**
     * Checks what the checksum does not cover, because another program may have written the page.
     *
     * @return what is wrong, or null
     */
    private static @Nullable String findingOf(PageFile pageFile, Meta meta) {
        if (meta.pageSize() != pageFile.pageSize()) {
            return "page size "
                    + Integer.toUnsignedString(meta.pageSize())
                    + " in a file of pages of "
                    + pageFile.pageSize();
        }
        return meta.txid() < 0 || meta.txid() > TXID_MAX
                ? "transaction id " + Long.toUnsignedString(meta.txid())
                : null;
    }

    /**
     * Opens a database. If it does not exist and is opened for writing, creates it. Waits for the
     * file lock as the options say.
     *
     * @throws DatabaseException.Invalid and its siblings if the file is not a page file
     */
    public static Database open(Disk disk, Path path, Options options) {
        PageFile pageFile = PageFile.open(disk, path, options);
        Meta meta;
        try {
            meta = pageFile.readMetas().active(path);
            String finding = findingOf(pageFile, meta);
            if (finding != null) {
                throw new DatabaseException.Corrupted(path, meta.pageId(), finding);
            }
            if (!options.readOnly()) {
                pageFile.makeFoundStateDurable();
            }
        } catch (IOException e) {
            pageFile.close();
            throw new DatabaseException.Failed(path, "open", e);
        } catch (RuntimeException | Error e) {
            pageFile.close();
            throw e;
        }
        long pages = pageFile.fileBytes() / pageFile.pageSize();
        boolean isCut =
                !options.readOnly() && Long.compareUnsigned(meta.highWaterMark(), pages) > 0;
        Meta start = isCut ? meta.withHighWaterMark(pages) : meta;
        Database database = new Database(pageFile, start, options);
        try {
            if (isCut) {
                database.recoverCut(meta);
            } else {
                database.prepare();
            }
            return database;
        } catch (RuntimeException | Error e) {
            database.abandon();
            throw e;
        }
    }

    /**
     * @deprecated use {@link #open(Disk, Path, Options)}
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public static Database open(Disk disk, Path path, dev.plinth.pagestore.Options options) {
        return open(disk, path, options.current());
    }

    /**
     * Repairs a file that is shorter than its state. Earlier versions could truncate the file while
     * a checkpoint was writing the meta page of a state with a longer file. Only free pages were
     * cut off, so the state is intact if all pages of its trees exist. The search for free pages
     * verifies that. A file with a stored free list skips this search, so we reject it.
     */
    private void recoverCut(Meta meta) {
        DatabaseException.Corrupted refusal =
                new DatabaseException.Corrupted(
                        path(), meta.pageId(), "page beyond the end of the file");
        if (meta.isFreelistPersisted()) {
            throw refusal;
        }
        try {
            prepare();
        } catch (DatabaseException.Corrupted e) {
            refusal.addSuppressed(e);
            throw refusal;
        }
        // Write a meta page that matches the file, for the next program that opens it.
        try (WriteTransaction transaction = beginWrite()) {
            transaction.commit();
        }
        checkpoint();
    }

    private void prepare() {
        if (!options.readOnly() || options.preloadFreelist()) {
            loadFreelist();
        }
        if (options.readOnly()) {
            return;
        }
        if (options.durability() == Durability.AT_CHECKPOINT) {
            int slot = readers.claim(state.txid());
            durable = new DurableState(state, state.txid(), slot);
        } else if (persistsFreelist() && !state.meta().isFreelistPersisted()) {
            // An empty commit stores the list that the scan has found.
            try (WriteTransaction transaction = beginWrite()) {
                transaction.commit();
            }
        }
    }

    private void loadFreelist() {
        Freelist loaded =
                options.freelist() == FreelistKind.ARRAY
                        ? new ArrayFreelist()
                        : new BitmapFreelist();
        loaded.load(
                options.readOnly()
                        ? FreePages.plausible(state.meta(), state.pages())
                        : FreePages.of(state.meta(), state.pages()));
        freelist = loaded;
        freeCounts = new FreeCounts(loaded.freeCount(), 0);
    }

    private CommittedState committed(Meta meta) {
        return new CommittedState(meta, pageFile.pages(meta.highWaterMark()), pageFile.mapping());
    }

    // ---------------------------------------------------------------- transactions

    /** Begins reading the current state. Never waits. */
    public ReadTransaction beginRead() {
        return beginRead(false);
    }

    private ReadTransaction beginRead(boolean confined) {
        CommittedState current = state;
        int slot = readers.claim(current.txid());
        // Start over if a commit came in between; ReaderRegistry explains why.
        while (current != state) {
            current = state;
            readers.set(slot, current.txid());
        }
        return started(current, slot, confined);
    }

    private ReadTransaction started(CommittedState current, int slot, boolean confined) {
        if (!open) {
            readers.release(slot);
            throw new DatabaseException.NotOpen();
        }
        startedReads.increment();
        return new ReadTransaction(this, current, slot, confined);
    }

    /**
     * Begins reading the state that would survive a crash now. Without checkpoints, this is the
     * current state.
     */
    public ReadTransaction beginDurableRead() {
        DurableState current = durable;
        if (current == null) {
            return beginRead();
        }
        int slot = readers.claim(current.state.txid());
        while (current != durable) {
            current = durable;
            if (current == null) { // the database is being closed, which waits for this slot
                readers.release(slot);
                throw new DatabaseException.NotOpen();
            }
            readers.set(slot, current.state.txid());
        }
        return started(current.state, slot, false);
    }

    void endRead(int slot) {
        readers.release(slot);
    }

    /** Begins writing. Waits for the open write transaction, if there is one. */
    public WriteTransaction beginWrite() {
        if (options.readOnly()) {
            throw new DatabaseException.ReadOnly();
        }
        writer.acquireUninterruptibly();
        try {
            if (!open) {
                throw new DatabaseException.NotOpen();
            }
            requireSound();
            freelist().releasePending(readers.snapshots(() -> durable));
            CommittedState base = state;
            int step = options.durability() == Durability.AT_CHECKPOINT ? 2 : 1;
            return new WriteTransaction(this, base, base.txid() + step);
        } catch (RuntimeException | Error e) {
            writer.release();
            throw e;
        }
    }

    /** Runs a function in a read transaction, on the calling thread. */
    public <T extends @Nullable Object> T view(Function<ReadTransaction, T> reading) {
        try (ReadTransaction transaction = beginRead(true)) {
            return reading.apply(transaction);
        }
    }

    /** Runs a function in a write transaction. Commits when it returns, rolls back if it throws. */
    public void update(Consumer<WriteTransaction> change) {
        try (WriteTransaction transaction = beginWrite()) {
            transaction.manage();
            try {
                change.accept(transaction);
            } finally {
                transaction.unmanage();
            }
            transaction.commit();
        }
    }

    // ---------------------------------------------------------------- commit

    /** Steps 3 to 6 of {@link WriteTransaction#commit}. */
    void persist(WriteTransaction transaction, Meta meta) throws IOException {
        TreeCounters counters = transaction.counters();
        if (meta.highWaterMark() > state.meta().highWaterMark()) {
            pageFile.growTo(meta.highWaterMark());
        }
        counters.writes += pageFile.write(commitBuffer);
        pageFile.writeAhead(state.meta().highWaterMark(), meta.highWaterMark());
        boolean durableNow = options.durability() == Durability.EVERY_COMMIT;
        if (durableNow) {
            long start = nanos();
            pageFile.sync();
            counters.syncNanos += nanos() - start;
        }
        CommittedState next = committed(meta);
        if (options.strict()) {
            requireConsistent(next);
        }
        if (options.durability() != Durability.AT_CHECKPOINT) {
            metaPage.fill((byte) 0);
            long start = nanos();
            pageFile.writeMeta(meta, metaPage, durableNow);
            counters.syncNanos += durableNow ? nanos() - start : 0;
            counters.writes++;
        }
        state = next;
    }

    private void requireConsistent(CommittedState next) {
        List<Finding> findings = new ArrayList<>();
        check(next, freelist().freeAndPendingPages(), CheckOptions.wholeFile(), findings::add);
        if (!findings.isEmpty()) {
            throw new DatabaseException.Inconsistent(
                    path(), findings.stream().map(Finding::text).collect(joining("\n")));
        }
    }

    private static void check(
            CommittedState checked,
            long[] freePages,
            CheckOptions checkOptions,
            Consumer<Finding> findings) {
        new ConsistencyChecker(checked.pages(), checked.meta(), freePages, checkOptions, findings)
                .run();
    }

    /** Checks the consistency of a read transaction's state. */
    static void check(
            CommittedState checked, CheckOptions checkOptions, Consumer<Finding> findings) {
        long[] freePages;
        try {
            freePages = FreePages.forCheck(checked.meta(), checked.pages());
        } catch (DatabaseException.Corrupted e) {
            findings.accept(new Finding(Finding.Kind.UNREADABLE, e.page(), "panic: " + e.reason()));
            freePages = new long[0];
        }
        check(checked, freePages, checkOptions, findings);
    }

    void endWrite(TreeCounters counters) {
        Freelist list = freelist();
        freeCounts = new FreeCounts(list.freeCount(), list.pendingCount());
        arena.reset();
        commitBuffer.reset();
        synchronized (totals) {
            totals.add(counters);
        }
        writer.release();
    }

    /**
     * Makes the current state durable while reading and writing continue. Has no effect unless
     * durability is {@link Durability#AT_CHECKPOINT}.
     *
     * @return the state that is now durable; with {@link Durability#NEVER}, just the current one
     */
    public Checkpoint checkpoint() {
        checkpointing.lock();
        try {
            DurableState last = durable;
            if (last == null) {
                CommittedState current = state;
                return new Checkpoint(current.txid(), current.txid(), false, 0);
            }
            requireSound();
            return checkpointAfter(last);
        } catch (IOException e) {
            throw fail("checkpoint", e);
        } catch (RuntimeException | Error e) {
            fail(e);
            throw e;
        } finally {
            checkpointing.unlock();
        }
    }

    /**
     * Does a small part of the next checkpoint's writing, and makes nothing durable. A checkpoint
     * that has to write many megabytes at once delays everybody else who uses the device.
     *
     * @return false if too little is waiting, or a checkpoint is running
     */
    public boolean writeBehind() {
        // The kernel reports a failed write only once, so a checkpoint must not overtake this.
        if (!checkpointing.tryLock()) {
            return false;
        }
        try {
            requireSound();
            return pageFile.writeBehind();
        } catch (IOException e) {
            throw fail("write", e);
        } finally {
            checkpointing.unlock();
        }
    }

    private Checkpoint checkpointAfter(DurableState last) throws IOException {
        ReadTransaction captured;
        synchronized (fileEnd) {
            captured = beginRead();
            checkpointedPages = captured.state().meta().highWaterMark();
        }
        CommittedState target = captured.state();
        if (target.txid() == last.state.txid()) {
            captured.close();
            forgetCheckpointedPages();
            return new Checkpoint(target.txid(), last.metaTxid, false, 0);
        }
        boolean done = false;
        try {
            long start = nanos();
            pageFile.syncGently();
            long metaTxid =
                    (target.txid() & 1) == (last.metaTxid & 1) ? target.txid() + 1 : target.txid();
            checkpointMetaPage.fill((byte) 0);
            pageFile.writeMeta(target.meta().withTxid(metaTxid), checkpointMetaPage, true);
            long syncNanos = nanos() - start;
            // The reader slot that protected this state during the checkpoint now protects it as
            // the durable one.
            durable = new DurableState(target, metaTxid, captured.slot());
            readers.release(last.slot);
            done = true;
            forgetCheckpointedPages();
            return new Checkpoint(target.txid(), metaTxid, true, syncNanos);
        } finally {
            if (!done) {
                captured.close();
            }
        }
    }

    /**
     * Call this once the checkpoint's meta page is in the file, where {@link PageFile#shrinkTo} can
     * see it.
     */
    private void forgetCheckpointedPages() {
        synchronized (fileEnd) {
            checkpointedPages = 0;
        }
    }

    /**
     * Truncates at most {@code cutBytesMax} of the free space at the end of the file. Returns false
     * if there is none.
     */
    boolean truncate(long cutBytesMax) {
        boolean cut;
        writer.acquireUninterruptibly();
        try {
            requireSound();
            synchronized (fileEnd) {
                long end = Math.max(state.meta().highWaterMark(), checkpointedPages);
                cut = pageFile.shrinkTo(end, cutBytesMax);
            }
        } catch (IOException e) {
            throw fail("truncate", e);
        } finally {
            writer.release();
        }
        if (cut) {
            sync();
        }
        return cut;
    }

    /** Waits until everything written is on stable storage. For {@link Durability#NEVER}. */
    public void sync() {
        requireSound();
        try {
            pageFile.sync();
        } catch (IOException e) {
            throw fail("sync", e);
        }
    }

    DatabaseException fail(String action, IOException cause) {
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

    private void requireSound() {
        Throwable cause = failure;
        if (cause != null) {
            throw new DatabaseException.Failed(
                    pageFile.path(), "no writes after an earlier failure", cause);
        }
    }

    // ---------------------------------------------------------------- facts

    public Options options() {
        return options;
    }

    /** The build renames this to {@code options}; see {@code OldMethods}. */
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
        FreeCounts counts = freeCounts;
        long[] snapshots = readers.snapshots();
        TransactionStats writes;
        synchronized (totals) {
            writes = TransactionStats.of(totals);
        }
        return new Stats(
                pageSize(),
                current.meta().highWaterMark() * pageSize(),
                counts.free,
                counts.pending,
                FreelistPage.sizeOf(counts.free + counts.pending),
                snapshots.length - (durable == null ? 0 : 1),
                snapshots.length == 0 ? current.txid() : snapshots[0],
                startedReads.sum(),
                writes);
    }

    boolean persistsFreelist() {
        return options.persistFreelist() && options.durability() != Durability.AT_CHECKPOINT;
    }

    Freelist freelist() {
        Freelist list = freelist;
        if (list == null) {
            throw new DatabaseException.FreePagesNotLoaded();
        }
        return list;
    }

    /**
     * If a commit finds no contiguous free space, it extends the file as long as at most this many
     * pages are free; -1 means never. The extra space is only worth it if commits wait for the
     * device.
     */
    long sparePagesMax(long highWaterMark) {
        if (options.durability() != Durability.EVERY_COMMIT || shrinking) {
            return -1;
        }
        long used = highWaterMark - freelist().freeCount() - freelist().pendingCount();
        return used * options.sparePercent() / 100;
    }

    /** While the file is being shrunk, avoid everything that makes it longer unnecessarily. */
    void shrinking(boolean value) {
        shrinking = value;
    }

    ByteArena arena() {
        return arena;
    }

    CommitBuffer commitBuffer() {
        return commitBuffer;
    }

    PageFile pageFile() {
        return pageFile;
    }

    long nanos() {
        return options.lockWait().clock().monotonicNanos();
    }

    /**
     * Frees memory and descriptors without writing, so that tests can inspect what a crash would
     * leave.
     */
    void abandon() {
        if (!open) {
            return;
        }
        open = false;
        arena.close();
        commitBuffer.close();
        metaArena.close();
        pageFile.close();
    }

    /**
     * Waits for the write transaction and all read transactions, makes the last state durable
     * unless an earlier write failed, and closes the file. If that last checkpoint fails, the file
     * is closed nevertheless. Closing twice does nothing.
     */
    @Override
    public void close() {
        writer.acquireUninterruptibly();
        try {
            if (!open) {
                return;
            }
            try {
                if (failure == null) {
                    checkpoint();
                }
            } finally {
                open = false;
                endCheckpoints();
                readers.awaitNone();
                arena.close();
                commitBuffer.close();
                metaArena.close();
                pageFile.close();
            }
        } finally {
            writer.release();
        }
    }

    /** Waits for a running checkpoint. Later ones find nothing to do. */
    private void endCheckpoints() {
        checkpointing.lock();
        try {
            DurableState last = durable;
            if (last != null) {
                durable = null;
                readers.release(last.slot);
            }
        } finally {
            checkpointing.unlock();
        }
    }
}

package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.CommitBuffer;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.pagestore.freelist.Freelist;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.BucketTree;
import dev.plinth.pagestore.tree.DeletionCost;
import dev.plinth.pagestore.tree.NodeSpace;
import dev.plinth.pagestore.tree.PageSink;
import dev.plinth.pagestore.tree.TreeCounters;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A set of changes that become visible together or not at all, as a new version of the database,
 * called a <em>state</em>. A database has only one write transaction at a time. One thread at a
 * time may use it; this need not be the one that began it.
 *
 * <p>{@link #commit} writes changed pages to places that no visible state uses, then writes a meta
 * page that makes them the current state:
 *
 * <ol>
 *   <li>Merge nodes that became too small. Put the changed pages into the commit buffer, children
 *       before parents. A large commit with {@link Durability#NEVER} may put them into free pages
 *       of the file instead.
 *   <li>Do the same for the list of free pages, if it is stored.
 *   <li>Extend the file if needed. Write the buffer in page order, combining adjacent pages.
 *   <li>Sync: all pages of the new state are now durable.
 *   <li>Write the meta page and wait until it is durable.
 *   <li>Publish: new readers now see the new state.
 * </ol>
 *
 * <p>Without step 4, the meta page could reach the disk before the pages that it points to. With
 * {@link Durability#AT_CHECKPOINT}, {@link Database#checkpoint} does steps 4 and 5 later.
 *
 * <p>If a write or sync fails in steps 3 to 5, the database accepts no more writes, because we no
 * longer know what is on the disk. A full disk in step 3, or an earlier failure (full file, damaged
 * page), just rolls back the transaction.
 */
public final class WriteTransaction extends Transaction {
    private enum Phase {
        OPEN,
        COMMITTED,
        ROLLED_BACK
    }

    private final CommittedState base;
    private final long txid;
    private final TransactionMemory memory;
    private final TreeCounters counters = new TreeCounters();
    private final NodeSpace space;
    private final BucketTree rootTree;
    private final Bucket root;
    private final CommitSink sink = new CommitSink();
    private final List<Runnable> afterCommit = new ArrayList<>();

    /** The number of pages of the new state, including free ones. */
    private long highWaterMark;

    private long sideFileMark;
    private volatile Phase phase = Phase.OPEN;
    private boolean isInsideUpdate;
    private boolean preferLowest;

    /** What has interrupted a change halfway; null if nothing has. */
    private @Nullable Throwable interruption;

    /**
     * {@code [trimmedStart, trimmedEnd)} are the free pages that {@link #trimAndPreferLowest} has
     * released from the end of the state. Both are 0 if it was not called.
     */
    private long trimmedStart;

    private long trimmedEnd;

    private byte[] scratch = new byte[64];

    WriteTransaction(Database database, CommittedState base, long txid) {
        super(database);
        this.base = base;
        this.txid = txid;
        this.sideFileMark = base.mark();
        this.highWaterMark = base.meta().highWaterMark();
        CommitWriter commits = database.commitWriter();
        this.space =
                new NodeSpace(
                        base.pages(), commits.arena(), counters, commits.matchesBboltLayout());
        this.rootTree =
                BucketTree.at(base.pages(), space, base.meta().root(), base.meta().rootSequence());
        this.memory = new TransactionMemory(base.mapping(), /* owner= */ null);
        this.root = new Bucket(this, rootTree);
    }

    @Override
    public long id() {
        return txid;
    }

    @Override
    public long sizeBytes() {
        return highWaterMark * base.meta().pageSize();
    }

    @Override
    public boolean isOpen() {
        return phase == Phase.OPEN;
    }

    @Override
    public Bucket root() {
        requireOpen();
        return root;
    }

    /** Creates a top-level bucket. Fails if it exists. */
    public Bucket createBucket(byte[] name) {
        return root().createBucket(name);
    }

    /** The top-level bucket with this name. Creates it if it does not exist. */
    public Bucket createBucketIfMissing(byte[] name) {
        return root().createBucketIfMissing(name);
    }

    /** Deletes a top-level bucket with all its content. */
    public void deleteBucket(byte[] name) {
        root().deleteBucket(name);
    }

    /**
     * Inserts or replaces a value in a bucket of this transaction. Despite the name, the key need
     * not be the last one. It makes fewer copies than {@code Bucket.put}: the value stays in its
     * source until the commit, and must not change until then.
     *
     * @param valueIndex which of the source's values it is
     * @throws DatabaseException for the same keys and values as {@link Bucket#put(byte[], byte[])}
     */
    public void append(Bucket bucket, byte[] key, ValueSource source, int valueIndex) {
        requireOpen();
        if (!equals(bucket.transaction())) {
            throw new IllegalArgumentException("the bucket belongs to another transaction");
        }
        bucket.requireValid();
        if (key.length == 0) {
            throw new DatabaseException.KeyRequired();
        }
        if (key.length > Bucket.KEY_BYTES_MAX) {
            throw new DatabaseException.KeyTooLarge();
        }
        if (source.length(valueIndex) > Bucket.VALUE_BYTES_MAX) {
            throw new DatabaseException.ValueTooLarge();
        }
        bucket.tree().putFromSource(key, source, valueIndex);
    }

    /**
     * Runs an action after a successful commit, without holding any locks. If it throws, the other
     * actions still run. The method that has committed then throws that exception, although the
     * changes stay.
     */
    public void onCommit(Runnable action) {
        requireOpen();
        afterCommit.add(action);
    }

    /** Removes the actions that {@link #onCommit} has got so far, for the caller to run them. */
    List<Runnable> takeCommitActions() {
        List<Runnable> actions = new ArrayList<>(afterCommit);
        afterCommit.clear();
        return actions;
    }

    /** Runs all actions, whatever they throw. Then it throws the first of their exceptions. */
    static void runAll(List<Runnable> actions) {
        Iterator<Runnable> rest = actions.iterator();
        try {
            while (rest.hasNext()) {
                rest.next().run();
            }
        } catch (Throwable first) {
            while (rest.hasNext()) {
                try {
                    rest.next().run();
                } catch (Throwable later) {
                    if (!later.equals(first)) {
                        first.addSuppressed(later);
                    }
                }
            }
            throw first;
        }
    }

    /** Makes a commit fail, because a change has been interrupted halfway. */
    void forbidCommit(Throwable cause) {
        interruption = cause;
    }

    /**
     * Ties this and all later states to the caller's {@link Database#sideFile}, a file of extra
     * records next to the database. The mark is the hash that identifies those records. It is only
     * stored if the database saves checksums, and is lost when any other program changes the
     * database file.
     */
    public void setMark(long newMark) {
        requireOpen();
        sideFileMark = newMark;
    }

    long mark() {
        return sideFileMark;
    }

    /** The transaction's activity so far. */
    public TransactionStats stats() {
        return TransactionStats.of(counters);
    }

    @Override
    Pages pages() {
        return base.pages();
    }

    @Override
    TransactionMemory memory() {
        return memory;
    }

    /** Returns a slice of committed bytes, or a copy of bytes written in this transaction. */
    MemorySegment slice(MemorySegment segment, long offset, int length) {
        return segment.equals(base.pages().map())
                ? memory.slice(offset, length)
                : MemorySegment.ofArray(Bytes.copy(segment, offset, length)).asReadOnly();
    }

    /**
     * Copies a key to a reused array, because searches take arrays. The array may be longer than
     * the key.
     */
    byte[] copyToScratch(MemorySegment key) {
        long size = key.byteSize();
        if (size > Bucket.KEY_BYTES_MAX) {
            throw new DatabaseException.KeyTooLarge();
        }
        if (scratch.length < size) {
            scratch = new byte[Bucket.KEY_BYTES_MAX];
        }
        MemorySegment.copy(key, ValueLayout.JAVA_BYTE, 0, scratch, 0, (int) size);
        return scratch;
    }

    /**
     * Releases the free pages at the end of the file, and makes this commit use the lowest free
     * pages.
     *
     * @return number of released pages
     */
    long trimAndPreferLowest() {
        preferLowest = true;
        long newEnd = database.commitWriter().freelist().trim(highWaterMark);
        long trimmed = highWaterMark - newEnd;
        highWaterMark = newEnd;
        trimmedStart = newEnd;
        trimmedEnd = newEnd + trimmed;
        return trimmed;
    }

    PageSink pageSink() {
        return sink;
    }

    /** From now on, only {@link Database#update} may commit or roll back. */
    void enterUpdate() {
        isInsideUpdate = true;
    }

    void leaveUpdate() {
        isInsideUpdate = false;
    }

    // ---------------------------------------------------------------- end

    /**
     * Makes the changes visible, and durable as {@link Options#durability} says.
     *
     * @throws DatabaseException.Full if the file would exceed its maximum size; nothing has changed
     *     then
     * @throws DatabaseException.Failed if a write or sync failed. The database then accepts no more
     *     writes, unless the cause is a full disk and {@link Database#acceptsWrites} is still true
     * @throws IllegalStateException if {@link Bucket#deleteBucket} has failed halfway; nothing has
     *     changed then
     */
    public void commit() {
        requireOpen();
        if (isInsideUpdate) {
            throw new IllegalStateException("managed tx commit not allowed");
        }
        database.beginCommit();
        try {
            writeAndPublish();
        } catch (Throwable e) { // a value's source may throw anything
            end(Phase.ROLLED_BACK);
            throw e;
        }
        end(Phase.COMMITTED);
        runAll(afterCommit);
    }

    private void writeAndPublish() {
        if (interruption != null) {
            throw new IllegalStateException(
                    database.path() + ": rolled back, because deleting a bucket has failed",
                    interruption);
        }
        // Ask now, because the commit itself puts the headers of changed buckets.
        boolean hasPuts = space.hasPuts();
        Meta meta = preparePages();
        CommitWriter writer = database.commitWriter();
        long start = writer.nowNanos();
        try {
            writer.writePages(
                    base.meta(), meta, hasPuts, sink.treePageBalance, sink.change, counters);
        } catch (IOException e) {
            throw database.fail("commit", e);
        }
        database.completeCommit(this, meta);
        if (meta.isFreelistPersisted()) {
            writer.freelist().onStoredListCommitted();
        }
        counters.writeNanos += writer.nowNanos() - start;
    }

    /** Steps 1 and 2: puts all pages of the new state into the commit buffer. */
    private Meta preparePages() {
        long start = database.commitWriter().nowNanos();
        rootTree.rebalance(sink);
        long rebalanceEndNanos = database.commitWriter().nowNanos();
        counters.rebalanceNanos += rebalanceEndNanos - start;
        if (preferLowest) {
            database.commitWriter().freelist().preferLowest();
        } else {
            database.commitWriter().prepare(rootTree.estimatePages(), highWaterMark);
        }
        try {
            rootTree.spill(sink);
        } finally {
            // Check after a failure too: if a damaged page has caused it, report the damage
            // instead.
            recheckCopiedPages();
        }
        counters.spillNanos += database.commitWriter().nowNanos() - rebalanceEndNanos;
        long freelistPage = prepareFreelist();
        Meta meta =
                new Meta(
                        base.meta().pageSize(),
                        base.meta().flags(),
                        rootTree.rootPage(),
                        rootTree.sequence(),
                        freelistPage,
                        highWaterMark,
                        txid);
        checkMeta(meta);
        return meta;
    }

    /**
     * Verifies the checksums of the pages that this commit frees, because the new pages are copies
     * of them. If the device has returned one of them damaged since its last check, the damage
     * would otherwise get a valid checksum.
     */
    private void recheckCopiedPages() {
        if (database.savesChecksums()) {
            long[] runs = sink.buffer.freedRuns();
            for (int i = 0; i < runs.length; i += 2) {
                base.pages().recheck(runs[i], runs[i + 1]);
            }
        }
    }

    /**
     * Step 2: frees the old list of free pages, and puts the new one into the commit buffer.
     * Returns its first page, or {@link Meta#NO_FREELIST} if the list is not stored.
     */
    private long prepareFreelist() {
        long old = base.meta().freelist();
        if (old != Meta.NO_FREELIST) {
            long offset = base.pages().validateRunHeader(old);
            sink.freeRun(old, base.pages().runLength(offset));
        }
        if (!database.commitWriter().persistsFreelist()) {
            return Meta.NO_FREELIST;
        }
        Freelist freelist = database.commitWriter().freelist();
        int pageSize = base.meta().pageSize();
        long countMax = freelist.freeCount() + freelist.pendingCount();
        long pages = freelist.pagesForStoredList(FreelistPage.pagesFor(countMax, pageSize));
        long first = sink.allocateForFreelist(pages);
        freelist.writeStoredList(first, pages, pageSize, sink::addFreelistPages);
        return first;
    }

    private static void checkMeta(Meta meta) {
        // These are bbolt's checks and texts. A pgid is a page id.
        if (meta.root() >= meta.highWaterMark()) {
            throw new IllegalStateException(
                    "root bucket pgid ("
                            + meta.root()
                            + ") above high water mark ("
                            + meta.highWaterMark()
                            + ")");
        }
        if (meta.isFreelistPersisted() && meta.freelist() >= meta.highWaterMark()) {
            throw new IllegalStateException(
                    "freelist pgid ("
                            + meta.freelist()
                            + ") above high water mark ("
                            + meta.highWaterMark()
                            + ")");
        }
    }

    TreeCounters counters() {
        return counters;
    }

    /** Ends the transaction without any effect. Ending it twice does nothing. */
    public void rollback() {
        if (isInsideUpdate) {
            throw new IllegalStateException("managed tx rollback not allowed");
        }
        if (isOpen()) {
            end(Phase.ROLLED_BACK);
        }
    }

    /** Rolls back, unless the transaction was committed. */
    @Override
    public void close() {
        rollback();
    }

    private void end(Phase outcome) {
        open = false;
        phase = outcome;
        try {
            if (outcome == Phase.ROLLED_BACK) {
                sink.undoAllocations();
            }
            memory.close(); // throws if a channel is writing one of the segments
        } finally {
            database.endWrite(counters);
        }
    }

    /**
     * Allocates pages for the commit and collects their content. A <em>run</em> is a number of
     * adjacent pages.
     */
    private final class CommitSink implements PageSink {
        private final CommitBuffer buffer = database.commitWriter().commitBuffer();
        private final DeletionCost change = new DeletionCost(database.pageSize());
        private long freelistFirstPage;
        private long freelistPageCount;

        /** How many more pages the trees have than before. */
        private long treePageBalance;

        @Override
        public long allocate(long pages) {
            long first =
                    completeAllocation(
                            database.commitWriter().freelist().allocate(txid, pages), pages);
            buffer.add(first, pages);
            treePageBalance += pages;
            return first;
        }

        long allocateForFreelist(long pages) {
            buffer.markEndOfTree();
            freelistFirstPage =
                    completeAllocation(
                            database.commitWriter().freelist().allocateForStoredList(txid, pages),
                            pages);
            freelistPageCount = pages;
            database.commitWriter().freelist().reserveForStoredList(freelistFirstPage, pages);
            return freelistFirstPage;
        }

        /**
         * Adds some pages of the stored free list to the commit buffer, and returns their memory to
         * be filled.
         */
        MemorySegment addFreelistPages(long page, long pages) {
            buffer.add(page, pages);
            return buffer.lastRunSegment()
                    .asSlice(buffer.lastRunOffset(), pages * base.meta().pageSize());
        }

        /**
         * Completes an allocation, and returns its first page.
         *
         * @param firstFreePage the first page that the free list has given; 0 if it had none, so
         *     that the file must grow
         */
        private long completeAllocation(long firstFreePage, long pages) {
            long first = firstFreePage;
            if (first == 0) {
                database.pageFile().prepareGrowth(highWaterMark + pages);
                first = highWaterMark;
                highWaterMark += pages;
                database.commitWriter().freelist().recordGrowth(txid, first);
            }
            counters.pageCount += pages;
            counters.pageBytes += pages * base.meta().pageSize();
            return first;
        }

        @Override
        public MemorySegment buffer() {
            return buffer.lastRunSegment();
        }

        @Override
        public long bufferOffset() {
            return buffer.lastRunOffset();
        }

        @Override
        public void onFilled(MemorySegment bytes, long offset, long pages, boolean hasNewBuckets) {
            change.addRun(bytes, offset, pages, hasNewBuckets);
        }

        @Override
        public void free(long page, long pages) {
            freeRun(page, pages);
            change.removeRun(base.pages().map(), page * base.meta().pageSize(), pages);
            treePageBalance -= pages;
        }

        void freeRun(long page, long pages) {
            // Pages 0 and 1 are the meta pages.
            if (page < 2 || page + pages > base.meta().highWaterMark()) {
                throw base.pages().corrupted(page, "run extends past the pages of the tree");
            }
            for (long each = page; each < page + pages; each++) {
                if (database.commitWriter().freelist().isFreeOrPending(each)) {
                    // Either the free list contains a page of the tree, or two places point to this
                    // page.
                    throw base.pages().corrupted(each, "page " + each + " already freed");
                }
            }
            database.commitWriter().freelist().free(txid, page, pages);
            buffer.recordFreed(page, pages);
        }

        /** Undoes allocations and frees. */
        void undoAllocations() {
            database.commitWriter().freelist().rollback(txid);
            for (int run = 0; run < buffer.treeRunCount(); run++) {
                giveBack(buffer.firstPageOf(run), buffer.runLength(run));
            }
            if (freelistPageCount > 0) {
                giveBack(freelistFirstPage, freelistPageCount);
            }
            if (trimmedEnd > trimmedStart) {
                database.commitWriter()
                        .freelist()
                        .giveBack(trimmedStart, trimmedEnd - trimmedStart);
            }
        }

        /** Returns a run to the free list, unless it came from growing the file. */
        private void giveBack(long first, long pages) {
            long endBeforeGrowth = trimmedEnd == 0 ? base.meta().highWaterMark() : trimmedStart;
            if (first < endBeforeGrowth) {
                database.commitWriter().freelist().giveBack(first, pages);
            }
        }
    }
}

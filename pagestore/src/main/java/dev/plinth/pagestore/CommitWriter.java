package dev.plinth.pagestore;

import static java.util.stream.Collectors.joining;

import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.CommitBuffer;
import dev.plinth.pagestore.file.MetaMarks;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.SavedSums;
import dev.plinth.pagestore.file.WritableMapping;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.freelist.ArrayFreelist;
import dev.plinth.pagestore.freelist.BitmapFreelist;
import dev.plinth.pagestore.freelist.DeletionReserve;
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.pagestore.freelist.Freelist;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.ByteArena;
import dev.plinth.pagestore.tree.DeletionCost;
import dev.plinth.pagestore.tree.TreeCounters;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes the commits of a {@link Database} to its file. It also owns the list of free pages and the
 * buffers, which one write transaction leaves to the next. Only for the thread that has the write
 * transaction, except for {@link #freeCounts}, {@link #totals} and {@link #setMustReuseFreePages}.
 */
final class CommitWriter {
    private final Options options;
    private final PageFile pageFile;
    private final MemorySegment metaPage;
    private final boolean savesChecksums;
    private final ByteArena arena = new ByteArena();
    private final CommitBuffer commitBuffer;
    private final WritableMapping writableMapping;
    private final TreeCounters totals = new TreeCounters();
    private final DeletionReserve reserve;

    private volatile boolean mustReuseFreePages;
    private volatile @Nullable Freelist freelist;
    private volatile FreeCounts freeCounts = new FreeCounts(0, 0);

    /**
     * The numbers of pages that are free now, and of those that will be once no reader needs them.
     */
    record FreeCounts(long free, long pending) {}

    CommitWriter(
            PageFile pageFile, Options options, MemorySegment metaPage, boolean savesChecksums) {
        this.savesChecksums = savesChecksums;
        this.options = options;
        this.pageFile = pageFile;
        this.metaPage = metaPage;
        this.commitBuffer = new CommitBuffer(pageFile.pageSize());
        this.writableMapping = new WritableMapping(pageFile, options.durability());
        this.reserve =
                new DeletionReserve(
                        pageFile, options.maxSizeBytes(), persistsFreelist(), matchesBboltLayout());
    }

    void loadFreelist(CommittedState state) {
        Freelist loaded = matchesBboltLayout() ? new ArrayFreelist() : new BitmapFreelist();
        loaded.load(freePages(state));
        freelist = loaded;
        freeCounts = new FreeCounts(loaded.freeCount(), /* pending= */ 0);
    }

    /**
     * Finds the free pages of the opened state. If the database keeps page checksums but no saved
     * ones were loaded, this also computes them.
     */
    private long[] freePages(CommittedState state) {
        SavedSums saved = pageFile.savedSums();
        if (saved.isLoaded()) {
            return saved.freePages(state.meta().highWaterMark());
        }
        if (options.readOnly()) {
            return FreePages.ignoringInvalidIds(state.meta(), state.pages());
        }
        long[] free = FreePages.of(state.meta(), state.pages());
        if (savesChecksums) {
            saved.compute(state.pages(), free);
        }
        return free;
    }

    /**
     * Prepares a commit that will write about {@code pages} pages. Decides whether they go to free
     * pages or extend the file, and whether they are built in a buffer or directly in the file's
     * mapping.
     */
    void prepare(long pages, long highWaterMark) {
        long occupied = highWaterMark - freelist().freeCount();
        long spare = (occupied - freelist().pendingCount()) * options.sparePercent() / 100;
        // The pages that readers keep are unused too. Together, they stay below half of the file.
        spare = Math.min(spare, spare + spare / 2 - freelist().pendingCount());
        freelist().limitSpread(occupied, spare);
        // Contiguous space is only worth a larger file if commits wait for the device.
        boolean mayGrow = options.durability() == Durability.EVERY_COMMIT && !mustReuseFreePages;
        freelist().prepare(pages, mayGrow ? spare : -1);
        // The list may have chosen to extend the file, to get adjacent pages. That only saves time,
        // and is not worth the risk of running out of space.
        if (freelist().isGrowing() && !pageFile.hasRoomToDouble(highWaterMark + pages)) {
            freelist().stopGrowing();
        }
        MemorySegment mapping =
                writableMapping.forCommit(pages, freelist().freeCount(), highWaterMark);
        if (mapping != null) {
            commitBuffer.buildInMapping(mapping);
        }
    }

    /**
     * Extends the file if needed, and writes the pages of a commit, which no state uses yet.
     *
     * @param hasPuts whether the caller has inserted or replaced anything. Unless the trees have
     *     shrunk, the commit must then leave room for a later one that deletes data
     * @param addedPages how many more pages the trees have than before
     * @param change the nodes that the commit adds and removes
     * @throws DatabaseException.Failed if the disk is full. The commit can then be rolled back
     * @throws IOException if anything else fails, so that the file's content is in doubt
     */
    void writePages(
            Meta base,
            Meta meta,
            boolean hasPuts,
            long addedPages,
            DeletionCost change,
            TreeCounters counters)
            throws IOException {
        long end = meta.highWaterMark();
        try {
            reserve.makeRoom(base, end, hasPuts, addedPages, change, freelist());
            counters.writes += pageFile.write(commitBuffer);
            // Write zeros after the new end, which makes the syncs of the next commits cheaper.
            pageFile.zeroFillAhead(base.highWaterMark(), end);
            reserve.onWritten(change);
        } catch (IOException e) {
            // Unlike a failed sync, a refused write has lost nothing that was written before.
            if (SideFile.isOutOfSpace(e)) {
                throw new DatabaseException.Failed(
                        pageFile.path(), "commit rolled back; free disk space or delete data", e);
            }
            throw e;
        }
    }

    /**
     * Completes a commit whose pages are written, and returns the new state. It syncs them and
     * writes the meta page, as far as the durability setting does not leave that for later.
     *
     * @param mark identifies a file that the caller keeps next to the database; see {@link
     *     WriteTransaction#setMark}
     * @param counters the transaction's counters, to which this adds its writes and sync time
     */
    CommittedState complete(Meta meta, long mark, TreeCounters counters) throws IOException {
        boolean durableNow = options.durability() == Durability.EVERY_COMMIT;
        if (durableNow) {
            long start = nowNanos();
            pageFile.sync();
            counters.syncNanos += nowNanos() - start;
        }
        CommittedState next = CommittedState.of(pageFile, meta, mark);
        if (options.strict()) {
            requireConsistent(next);
        }
        if (options.durability() != Durability.AT_CHECKPOINT) {
            metaPage.fill((byte) 0);
            long start = nowNanos();
            pageFile.writeMeta(meta, MetaMarks.NONE, metaPage, durableNow);
            counters.syncNanos += durableNow ? nowNanos() - start : 0;
            counters.writes++;
        }
        if (savesChecksums) {
            // Tell the next checkpoint which checksums it has to save.
            pageFile.savedSums().recordCommit(meta.txid(), commitBuffer);
        }
        return next;
    }

    /**
     * Makes a new state with the content from before some steps. It keeps the present size, because
     * readers may still use the pages that the steps have added.
     */
    CommittedState undo(Steps steps, CommittedState current) {
        CommittedState before = steps.before.state();
        long txid = current.txid() + 2; // see Checkpoints
        Meta old = before.meta();
        Meta meta =
                new Meta(
                        old.pageSize(),
                        old.flags(),
                        old.root(),
                        old.rootSequence(),
                        Meta.NO_FREELIST,
                        current.meta().highWaterMark(),
                        txid);
        Freelist list = freelist();
        list.undoCommitsAfter(before.txid(), txid, steps.added, steps.removed);
        freeCounts = new FreeCounts(list.freeCount(), list.pendingCount());
        if (savesChecksums) {
            pageFile.savedSums().recordUndo(txid, steps.removed, steps.added);
        }
        return CommittedState.of(pageFile, meta, before.mark());
    }

    private void requireConsistent(CommittedState next) {
        List<Finding> findings = new ArrayList<>();
        next.check(freelist().freeAndPendingPages(), CheckOptions.wholeFile(), findings::add);
        if (!findings.isEmpty()) {
            throw new DatabaseException.Inconsistent(
                    pageFile.path(), findings.stream().map(Finding::text).collect(joining("\n")));
        }
    }

    /** Ends a write transaction, committed or not. */
    void endTransaction(TreeCounters counters) {
        Freelist list = freelist();
        freeCounts = new FreeCounts(list.freeCount(), list.pendingCount());
        arena.reset();
        commitBuffer.reset();
        synchronized (totals) {
            totals.add(counters);
        }
    }

    /** Whether the same operations must produce the same file as in bbolt. */
    boolean matchesBboltLayout() {
        return options.freelist() == FreelistKind.ARRAY;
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
     * Sets whether commits must use free pages instead of extending the file. That is wanted while
     * the file is being shrunk, or filled by a compaction.
     */
    void setMustReuseFreePages(boolean value) {
        mustReuseFreePages = value;
    }

    ByteArena arena() {
        return arena;
    }

    CommitBuffer commitBuffer() {
        return commitBuffer;
    }

    /** Reads the monotonic clock. The only clock in the options is that of {@code lockWait}. */
    long nowNanos() {
        return options.lockWait().clock().monotonicNanos();
    }

    FreeCounts freeCounts() {
        return freeCounts;
    }

    TransactionStats totals() {
        synchronized (totals) {
            return TransactionStats.of(totals);
        }
    }

    void close() {
        arena.close();
        commitBuffer.close();
        writableMapping.close();
    }
}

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
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.pagestore.freelist.Freelist;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.ByteArena;
import dev.plinth.pagestore.tree.TreeCounters;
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
        freelist().prepare(pages, sparePagesMax(highWaterMark));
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
     * Writes the pages of a commit, and returns the new state. It also writes the meta page, unless
     * the durability setting leaves that to the next checkpoint.
     *
     * @param mark identifies a file that the caller keeps next to the database; see {@link
     *     WriteTransaction#setMark}
     * @param counters the transaction's counters, to which this adds its writes and sync time
     */
    CommittedState write(CommittedState base, Meta meta, long mark, TreeCounters counters)
            throws IOException {
        if (meta.highWaterMark() > base.meta().highWaterMark()) {
            pageFile.growTo(meta.highWaterMark());
        }
        counters.writes += pageFile.write(commitBuffer);
        // Write zeros after the new end, which makes the syncs of the next commits cheaper.
        pageFile.zeroFillAhead(base.meta().highWaterMark(), meta.highWaterMark());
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
     * Returns how many free pages a commit may leave unused when it extends the file to get
     * contiguous space; -1 if it must use free pages first. Contiguous space is only worth a larger
     * file if commits wait for the device.
     */
    private long sparePagesMax(long highWaterMark) {
        if (options.durability() != Durability.EVERY_COMMIT || mustReuseFreePages) {
            return -1;
        }
        long used = highWaterMark - freelist().freeCount() - freelist().pendingCount();
        return used * options.sparePercent() / 100;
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

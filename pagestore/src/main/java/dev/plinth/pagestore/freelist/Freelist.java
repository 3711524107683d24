package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks the unused pages of a database file, and allocates the pages of commits from them. A page
 * freed by transaction t still belongs to the states before t. It is <em>pending</em> until no
 * reader uses such a state, and only then becomes <em>free</em>. A run is a number of adjacent
 * pages, a snapshot is a state that a reader uses, and the <em>stored list</em> is the copy of this
 * list in the file.
 *
 * <p>For each allocated page, the list remembers which transaction allocated it. If a page was both
 * allocated and freed between two open snapshots, neither of them can see it. So it becomes free
 * immediately, even if an old reader stays open for hours. If the database syncs only at
 * checkpoints, the state of the last checkpoint counts as a snapshot too.
 *
 * <p>Subclasses choose among the free pages. Owned by the writer.
 */
public abstract sealed class Freelist permits ArrayFreelist, BitmapFreelist {
    /** Below this size, it is not worth removing outdated entries from {@link #allocatedBy}. */
    private static final int PRUNE_SIZE_MIN = 4096;

    /** The pending pages, by the id of the transaction that has freed them. */
    private final TreeMap<Long, Pending> pending = new TreeMap<>();

    /**
     * For the first page of a run, the id of the transaction that has allocated it; 0 if unknown.
     */
    private final LongLongMap allocatedBy = new LongLongMap();

    private final PageSet freeOrPending = new PageSet();
    private final PageSet freeSet = new PageSet();
    private long freeCount;
    private long pendingCount;
    private long examinedTransactions;

    /** Whether the open transaction has entries in {@link #allocatedBy}. */
    private boolean hasAllocated;

    private int nextPruneSize = PRUNE_SIZE_MIN;

    /** Pages freed by one transaction, with the transactions that had allocated them. */
    private static final class Pending {
        final LongList pages = new LongList();
        final LongList allocatedBy = new LongList();

        /**
         * The {@code begin} of the last {@link Freelist#releaseRange} that has looked at these
         * pages. Another one with the same begin would find nothing new.
         */
        long lastReleaseBegin = -1;
    }

    Freelist() {}

    /** How often a release has looked at the pending pages of a transaction. For tests. */
    public final long examinedTransactions() {
        return examinedTransactions;
    }

    public final long freeCount() {
        return freeCount;
    }

    /** The free pages. Subclasses only read the set. */
    final PageSet freeSet() {
        return freeSet;
    }

    /** Allocates a run of pages. Returns 0 if there is no run of that length. */
    abstract long take(long pageCount);

    /** Removes a run from the free pages, and returns its first page. */
    final long removeFromFree(long first, long pageCount) {
        for (long page = first; page < first + pageCount; page++) {
            freeSet.remove(page);
        }
        freeCount -= pageCount;
        return first;
    }

    /** Adds pages, in ascending order. */
    private void addFree(long[] pages) {
        for (long page : pages) {
            Check.that(freeSet.add(page), "page %d is free twice", page);
        }
        freeCount += pages.length;
        onBecameFree(pages);
    }

    /** Called after these pages, in ascending order, were added to the free ones. */
    abstract void onBecameFree(long[] pages);

    /** Whether there is a free run of this length that ends at or before a page. */
    public abstract boolean hasRunBelow(long end, long pageCount);

    /**
     * Makes the following allocations use the lowest pages. The default does nothing, which suits a
     * list that always uses them.
     */
    public void preferLowest() {}

    /**
     * Says how far the next commit may spread its pages over the file. Call it before {@link
     * #prepare}.
     *
     * @param occupiedPages how many pages are used or pending
     * @param sparePages how many free pages are tolerated among them; negative if so many are
     *     pending that no space may be traded for speed
     */
    public void limitSpread(long occupiedPages, long sparePages) {}

    /**
     * Announces that a commit will allocate about this many pages, preferably adjacent ones.
     *
     * @param sparePagesMax the file may grow instead, as long as at most this many pages are free
     */
    public void prepare(long pageCount, long sparePagesMax) {}

    /** Whether {@link #prepare} has chosen to extend the file in place of using free pages. */
    public boolean isGrowing() {
        return false;
    }

    /** Makes the commit use free pages after all. */
    public void stopGrowing() {}

    /** How many pages to allocate for a stored list that needs at least {@code needed}. */
    public long pagesForStoredList(long needed) {
        return needed;
    }

    /** Allocates a run for the stored list. Returns 0 if there is none. */
    long takeForStoredList(long pageCount) {
        return take(pageCount);
    }

    /**
     * Reserves the run that now holds the stored list, so that a later stored list can reuse it.
     */
    public void reserveForStoredList(long first, long pageCount) {}

    /**
     * Removes the free pages at the end of the file, which is about to be truncated.
     *
     * @return the new end
     */
    public final long trim(long end) {
        long newEnd = end;
        while (freeSet.contains(newEnd - 1)) {
            newEnd--;
        }
        for (long page = newEnd; page < end; page++) {
            removeFromStoredList(page);
        }
        return removeFromFree(newEnd, end - newEnd);
    }

    /** The free pages, in ascending order. */
    public final long[] freePages() {
        return freeSet.toArray();
    }

    /** Number of pages that wait for readers. */
    public final long pendingCount() {
        return pendingCount;
    }

    public final boolean isFreeOrPending(long page) {
        return freeOrPending.contains(page);
    }

    /** Replaces the free pages with these, which must be ascending, unique and not pending. */
    public final void load(long[] pages) {
        freeOrPending.clear();
        freeSet.clear();
        freeCount = 0;
        preferLowest();
        for (long page : pages) {
            freeOrPending.add(page);
        }
        addFree(pages);
        for (Pending entry : pending.values()) {
            for (int i = 0; i < entry.pages.size(); i++) {
                freeOrPending.add(entry.pages.get(i));
            }
        }
    }

    /** Replaces the free pages as {@link #load} does, but skips pages that are pending. */
    public final void reload(long[] pages) {
        PageSet pendingSet = new PageSet();
        for (Pending entry : pending.values()) {
            for (int i = 0; i < entry.pages.size(); i++) {
                pendingSet.add(entry.pages.get(i));
            }
        }
        load(Arrays.stream(pages).filter(page -> !pendingSet.contains(page)).toArray());
    }

    /**
     * Allocates a run of pages for a transaction.
     *
     * @return the first page, or 0 if the file has to grow
     */
    public final long allocate(long txid, long pageCount) {
        return pageCount == 0 ? 0 : recordAllocation(txid, take(pageCount), pageCount);
    }

    /** Allocates the run for the stored list. Returns 0 if the file has to grow. */
    public final long allocateForStoredList(long txid, long pageCount) {
        return recordAllocation(txid, takeForStoredList(pageCount), pageCount);
    }

    private long recordAllocation(long txid, long first, long pageCount) {
        if (first == 0) {
            return 0;
        }
        if (first <= 1) {
            throw new IllegalStateException("invalid page allocation: " + first);
        }
        for (long page = first; page < first + pageCount; page++) {
            removeFromStoredList(page);
        }
        allocatedBy.put(first, txid);
        hasAllocated = true;
        return first;
    }

    /** Records that a transaction allocated a run by extending the file. */
    public final void recordGrowth(long txid, long first) {
        allocatedBy.put(first, txid);
        hasAllocated = true;
    }

    /** Makes a run from {@link #allocate} free again, after its transaction has failed. */
    public final void giveBack(long first, long pageCount) {
        allocatedBy.remove(first);
        long[] run = new long[Math.toIntExact(pageCount)];
        for (int i = 0; i < run.length; i++) {
            run[i] = first + i;
            freeOrPending.add(first + i);
        }
        addFree(run);
    }

    /** Makes a run of the committed state pending, because this transaction no longer uses it. */
    public final void free(long txid, long first, long pageCount) {
        if (first <= 1) {
            throw new IllegalStateException("cannot free page 0 or 1: " + first);
        }
        Pending entry = pending.computeIfAbsent(txid, _ -> new Pending());
        long allocatingTxid = allocatedBy.remove(first);
        Check.that(allocatingTxid != txid, "page %d was allocated by the same transaction", first);
        for (long page = first; page < first + pageCount; page++) {
            if (!freeOrPending.add(page)) {
                throw new IllegalStateException("page " + page + " already freed");
            }
            onAddedToStoredList(page);
            entry.pages.add(page);
            entry.allocatedBy.add(allocatingTxid);
        }
        pendingCount += pageCount;
    }

    private void removeFromStoredList(long page) {
        freeOrPending.remove(page);
        onRemovedFromStoredList(page);
    }

    void onAddedToStoredList(long page) {}

    void onRemovedFromStoredList(long page) {}

    /** Forgets all changes to the stored list since the last commit. */
    void onRollback() {}

    /** Confirms that the list last written belongs to a committed state. */
    public void onStoredListCommitted() {}

    /**
     * Undoes the frees of a transaction. The caller must {@link #giveBack} what it has allocated.
     */
    public final void rollback(long txid) {
        onRollback();
        Pending entry = pending.remove(txid);
        if (entry != null) {
            for (int i = 0; i < entry.pages.size(); i++) {
                long page = entry.pages.get(i);
                freeOrPending.remove(page);
                long allocatingTxid = entry.allocatedBy.get(i);
                if (allocatingTxid != 0) {
                    allocatedBy.put(page, allocatingTxid);
                }
            }
            pendingCount -= entry.pages.size();
        }
        if (hasAllocated) { // this reads the whole map
            allocatedBy.removeValue(txid);
        }
    }

    /**
     * Lets transaction {@code txid} go back to the pages of a snapshot that is still being read.
     *
     * @param added the pages that are in use, but not in the snapshot; they become pending
     * @param removed the snapshot's pages that are pending; they are in use again
     */
    public final void undoCommitsAfter(long snapshot, long txid, BitSet added, BitSet removed) {
        long expectedPending = pendingCount - removed.cardinality();
        for (Pending entry : pending.tailMap(snapshot, /* inclusive= */ false).values()) {
            int kept = 0;
            for (int i = 0; i < entry.pages.size(); i++) {
                long page = entry.pages.get(i);
                if (removed.get(Math.toIntExact(page))) {
                    removeFromStoredList(page);
                    pendingCount--;
                } else {
                    entry.pages.set(kept, page);
                    entry.allocatedBy.set(kept++, entry.allocatedBy.get(i));
                }
            }
            entry.pages.truncate(kept);
            entry.allocatedBy.truncate(kept);
        }
        Check.that(pendingCount == expectedPending, "snapshot %d has lost pages", snapshot);
        for (int page = added.nextSetBit(0); page >= 0; page = added.nextSetBit(page + 1)) {
            // Overflow pages have no entry. This id is early enough for all of the pages.
            allocatedBy.put(page, snapshot + 1);
            free(txid, page, /* pageCount= */ 1);
        }
    }

    /**
     * Frees all pages that no reader can see. Called when a write transaction begins.
     *
     * @param snapshots txids of the states still being read, ascending; may contain duplicates
     */
    public final void releasePending(long[] snapshots) {
        hasAllocated = false;
        if (snapshots.length == 0) {
            releaseUpTo(Long.MAX_VALUE);
            forgetOldAllocations(Long.MAX_VALUE);
            return;
        }
        long begin = snapshots[0];
        if (begin > 0) {
            releaseUpTo(
                    begin - extraPendingTransactions()); // freed before the oldest reader's state
        }
        forgetOldAllocations(begin);
        // No reader can see a page that was both allocated and freed between two snapshots.
        for (long snapshot : snapshots) {
            // Avoid an underflow if a reader uses state 0.
            releaseRange(begin, snapshot == 0 ? 0 : snapshot - 1);
            begin = snapshot + 1;
        }
        releaseRange(begin, Long.MAX_VALUE);
    }

    /**
     * For how many more transactions than necessary freed pages stay pending: 1 to behave like
     * bbolt, otherwise 0.
     */
    abstract int extraPendingTransactions();

    /** Releases the pending pages of the transactions up to this id. */
    private void releaseUpTo(long txidMax) {
        var released = pending.headMap(txidMax, true);
        if (released.isEmpty()) {
            return;
        }
        LongList pages = new LongList();
        for (Pending entry : released.values()) {
            for (int i = 0; i < entry.pages.size(); i++) {
                pages.add(entry.pages.get(i));
            }
        }
        released.clear();
        makeFree(pages);
    }

    /**
     * Releases the pending pages that were both allocated and freed by the transactions in this
     * range.
     */
    private void releaseRange(long begin, long end) {
        if (begin > end) {
            return;
        }
        LongList released = new LongList();
        var range = pending.subMap(begin, true, end, true).descendingMap().values().iterator();
        while (range.hasNext()) {
            Pending entry = range.next();
            examinedTransactions++;
            if (entry.lastReleaseBegin == begin) {
                break; // the call that has looked at this one has looked at all older ones too
            }
            int kept = 0;
            for (int i = 0; i < entry.pages.size(); i++) {
                long allocatingTxid = entry.allocatedBy.get(i);
                if (allocatingTxid >= begin && allocatingTxid <= end) {
                    released.add(entry.pages.get(i));
                } else {
                    entry.pages.set(kept, entry.pages.get(i));
                    entry.allocatedBy.set(kept, allocatingTxid);
                    kept++;
                }
            }
            entry.pages.truncate(kept);
            entry.allocatedBy.truncate(kept);
            entry.lastReleaseBegin = begin;
            if (kept == 0) {
                range.remove();
            }
        }
        makeFree(released);
    }

    private void makeFree(LongList pages) {
        if (pages.size() > 0) {
            pendingCount -= pages.size();
            long[] sorted = pages.toArray();
            Arrays.sort(sorted);
            addFree(sorted);
        }
    }

    /** Forgets who allocated the pages before the oldest snapshot, which no longer matters. */
    private void forgetOldAllocations(long oldestSnapshot) {
        if (allocatedBy.size() > nextPruneSize) {
            allocatedBy.removeValuesBelow(oldestSnapshot);
            nextPruneSize = Math.max(PRUNE_SIZE_MIN, allocatedBy.size() * 2);
        }
    }

    /** All free and pending pages in ascending order. This is the content of the stored list. */
    public final long[] freeAndPendingPages() {
        return freeOrPending.toArray();
    }

    final PageSet freeOrPending() {
        return freeOrPending;
    }

    /** Supplies the memory for the parts of a run that need to be written. */
    @FunctionalInterface
    public interface PageBuffers {
        /** Returns memory for some pages of the run; the caller fills it immediately. */
        MemorySegment bufferFor(long firstPage, long pageCount);
    }

    /**
     * Writes the stored list, {@link #freeAndPendingPages}, to a run that was allocated for it. It
     * may skip parts that the run already contains.
     */
    public void writeStoredList(long first, long pageCount, int pageSize, PageBuffers target) {
        MemorySegment run = target.bufferFor(first, pageCount);
        long count = freeCount() + pendingCount;
        FreelistPage.writeHeader(run, 0, first, /* overflow= */ pageCount - 1, count);
        long idsOffset = FreelistPage.idsStart(count);
        long written = freeOrPending.copyTo(run, idsOffset);
        Check.that(written == count, "the freelist has %d pages instead of %d", written, count);
        run.asSlice(idsOffset + count * Long.BYTES).fill((byte) 0);
    }

    /** Pending pages, sorted, by the transaction that freed them. For tests and tools. */
    public final Map<Long, long[]> pendingPages() {
        TreeMap<Long, long[]> result = new TreeMap<>();
        pending.forEach((txid, entry) -> {
            long[] pages = entry.pages.toArray();
            Arrays.sort(pages);
            result.put(txid, pages);
        });
        return result;
    }
}

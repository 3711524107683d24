package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * The default list of free pages, which chooses the pages of a commit so that it can be written
 * fast. A <em>run</em> is a series of adjacent pages. A device handles one long write much faster
 * than many short ones, so this list tries to give each commit adjacent pages:
 *
 * <ol>
 *   <li>{@link #prepare} receives the number of pages that a commit will need, and looks for a
 *       single run.
 *   <li>If there is none, and few pages are free, the commit extends the file.
 *   <li>Otherwise, the commit uses free pages in ascending order, continuing where the last one
 *       stopped. That part of the file was left alone the longest, so it has had the most time to
 *       gather adjacent free pages. If very many pages are free, the commit skips those without a
 *       free neighbour.
 * </ol>
 *
 * <p>Pages that are spread over the whole file would break up every long run, and each large value
 * would extend the file. Two rules prevent that. The search returns to the start of the file once
 * it has passed the tolerated number of free pages ({@link #limitSpread}). And if a node has found
 * no run, and further ones like it could exceed that number, commits take the lowest pages that
 * fit, as bbolt does. They also do that while readers keep many pages pending.
 *
 * <p>The <em>stored list</em> is the copy of this list in the file. It needs a long run in every
 * commit. Two such runs are reserved and take turns. Otherwise, small allocations would break them
 * up, and the file would grow by a new run every time. When the list goes into a run that contained
 * it before, only the pages with changed content are written ({@link StoredFreelistMirror}), so a
 * commit does not become slower as more pages are free. If the changed pages are too scattered, the
 * list is sorted and written completely.
 *
 * <p>Allocating a page reads a single word of the bitmap if free pages are nearby. If there is no
 * run of some length, the list remembers that until freed pages could have created one.
 *
 * <p>A commit calls {@link #prepare}, allocates the pages of its trees and frees the ones that they
 * replace. Only then is the length of the stored list known. {@link #pagesForStoredList} says how
 * long its run should be. The commit allocates that run, and calls {@link #reserveForStoredList}
 * and {@link #writeStoredList}. When everything is in the file, it calls {@link
 * #onStoredListCommitted}. If anything fails before that, {@link #rollback} forgets what {@code
 * writeStoredList} assumed to be in the file.
 */
public final class BitmapFreelist extends Freelist {
    /**
     * If the free runs are shorter than this on average, extending the file is better, because each
     * run needs a separate write.
     */
    private static final long PAGES_PER_WRITE_MIN = 8;

    /**
     * If a commit has this many free pages for each page that it needs, it skips those without a
     * free neighbour.
     */
    private static final long FREE_PER_NEEDED_PAGE = 16;

    /**
     * A tolerance in two decisions: whether to extend the file, and whether a reserved run is too
     * long for the stored list. It is twice {@link #PAGES_PER_WRITE_MIN}, and so allows two
     * additional writes. Commits up to this size also never skip single pages.
     */
    private static final long SLACK_PAGES = 16;

    /**
     * A new run for the stored list has one spare page for this many needed ones, so that it lasts
     * for a while.
     */
    private static final long NEEDED_PER_SPARE_PAGE = 8;

    /**
     * If the gap between two pages to write is at most this, write the gap too: it is cheaper than
     * another call.
     */
    private static final int LIST_GAP_MAX = 1;

    /**
     * If the changes to the stored list need more writes than this, it is better to write the whole
     * list in order, which also helps the following commits.
     */
    private static final int LIST_WRITES_MAX = 12;

    /** For larger files (above 64 GiB), {@link StoredFreelistMirror} would take too much memory. */
    private static final long LISTED_PAGES_MAX = 1 << 24;

    /**
     * By how many times its length a long run may extend the file: for the old and the new version
     * of its node, and again until the pages between the earlier ones are free.
     */
    private static final long GROWTH_PER_MISSING_RUN = 4;

    private final LowestRuns lowestRuns = new LowestRuns();

    /** Pages from here on are only taken if no lower ones fit. */
    private long spreadEnd = Long.MAX_VALUE;

    private long sparePages = Long.MAX_VALUE;

    /**
     * The longest run that a node has not found while too many pages were free. Commits take the
     * lowest pages unless this is 0.
     */
    private long missingRunLength;

    /** The runs reserved for the stored list. The second one has the newer list. */
    private final ListRun[] listRuns = {new ListRun(), new ListRun()};

    /** Where to continue searching. Pages 0 and 1 are never free. */
    private long cursor = 2;

    /** There is no free run of this many pages, apart from the reserved ones. */
    private long unavailableRunLength = 1;

    /** Whether the current commit extends the file. */
    private boolean growing;

    /** Whether the current commit skips free pages that have no free neighbour. */
    private boolean avoidsSinglePages;

    /**
     * Whether any allocation has needed several pages. If so, commits no longer skip single free
     * pages, because that would use up the runs.
     */
    private boolean hasMultiPageAllocations;

    /**
     * The content of the stored list. It is null until the list is first written, and whenever it
     * must be rebuilt.
     */
    private @Nullable StoredFreelistMirror storedList;

    /** Whether the set of pages has changed since the last commit. */
    private boolean hasStoredListChanged;

    /** A run reserved for the stored list. */
    private static final class ListRun {
        long first;
        long end;

        /** Pages of the run whose content in the file is outdated. */
        final BitSet stale = new BitSet();

        long length() {
            return end - first;
        }

        /** Marks all pages of the run as outdated. */
        void markAllStale() {
            stale.clear();
            stale.set(0, Math.toIntExact(length()));
        }
    }

    @Override
    public void limitSpread(long occupiedPages, long sparePages) {
        this.sparePages = sparePages;
        if (!mayExceedSparePages(missingRunLength)) {
            missingRunLength = 0;
        }
        spreadEnd = missingRunLength > 0 || sparePages < 0 ? 0 : occupiedPages + sparePages;
    }

    private boolean mayExceedSparePages(long runLength) {
        return freeCount() + GROWTH_PER_MISSING_RUN * runLength > sparePages;
    }

    @Override
    public void prepare(long pages, long sparePagesMax) {
        growing = false;
        avoidsSinglePages = false;
        if (pages <= 1 || spreadEnd == 0) {
            return;
        }
        long first = nextRun(pages);
        if (first != 0 && first < spreadEnd) {
            cursor = first;
        } else {
            avoidsSinglePages =
                    !hasMultiPageAllocations
                            && pages > SLACK_PAGES
                            && freeCount() >= pages * FREE_PER_NEEDED_PAGE;
            growing =
                    freeCount() <= sparePagesMax
                            && countRunsFor(pages) * PAGES_PER_WRITE_MIN > pages + SLACK_PAGES;
        }
    }

    /** How many separate runs a commit would use if it took the next free pages. */
    private long countRunsFor(long pages) {
        // Pages that the free ones cannot cover extend the file, as one piece.
        long pieces = pages > freeCount() ? 1 : 0;
        long rest = Math.min(pages, freeCount());
        long start = freeSet().next(cursor);
        while (rest > 0) {
            if (start == 0) {
                start = freeSet().next(2);
            }
            long end = freeSet().nextAbsent(start, start + rest);
            rest -= end - start;
            pieces++;
            start = freeSet().next(end);
        }
        return pieces;
    }

    @Override
    public boolean isGrowing() {
        return growing;
    }

    @Override
    public void stopGrowing() {
        growing = false;
    }

    /** Returns the first page of the run; 0 if there is none, or if the file should grow. */
    @Override
    long take(long pages) {
        hasMultiPageAllocations |= pages > 1;
        long first = takeNext(pages);
        if (first == 0 && pages > 1 && mayExceedSparePages(pages)) {
            missingRunLength = Math.max(missingRunLength, pages);
        }
        return first;
    }

    private long takeNext(long pages) {
        if (growing || pages > freeCount() || pages >= unavailableRunLength) {
            return 0;
        }
        long first = 0;
        if (pages == 1 && avoidsSinglePages && !freeSet().contains(cursor)) {
            first = nextRun(/* pages= */ 2);
        }
        if (first == 0 || first >= spreadEnd) {
            first = nextRun(pages);
        }
        if (first == 0) {
            return 0;
        }
        cursor = first + pages;
        return removeFromFree(first, pages);
    }

    /**
     * The next run of this length between the cursor and {@link #spreadEnd}, or else the lowest
     * one; 0 if none exists.
     */
    private long nextRun(long pages) {
        long first = 0;
        if (cursor < spreadEnd) {
            first = search(Math.max(cursor, lowestRuns.searchStart(pages)), pages);
        }
        if (first == 0 || first >= spreadEnd) {
            first = lowestRun(pages);
        }
        if (first == 0) {
            unavailableRunLength = Math.min(unavailableRunLength, pages);
        }
        return first;
    }

    private long lowestRun(long pages) {
        long first = search(lowestRuns.searchStart(pages), pages);
        lowestRuns.onFound(pages, first);
        return first;
    }

    @Override
    public long pagesForStoredList(long needed) {
        for (ListRun run : listRuns) {
            boolean fits = run.length() >= needed && run.length() <= 2 * needed + SLACK_PAGES;
            if (fits && isFree(run)) {
                return run.length();
            }
        }
        // Readers keep the list of each state that they read, and would keep its spare pages too.
        return sparePages < 0 ? needed : needed + needed / NEEDED_PER_SPARE_PAGE;
    }

    private boolean isFree(ListRun run) {
        return freeSet().nextAbsent(run.first, run.end) == run.end;
    }

    @Override
    long takeForStoredList(long pages) {
        for (ListRun run : listRuns) {
            if (run.length() == pages && isFree(run)) {
                return removeFromFree(run.first, pages);
            }
        }
        return takeNext(pages);
    }

    @Override
    public void reserveForStoredList(long first, long pages) {
        ListRun older = listRuns[0];
        ListRun newer = listRuns[1];
        // After a rollback, the list may start on the same page again, with another length.
        ListRun run = first == newer.first ? newer : older;
        if (run.first != first || run.length() != pages) {
            run.first = first;
            run.end = first + pages;
            run.markAllStale();
            lowestRuns.forget(); // the run's old pages are no longer reserved
        }
        listRuns[0] = run == newer ? older : newer;
        listRuns[1] = run;
    }

    // ---------------------------------------------------------------- the stored list

    @Override
    void onAddedToStoredList(long page) {
        hasStoredListChanged = true;
        if (storedList != null) {
            storedList.add(page);
        }
    }

    @Override
    void onRemovedFromStoredList(long page) {
        hasStoredListChanged = true;
        if (storedList != null) {
            storedList.remove(page);
        }
    }

    @Override
    void onRollback() {
        if (hasStoredListChanged) {
            storedList = null;
            hasStoredListChanged = false;
        }
    }

    @Override
    public void onStoredListCommitted() {
        listRuns[1].stale.clear();
        hasStoredListChanged = false;
    }

    @Override
    public void writeStoredList(long first, long pages, int pageSize, PageBuffers target) {
        ListRun run = listRuns[1];
        Check.that(
                run.first == first && run.length() == pages,
                "the freelist was not allocated at page %d",
                first);
        if (freeOrPending().end() > LISTED_PAGES_MAX) {
            storedList = null;
            super.writeStoredList(first, pages, pageSize, target);
            return;
        }
        StoredFreelistMirror list = updateStoredList(pageSize);
        if (countWrites(run.stale) > LIST_WRITES_MAX) {
            list = rebuildStoredList(pageSize);
        }
        run.stale.set(0); // always write the first page, whose header has the count and the page id
        for (int start = 0; start >= 0; ) {
            int end = endOfWrite(run.stale, start);
            MemorySegment piece = target.bufferFor(first + start, end - start);
            list.copyTo(piece, start);
            if (start == 0) {
                FreelistPage.writeHeader(piece, 0, first, /* overflow= */ pages - 1, list.size());
            }
            start = run.stale.nextSetBit(end);
        }
    }

    /**
     * Applies this commit's changes to the stored list, and marks the changed pages as outdated in
     * both runs.
     */
    private StoredFreelistMirror updateStoredList(int pageSize) {
        StoredFreelistMirror list = storedList;
        if (list == null) {
            return rebuildStoredList(pageSize);
        }
        BitSet changed = new BitSet();
        // This commit takes one reserved run, whose pages leave the list, and frees the other,
        // whose pages join it. Put the joining pages at the list positions of the leaving ones, so
        // that this exchange always changes the same part of the list.
        list.applyChanges(page -> endOfOverlappingListRun(page, page + 1) != 0, changed);
        for (ListRun run : listRuns) {
            run.stale.or(changed); // may include pages that this run does not have
            run.stale.clear(Math.toIntExact(run.length()), Integer.MAX_VALUE);
        }
        return list;
    }

    /** Rebuilds the stored list in ascending order, and marks both runs as wholly outdated. */
    private StoredFreelistMirror rebuildStoredList(int pageSize) {
        StoredFreelistMirror list = new StoredFreelistMirror(freeOrPending(), pageSize);
        for (ListRun run : listRuns) {
            run.markAllStale();
        }
        storedList = list;
        return list;
    }

    private static int countWrites(BitSet stale) {
        int pieces = 0;
        for (int start = stale.nextSetBit(0); start >= 0; pieces++) {
            start = stale.nextSetBit(endOfWrite(stale, start));
        }
        return pieces;
    }

    /**
     * Given the start of a group of stale pages, finds the end of the range that is best written at
     * once.
     */
    private static int endOfWrite(BitSet stale, int start) {
        int end = stale.nextClearBit(start);
        int next = stale.nextSetBit(end);
        while (next >= 0 && next - end <= LIST_GAP_MAX) {
            end = stale.nextClearBit(next);
            next = stale.nextSetBit(end);
        }
        return end;
    }

    /**
     * Finds the first run of this length that begins at or after {@code from}; 0 if there is none.
     */
    private long search(long from, long pages) {
        if (pages >= unavailableRunLength) {
            return 0;
        }
        long start = freeSet().findRun(from, pages);
        while (start != 0) {
            long reservedEnd = endOfOverlappingListRun(start, start + pages);
            if (reservedEnd == 0) {
                return start;
            }
            start = freeSet().findRun(reservedEnd, pages);
        }
        return 0;
    }

    /** The end of the reserved run that overlaps this range; 0 if there is none. */
    private long endOfOverlappingListRun(long start, long end) {
        for (ListRun run : listRuns) {
            if (run.first < end && start < run.end) {
                return run.end;
            }
        }
        return 0;
    }

    @Override
    void onBecameFree(long[] pages) {
        if (pages.length > 0) {
            lowestRuns.onBecameFree(pages[0]);
        }
        // Each freed page may have created a run of a length that was missing. Measure each run
        // once.
        long measuredEnd = 0;
        for (long page : pages) {
            if (page >= measuredEnd) {
                long start = freeSet().runStart(page);
                measuredEnd = freeSet().nextAbsent(page, Long.MAX_VALUE);
                unavailableRunLength = Math.max(unavailableRunLength, measuredEnd - start + 1);
            }
        }
    }

    @Override
    public boolean hasRunBelow(long end, long pages) {
        long first = lowestRun(pages);
        return first != 0 && first + pages <= end;
    }

    /**
     * Makes allocations use the lowest pages, and gives up the runs reserved for the stored list,
     * which may be at the end of the file.
     */
    @Override
    public void preferLowest() {
        cursor = 2;
        spreadEnd = Long.MAX_VALUE;
        lowestRuns.forget();
        growing = false;
        avoidsSinglePages = false;
        storedList = null;
        for (ListRun run : listRuns) {
            run.first = 0;
            run.end = 0;
        }
    }

    @Override
    int extraPendingTransactions() {
        return 0;
    }
}

package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.tree.DeletionCost;
import java.io.IOException;

/**
 * Makes room for a commit, and makes one that adds data leave room for a later deletion, which
 * needs new pages before it frees old ones. Owned by the writer.
 */
public final class DeletionReserve {
    /** The pages on the paths to a few keys, and their neighbours. */
    private static final long PAGES_FOR_PATHS = 32;

    /** How many scattered free pages make up for each page of a run that the reserve lacks. */
    private static final long SCATTERED_PAGES_PER_RUN_PAGE = 4;

    /** A commit does not wait for a larger file to be read. A guess then stands for its pages. */
    private static final long MEASURED_BYTES_MAX = 256 << 20;

    private static final long GUESSED_BYTES = 32 << 20;

    // The cost of clearing is a sum over all buckets, although a transaction clears only one. With
    // many small buckets, it would be as large as the data.
    private static final long FILE_PAGES_PER_PAGE_TO_CLEAR = 16;
    private static final long BYTES_TO_CLEAR_IN_SMALL_FILE = 1 << 20;

    private final PageFile pageFile;
    private final long maxSizeBytes;
    private final boolean persistsFreelist;
    private final boolean followsBbolt;

    /** Until the file has been measured, this only covers what was written since it was opened. */
    private DeletionCost cost;

    private long guessedPages;

    /** At which size to ask next whether space is short. */
    private long nextCheckPages;

    public DeletionReserve(
            PageFile pageFile, long maxSizeBytes, boolean persistsFreelist, boolean followsBbolt) {
        this.pageFile = pageFile;
        this.maxSizeBytes = maxSizeBytes;
        this.persistsFreelist = persistsFreelist;
        this.followsBbolt = followsBbolt;
        this.cost = new DeletionCost(pageFile.pageSize());
    }

    /**
     * Extends the file for a commit that ends at page {@code end}, and allocates the reserve.
     *
     * @param hasPuts whether the caller has inserted or replaced anything
     * @param addedPages how many more pages the trees have than before
     * @param change the nodes that the commit adds and removes
     */
    public void makeRoom(
            Meta base,
            long end,
            boolean hasPuts,
            long addedPages,
            DeletionCost change,
            Freelist freelist)
            throws IOException {
        boolean addsData = hasPuts && addedPages >= 0;
        if (addsData && end >= nextCheckPages) {
            measureIfSpaceIsShort(base, end);
        }
        DeletionCost next = cost.plus(change);
        if (end > base.highWaterMark()) {
            if (addsData) {
                requireRoomBelowMaxSize(end, next);
            }
            pageFile.growTo(
                    end, addsData ? pages(end, next) : 0, pages(base.highWaterMark(), cost));
        } else if (addsData
                && (addedPages > 0 || pagesForCopies(end, next) > pagesForCopies(end, cost))) {
            keepAmongFreePages(end, next, freelist);
        }
    }

    /** Call this once the pages are written, because a refused value must not raise the reserve. */
    public void onWritten(DeletionCost change) {
        cost = cost.plus(change);
    }

    /** Reads the trees once, so that the reserve also covers what the file had when opened. */
    private void measureIfSpaceIsShort(Meta base, long end) {
        if (pageFile.hasRoomToDouble(end)) {
            nextCheckPages = end + end / 16 + 1;
            return;
        }
        nextCheckPages = Long.MAX_VALUE;
        if (base.highWaterMark() * pageFile.pageSize() > MEASURED_BYTES_MAX) {
            guessedPages = GUESSED_BYTES / pageFile.pageSize();
            return;
        }
        try {
            cost = DeletionCost.of(pageFile.pages(base.highWaterMark()), base.root());
        } catch (DatabaseException.Corrupted _) {
            // Damage in pages that the commit does not need is no reason to refuse it.
        }
    }

    /**
     * Throws if new data that fits into free pages leaves too little room for a deletion. Earlier
     * deletions may have extended the file into the reserve, and free pages must then replace it.
     */
    private void keepAmongFreePages(long end, DeletionCost next, Freelist freelist)
            throws IOException {
        long reserve = pages(end, next);
        long unused = freelist.freeCount() + freelist.pendingCount();
        long missing = reserve - unused;
        requireRoomBelowMaxSize(end - unused, next);
        // Scattered pages are of no use to a leaf of several. But small values must not be refused
        // when much is free.
        long run = next.pagesToDeleteAKey(followsBbolt);
        if (run > 2
                && unused < reserve + SCATTERED_PAGES_PER_RUN_PAGE * run
                && !freelist.hasRunBelow(end, run)) {
            requireRoomFor(end + next.pagesToDeleteALargestValue(followsBbolt));
            missing = Math.max(missing, run);
        }
        if (missing > 0) {
            pageFile.reserveAfter(end, missing, pages(end, cost));
        }
    }

    /** A large value may take the last room below the maximum, because deleting it needs little. */
    private void requireRoomBelowMaxSize(long end, DeletionCost content) {
        long forKey = content.pagesToDeleteALargestValue(followsBbolt);
        // A tiny file has short paths, and must not consist of its reserve.
        long forPaths = Math.min(pagesForPaths(end), maxSizeBytes / pageFile.pageSize() / 16);
        requireRoomFor(end + forPaths + forKey + pagesToClear(end, content) + guessedPages);
    }

    private void requireRoomFor(long pages) {
        if (!pageFile.hasRoomFor(pages)) {
            throw new DatabaseException.Full();
        }
    }

    /** How many new pages it may take to delete a few keys, or to clear or delete any bucket. */
    private long pages(long highWaterMark, DeletionCost content) {
        return pagesForPaths(highWaterMark) + pagesForCopies(highWaterMark, content);
    }

    private long pagesForPaths(long highWaterMark) {
        // The list may then have all pages. It has two runs that take turns, each with spare pages.
        long list =
                persistsFreelist
                        ? 3 * FreelistPage.pagesFor(highWaterMark, pageFile.pageSize())
                        : 0;
        return list + Math.min(highWaterMark, PAGES_FOR_PATHS);
    }

    private long pagesForCopies(long highWaterMark, DeletionCost content) {
        return content.pagesToDeleteAKey(followsBbolt)
                + pagesToClear(highWaterMark, content)
                + guessedPages;
    }

    private long pagesToClear(long highWaterMark, DeletionCost content) {
        return Math.min(
                content.pagesToClear(),
                Math.max(
                        highWaterMark / FILE_PAGES_PER_PAGE_TO_CLEAR,
                        BYTES_TO_CLEAR_IN_SMALL_FILE / pageFile.pageSize()));
    }
}

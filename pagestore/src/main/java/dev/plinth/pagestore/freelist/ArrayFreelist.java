package dev.plinth.pagestore.freelist;

/**
 * A list of free pages that allocates the lowest run of adjacent pages that is long enough. Page 0
 * is never free, so 0 means "none". It makes exactly the same choices as bbolt's array freelist, so
 * the same operations produce the same file.
 */
public final class ArrayFreelist extends Freelist {
    /** No page before this one is free. */
    private long searchStart;

    @Override
    long take(long pageCount) {
        if (pageCount > freeCount()) {
            return 0;
        }
        searchStart = freeSet().next(searchStart);
        long first = freeSet().findRun(searchStart, pageCount);
        return first == 0 ? 0 : removeFromFree(first, pageCount);
    }

    @Override
    void onBecameFree(long[] pages) {
        if (pages.length > 0) {
            searchStart = Math.min(searchStart, pages[0]);
        }
    }

    @Override
    public boolean hasRunBelow(long end, long pageCount) {
        long first = freeSet().findRun(searchStart, pageCount);
        return first != 0 && first + pageCount <= end;
    }

    /**
     * Like bbolt, this list waits one transaction longer than necessary before it reuses freed
     * pages.
     */
    @Override
    int extraPendingTransactions() {
        return 1;
    }
}

package dev.plinth.pagestore.freelist;

/**
 * A list of free pages that allocates the lowest run of adjacent pages that is long enough. Page 0
 * is never free, so 0 means "none". It makes exactly the same choices as bbolt's array freelist, so
 * the same operations produce the same file.
 */
public final class ArrayFreelist extends Freelist {
    /** No page before this one is free. */
    private long lowest;

    @Override
    long take(long pages) {
        if (pages > freeCount()) {
            return 0;
        }
        lowest = free().next(lowest);
        long first = free().findRun(lowest, pages);
        return first == 0 ? 0 : removeFromFree(first, pages);
    }

    @Override
    void becameFree(long[] pages) {
        if (pages.length > 0) {
            lowest = Math.min(lowest, pages[0]);
        }
    }

    @Override
    public boolean hasRunBelow(long end, long pages) {
        long first = free().findRun(lowest, pages);
        return first != 0 && first + pages <= end;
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

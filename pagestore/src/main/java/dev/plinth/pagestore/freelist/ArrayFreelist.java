package dev.plinth.pagestore.freelist;

/**
 * A list of free pages that allocates the lowest run of adjacent pages that is long enough. Page 0
 * is never free, so 0 means "none". It makes exactly the same choices as bbolt's array freelist, so
 * the same operations produce the same file.
 */
public final class ArrayFreelist extends Freelist {
    private final LowestRuns lowestRuns = new LowestRuns();

    @Override
    long take(long pageCount) {
        long first = pageCount > freeCount() ? 0 : lowestRun(pageCount);
        return first == 0 ? 0 : removeFromFree(first, pageCount);
    }

    private long lowestRun(long pageCount) {
        long first = freeSet().findRun(lowestRuns.searchStart(pageCount), pageCount);
        lowestRuns.onFound(pageCount, first);
        return first;
    }

    @Override
    void onBecameFree(long[] pages) {
        if (pages.length > 0) {
            lowestRuns.onBecameFree(pages[0]);
        }
    }

    @Override
    public boolean hasRunBelow(long end, long pageCount) {
        long first = lowestRun(pageCount);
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

package dev.plinth.pagestore.map;

/**
 * Measures how fragmented a database file's free pages are, for a {@link PageMap}. Adjacent free
 * pages form a run, and the runs are counted by size class: class 0 has the runs of 1 page, class 1
 * those of 2 to 3 pages, class 2 those of 4 to 7, and so on.
 */
final class FreeRuns {
    private static final int CLASSES = 32;

    private final long[] runs = new long[CLASSES];
    private final long[] pages = new long[CLASSES];
    private long runCount;
    private long pageCount;
    private long longest;

    /** Adds a run of at least one page. */
    void add(long length) {
        int sizeClass = 63 - Long.numberOfLeadingZeros(length);
        runs[sizeClass]++;
        pages[sizeClass] += length;
        runCount++;
        pageCount += length;
        longest = Math.max(longest, length);
    }

    /** Number of size classes, up to the largest one that occurs. */
    int sizeClassCount() {
        for (int i = CLASSES; i > 0; i--) {
            if (runs[i - 1] > 0) {
                return i;
            }
        }
        return 0;
    }

    /** Number of runs in a size class. */
    long runs(int sizeClass) {
        return runs[sizeClass];
    }

    /** Number of pages in all runs of a size class. */
    long pages(int sizeClass) {
        return pages[sizeClass];
    }

    long runCount() {
        return runCount;
    }

    long pageCount() {
        return pageCount;
    }

    long longest() {
        return longest;
    }
}

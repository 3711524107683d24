package dev.plinth.pagestore.map;

/**
 * Measures how fragmented a database file's free pages are, for a {@link PageMap}. Adjacent free
 * pages form a run, and this counts the runs by length, in powers of two.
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
    int classes() {
        for (int i = CLASSES; i > 0; i--) {
            if (runs[i - 1] > 0) {
                return i;
            }
        }
        return 0;
    }

    /**
     * Number of runs with at least 2 to the power of {@code sizeClass} pages and less than twice as
     * many.
     */
    long runs(int sizeClass) {
        return runs[sizeClass];
    }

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

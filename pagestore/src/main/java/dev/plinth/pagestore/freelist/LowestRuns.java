package dev.plinth.pagestore.freelist;

import java.util.Arrays;

/**
 * Remembers, for each length of a run, below which page no such run is free. Without that, each
 * search for the lowest run would pass all the shorter ones again.
 */
final class LowestRuns {
    /** Longer runs share the bound of this length. A search costs little beside writing them. */
    private static final int LENGTH_MAX = 32;

    /** A page beyond the end of every file. */
    private static final long NONE = (long) Integer.MAX_VALUE << 6;

    private final long[] bounds = new long[LENGTH_MAX + 1];

    /** Where to begin the search for the lowest run of this length. */
    long searchStart(long length) {
        return bounds[(int) Math.min(length, LENGTH_MAX)];
    }

    /** Records the result of such a search, which is 0 if there is no run. */
    void onFound(long length, long first) {
        if (length <= LENGTH_MAX) {
            bounds[(int) length] = first == 0 ? NONE : first;
        }
    }

    /** Records that pages from this one on have become free. */
    void onBecameFree(long lowestPage) {
        for (int length = 1; length <= LENGTH_MAX; length++) {
            bounds[length] = Math.clamp(lowestPage - length + 1, 0, bounds[length]);
        }
    }

    void forget() {
        Arrays.fill(bounds, 0);
    }
}

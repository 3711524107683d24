package dev.plinth.pagestore.check;

/**
 * A set of page ids, with one bit for each page of a file. It ignores ids outside the file, which a
 * damaged page may contain.
 */
final class PageBits {
    /** The number of pages in the file. */
    private final long pageCount;

    private final long[] words;

    PageBits(long pageCount) {
        this.pageCount = pageCount;
        words = new long[Math.toIntExact((pageCount >>> 6) + 1)];
    }

    boolean contains(long page) {
        return isInside(page) && (words[(int) (page >>> 6)] & 1L << page) != 0;
    }

    /** Sets a bit. Returns false if it was already set, or if the file has no such page. */
    boolean add(long page) {
        if (!isInside(page) || contains(page)) {
            return false;
        }
        words[(int) (page >>> 6)] |= 1L << page;
        return true;
    }

    private boolean isInside(long page) {
        return Long.compareUnsigned(page, pageCount) < 0;
    }
}

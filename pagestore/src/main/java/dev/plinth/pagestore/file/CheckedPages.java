package dev.plinth.pagestore.file;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/**
 * Remembers which pages have passed validation, so that each page is checked once and not on every
 * access. It stores one bit per page. Any thread may use this class, except for the methods marked
 * as writer-only.
 *
 * <p>A set bit means that this page and its overflow pages were validated, or that this process
 * wrote them. Pages that readers can see never change, so the bit remains correct until the writer
 * reuses the page. The writer then sets or clears the bit before it publishes the database's new
 * state.
 *
 * <p>Readers only set bits. All changes are atomic, so that a reader setting one bit cannot restore
 * a neighbouring bit that the writer has just cleared. When the writer replaces the array with a
 * longer one, a reader's bit may be lost in the old array; the page is then simply checked again.
 */
public final class CheckedPages {
    private static final VarHandle WORD = MethodHandles.arrayElementVarHandle(long[].class);

    /**
     * Page n has bit {@code n % 64} of word {@code n / 64}. Java's shifts of a long use only that
     * remainder.
     */
    private volatile long[] words = new long[16];

    private volatile boolean hasPages;
    private volatile Runnable onFirstAdd = () -> {};

    /** Sets a callback that runs, on any thread, when a page is added to the empty set. */
    public void onFirstAdd(Runnable callback) {
        onFirstAdd = callback;
    }

    /** Whether a page was added since the last {@link #clear}. */
    public boolean hasPages() {
        return hasPages;
    }

    /**
     * Whether the page is already validated. Every page access asks this, so it uses a cheap opaque
     * read. That is enough, because the writer publishes a state only after it has changed the
     * bits.
     */
    public boolean contains(long page) {
        long[] current = words;
        long word = page >>> 6;
        return word >= 0
                && word < current.length
                && ((long) WORD.getOpaque(current, (int) word) & 1L << page) != 0;
    }

    /** Marks the page as validated. */
    public void add(long page) {
        addGroup(page, 1L << page);
    }

    /** Marks those of the 64 pages that share a word with {@code page} whose bits are set. */
    void addGroup(long page, long bits) {
        long[] current = words;
        if (page >>> 6 < current.length) {
            WORD.getAndBitwiseOr(current, (int) (page >>> 6), bits);
        }
        if (!hasPages) {
            hasPages = true;
            onFirstAdd.run();
        }
    }

    /** Marks the page as not validated, because its content has changed. Writer-only. */
    public void remove(long page) {
        long[] current = words;
        if (page >>> 6 < current.length) {
            WORD.getAndBitwiseAnd(current, (int) (page >>> 6), ~(1L << page));
        }
    }

    /** Makes every page need a new check. */
    public void clear() {
        // Reset the flag before the bits. A concurrent add then either loses its bit, or sets the
        // flag again and runs the callback.
        hasPages = false;
        long[] current = words;
        for (int i = 0; i < current.length; i++) {
            WORD.setOpaque(current, i, 0L);
        }
    }

    /** Makes room for pages below {@code highWaterMark}. Writer-only. */
    public void ensureCapacity(long highWaterMark) {
        long[] current = words;
        long needed = (highWaterMark >>> 6) + 1;
        if (needed > current.length) {
            long[] longer = new long[Math.toIntExact(Math.max(needed, current.length * 3L / 2))];
            for (int i = 0; i < current.length; i++) {
                longer[i] = (long) WORD.getVolatile(current, i);
            }
            words = longer;
        }
    }
}

package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * The tree pages of one committed state, read through a mapping of the file. Immutable.
 *
 * <p>All access to a page goes through {@link #locate}. A <em>run</em> is a page together with its
 * overflow pages. The first access validates the whole run: its checksums, id, type and length, and
 * that each element is inside it. After that, accessors can rely on the page's counts, positions
 * and sizes. Before that, we trust nothing in the file: invalid content causes a {@link
 * DatabaseException.Corrupted}, never an access outside the mapping.
 */
public final class Pages {
    /**
     * The most levels that one tree can have. A deeper tree must contain a cycle, because each
     * level at least doubles the number of pages.
     */
    public static final int DEPTH_MAX = 64;

    private final MemorySegment map;
    private final int pageSize;
    private final long highWaterMark;
    private final CheckedPages checked;
    private final PageSums checksums;
    private final PageRules rules;
    private final PageCache cache;
    private final PageLoader loader;

    /**
     * Creates a view of the first {@code highWaterMark} pages, which are those of the state.
     *
     * @param fileBytes length of the file; pages after its end are never accessed
     */
    public Pages(
            Path file,
            MemorySegment map,
            int pageSize,
            long highWaterMark,
            long fileBytes,
            CheckedPages checked,
            PageSums checksums,
            PageCache cache,
            PageLoader loader,
            boolean verifyKeyOrder) {

        this.map = map;
        this.pageSize = pageSize;
        this.highWaterMark = highWaterMark;
        long pagesInFile = Math.min(fileBytes, map.byteSize()) / pageSize;
        this.checked = checked;
        this.checksums = checksums;
        this.cache = cache;
        this.loader = loader;
        this.rules =
                new PageRules(
                        file, pageSize, highWaterMark, pagesInFile, checksums, verifyKeyOrder);
    }

    /** The mapping. Page n starts at n times the page size. */
    public MemorySegment map() {
        return map;
    }

    public int pageSize() {
        return pageSize;
    }

    public long highWaterMark() {
        return highWaterMark;
    }

    /** The first page that this view cannot read, because the file or the state ends. */
    public long readableEnd() {
        return rules.readableEnd();
    }

    /**
     * The offset of a branch or leaf page in {@link #map}.
     *
     * @throws DatabaseException.Corrupted if the page is invalid
     */
    public long locate(long page) {
        return locate(page, /* mayWait= */ true);
    }

    /**
     * Like {@link #locate(long)}, for a caller that may have no time for the device.
     *
     * @throws NotCachedException if the {@link PageLoader} would have to wait, and may not
     */
    public long locate(long page, boolean mayWait) {
        if (!checked.contains(page)) {
            if (mayWait) {
                fetchIfNeeded(page);
            }
            check(page, mayWait);
        }
        return page * pageSize;
    }

    /**
     * Lets the {@link PageLoader} load the bytes between two offsets, which are in a page that was
     * located some time ago.
     */
    public void requireInMemory(long from, long to, boolean mayWait) {
        if (loader.isEnabled() && from < to) {
            long first = from / pageSize;
            loader.require(first, Math.ceilDiv(to, pageSize) - first, mayWait);
        }
    }

    /** If the file does not fit into the page cache, loads just this run, without read-ahead. */
    private void fetchIfNeeded(long page) {
        rules.requireReadable(page);
        if (cache.needsFetch(page)) {
            cache.fetch(page * pageSize, pageSize);
            cache.fetch((page + 1) * pageSize, (runLength(validateRunHeader(page)) - 1) * pageSize);
        }
    }

    /** Whether pages have checksums, so that a reader can tell damaged ones from intact ones. */
    public boolean hasChecksums() {
        return !checksums.isEmpty();
    }

    /**
     * Verifies the checksum of each wanted page that has one, and passes each mismatch to {@code
     * onDamage}.
     */
    public void findDamage(LongPredicate isWanted, Consumer<DatabaseException.Corrupted> onDamage) {
        // Pages 0 and 1 are the meta pages.
        for (long page = 2; page < readableEnd(); page++) {
            if (isWanted.test(page) && !checksums.matches(page, map, page * pageSize)) {
                // An overflow page has no header, and so no keys that we could name.
                boolean hasHeader = PageHeader.id(map, page * pageSize) == page;
                onDamage.accept(
                        checksums.reportDamage(
                                page,
                                hasHeader
                                        ? map.asSlice(page * pageSize, pageSize)
                                        : MemorySegment.NULL));
            }
        }
    }

    /** Whether the page cache can hold the file, as far as the database has been told. */
    public boolean fitsInMemory() {
        return !cache.isFileTooLarge();
    }

    /** Whether the page has been validated lately, so that {@link #locate} need not read it. */
    public boolean isChecked(long page) {
        return checked.contains(page);
    }

    /** Number of pages in the run at an offset that {@link #locate} returned. */
    public long runLength(long offset) {
        return PageHeader.overflow(map, offset) + 1;
    }

    /** Validates a readable branch or leaf. */
    void check(long page, boolean mayWait) {
        if (loader.isEnabled()) {
            rules.requireReadable(page);
            loader.require(page, 1, mayWait);
            // The header is not validated yet, so it may claim any length.
            long runPages = Math.min(runLength(page * pageSize), readableEnd() - page);
            loader.require(page + 1, runPages - 1, mayWait);
        }
        rules.requireTreePage(map, page * pageSize, page);
        checked.add(page);
    }

    /**
     * Compares pages with their checksums, even if they have passed a check.
     *
     * @throws DatabaseException.Corrupted if one of them is damaged
     */
    public void recheck(long first, long count) {
        try {
            checksums.requireMatch(first, count, map, first * pageSize);
        } catch (DatabaseException.Corrupted e) {
            // The next reader then fails before it uses the page.
            checked.clear();
            throw e;
        }
    }

    /**
     * Checks that the page is inside the state and the file, has the right id, and that its run
     * ends inside both.
     *
     * @return the offset of the page
     */
    public long validateRunHeader(long page) {
        rules.requireReadable(page);
        loader.require(page, 1, /* mayWait= */ true);
        rules.requireValidHeader(map, page * pageSize, page);
        return page * pageSize;
    }

    /** Checks that an inline bucket is a leaf page of at most {@code length} bytes. */
    public void validateInline(long page, long offset, long length) {
        rules.requireInline(map, offset, length, page);
    }

    /**
     * The validation rules for this state's pages. They also apply to pages that were read without
     * the mapping.
     */
    public PageRules rules() {
        return rules;
    }

    public DatabaseException.Corrupted corrupted(long page, String finding) {
        return rules.corrupted(page, finding);
    }
}

package dev.plinth.pagestore.file;

import dev.plinth.walio.io.Mapping;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Keeps a long scan from filling the page cache, if the database file is larger than the memory
 * ({@link PageCache}). It reads ahead as long as the scan goes through the file in order, forwards
 * or backwards, and drops the pages that the scan has left behind. Pages that were in the cache
 * before stay there. Only one thread at a time may use it.
 */
public final class ScanWindow implements AutoCloseable {
    private static final long AHEAD_BYTES_MAX = 2 << 20;

    /**
     * How much stays cached behind the scan. A write transaction reads the pages that it has
     * changed once more, for its commit.
     */
    private static final long KEPT_BYTES_MAX = 16 << 20;

    /**
     * A longer jump ends a <em>sequence</em>, which is a series of reads in the order of the file.
     */
    private static final long GAP_BYTES_MAX = 256 << 10;

    private final PageCache cache;
    private final Queue<Mapping.Range> kept = new ArrayDeque<>();
    private long keptBytes;

    // The range that the scan has needed last.
    private long lastStart;
    private long lastEnd;

    // The range that has been loaded for the current sequence, and how much the scan has needed.
    private long loadedStart;
    private long loadedEnd;
    private long neededBytes;

    public ScanWindow(PageCache cache) {
        this.cache = cache;
    }

    /**
     * Returns a page's offset like {@link Pages#locate}, but reads the page through this window.
     */
    public long locate(Pages pages, long page) {
        if (cache.isTooSmall() && !pages.isChecked(page)) {
            pages.rules().requireReadable(page);
            long offset = page * pages.pageSize();
            need(offset, pages.pageSize());
            long overflow = pages.runLength(pages.validateRun(page)) - 1;
            need(offset + pages.pageSize(), overflow * pages.pageSize());
            pages.check(page);
        }
        return pages.locate(page);
    }

    /**
     * Starts to load a range of the file, and what lies ahead of it. Call this before the scan
     * reads the range.
     */
    public void need(long start, long length) {
        if (length == 0 || !cache.isTooSmall()) {
            return;
        }
        long end = start + length;
        if (start > lastEnd + GAP_BYTES_MAX || end < lastStart - GAP_BYTES_MAX) {
            lastStart = start;
            loadedStart = start;
            loadedEnd = start;
            neededBytes = 0;
        }
        // The read-ahead grows with the sequence. Load more, in the scan's direction, once less
        // than half of it is left.
        long ahead = Math.min(AHEAD_BYTES_MAX, neededBytes);
        if (start < lastStart && start - ahead / 2 < loadedStart) {
            read(start - ahead, loadedStart);
            loadedStart = start - ahead;
        } else if (start >= lastStart && end + ahead / 2 > loadedEnd) {
            read(loadedEnd, end + ahead);
            loadedEnd = end + ahead;
        }
        neededBytes += length;
        lastStart = start;
        lastEnd = end;
    }

    private void read(long from, long to) {
        keepAtMost(KEPT_BYTES_MAX);
        for (Mapping.Range range : cache.missing(from, to)) {
            cache.fetch(range.offset(), range.length());
            kept.add(range);
            keptBytes += range.length();
        }
    }

    private void keepAtMost(long bytes) {
        while (keptBytes > bytes) {
            Mapping.Range oldest = kept.remove();
            keptBytes -= oldest.length();
            cache.drop(oldest);
        }
    }

    /** Drops the remaining pages that this window has loaded. The file must still be open. */
    @Override
    public void close() {
        keepAtMost(0);
    }
}

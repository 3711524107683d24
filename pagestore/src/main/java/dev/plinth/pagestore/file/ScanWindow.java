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
    private static final long READ_AHEAD_BYTES_MAX = 2 << 20;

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
    private final Queue<Mapping.Range> loadedRanges = new ArrayDeque<>();
    private long keptBytes;

    // The range of the last call of prefetch.
    private long lastStart;
    private long lastEnd;

    // The range that has been loaded for the current sequence, and how many bytes the scan has
    // asked for in that sequence.
    private long loadedStart;
    private long loadedEnd;
    private long sequenceBytes;

    public ScanWindow(PageCache cache) {
        this.cache = cache;
    }

    /**
     * Returns a page's offset like {@link Pages#locate}, but reads the page through this window.
     */
    public long locate(Pages pages, long page) {
        if (cache.isFileTooLarge() && !pages.isChecked(page)) {
            pages.rules().requireReadable(page);
            long offset = page * pages.pageSize();
            // Load the page itself first, because its header says how many overflow pages follow.
            prefetch(offset, pages.pageSize());
            long overflowPages = pages.runLength(pages.validateRunHeader(page)) - 1;
            prefetch(offset + pages.pageSize(), overflowPages * pages.pageSize());
            pages.check(page, /* mayWait= */ true);
        }
        return pages.locate(page);
    }

    /**
     * Starts to load a range of the file, and what lies ahead of it. Call this before the scan
     * reads the range.
     */
    public void prefetch(long start, long length) {
        if (length == 0 || !cache.isFileTooLarge()) {
            return;
        }
        long end = start + length;
        if (start > lastEnd + GAP_BYTES_MAX || end < lastStart - GAP_BYTES_MAX) {
            lastStart = start;
            loadedStart = start;
            loadedEnd = start;
            sequenceBytes = 0;
        }
        // The read-ahead grows with the sequence. Load more, in the scan's direction, once less
        // than half of it is left.
        long ahead = Math.min(READ_AHEAD_BYTES_MAX, sequenceBytes);
        if (start < lastStart && start - ahead / 2 < loadedStart) {
            load(start - ahead, loadedStart);
            loadedStart = start - ahead;
        } else if (start >= lastStart && end + ahead / 2 > loadedEnd) {
            load(loadedEnd, end + ahead);
            loadedEnd = end + ahead;
        }
        sequenceBytes += length;
        lastStart = start;
        lastEnd = end;
    }

    private void load(long from, long to) {
        keepAtMost(KEPT_BYTES_MAX);
        for (Mapping.Range range : cache.uncachedRanges(from, to)) {
            cache.fetch(range.offset(), range.length());
            loadedRanges.add(range);
            keptBytes += range.length();
        }
    }

    private void keepAtMost(long bytes) {
        while (keptBytes > bytes) {
            Mapping.Range oldest = loadedRanges.remove();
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

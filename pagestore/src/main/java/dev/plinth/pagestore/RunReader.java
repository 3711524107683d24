package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageRules;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * Reads runs of pages for {@link PageScrub} and validates them. It reads from the file into its own
 * buffer, bypassing the mapping. A run is a page with the overflow pages that continue it. If the
 * caller needs the following pages next, they are read at the same time. The caller must keep a
 * read transaction open, so that the pages do not change.
 *
 * <p>A run that is too long for the buffer is a single huge value. It is read in pieces, to make
 * sure that the device can read it, and its structure is checked in the mapping.
 *
 * <p>Use an object from one thread. A run is valid until the next {@link #load}.
 */
final class RunReader implements AutoCloseable {
    /** How many bytes to read at a time. */
    static final int WINDOW_BYTES = 256 << 10;

    private static final int RUN_BYTES_MAX = 16 << 20;
    private static final int ALIGNMENT_MIN = 4096;

    private final DiskFile file;
    private final Pages pages;
    private final PageRules rules;
    private final int pageSize;

    /**
     * The alignment of {@link #window}. It suffices for direct I/O, which the caller only uses if
     * the required alignment divides the page size.
     */
    private final int alignment;

    private Arena arena = Arena.ofConfined();

    /** The buffer. It holds {@link #pageCount} pages, beginning with {@link #firstPage}. */
    private MemorySegment window;

    private long firstPage;
    private long pageCount;
    private long totalBytesRead;

    private MemorySegment bytes;
    private long offset;

    RunReader(DiskFile file, Pages pages) {
        this.file = file;
        this.pages = pages;
        this.rules = pages.rules();
        this.pageSize = pages.pageSize();
        this.alignment = Math.max(ALIGNMENT_MIN, pageSize);
        this.window = arena.allocate(Math.max(WINDOW_BYTES, pageSize), alignment);
        this.bytes = window;
    }

    /** How many pages fit into one read. */
    long windowPages() {
        return WINDOW_BYTES / pageSize;
    }

    /**
     * Reads and checks a branch or leaf.
     *
     * @param readAheadPages how many pages, beginning with this one, to read at once; 1 for just
     *     this one
     * @throws DatabaseException.Corrupted if the page is not a valid branch or leaf
     */
    void load(long page, long readAheadPages) throws IOException {
        rules.requireReadable(page);
        if (!windowContains(page, 1)) {
            fetch(page, Math.min(readAheadPages, rules.readableEnd() - page));
        }
        bytes = window;
        offset = (page - firstPage) * pageSize;
        rules.requireValidHeader(bytes, offset, page);
        long runPages = PageHeader.overflow(bytes, offset) + 1;
        if (runPages * pageSize > RUN_BYTES_MAX) {
            readAndDiscard(page, runPages);
            bytes = pages.map();
            offset = page * pageSize;
        } else if (!windowContains(page, runPages)) {
            fetch(page, runPages);
            bytes = window;
            offset = 0;
        }
        rules.requireTreePage(bytes, offset, page);
    }

    private boolean windowContains(long page, long runPages) {
        return page >= firstPage && page + runPages <= firstPage + pageCount;
    }

    private void fetch(long page, long wantedPages) throws IOException {
        long wantedBytes = Math.max(1, wantedPages) * pageSize;
        if (wantedBytes > window.byteSize()) {
            arena.close();
            arena = Arena.ofConfined();
            window = arena.allocate(wantedBytes, alignment);
        }
        pageCount = 0;
        firstPage = page;
        long read = file.pread(window.asSlice(0, wantedBytes), page * pageSize);
        totalBytesRead += read;
        pageCount = read / pageSize;
        if (pageCount == 0) {
            throw pages.corrupted(page, "page beyond the end of the file");
        }
    }

    /**
     * Reads a huge run piece by piece and keeps nothing, only to see that the device can read it.
     */
    private void readAndDiscard(long page, long runPages) throws IOException {
        for (long done = 0; done < runPages; done += pageCount) {
            fetch(page + done, Math.min(windowPages(), runPages - done));
        }
        pageCount = 0;
    }

    /** The memory that contains the last run loaded, at {@link #offset}. */
    MemorySegment bytes() {
        return bytes;
    }

    long offset() {
        return offset;
    }

    long totalBytesRead() {
        return totalBytesRead;
    }

    @Override
    public void close() {
        arena.close();
    }
}

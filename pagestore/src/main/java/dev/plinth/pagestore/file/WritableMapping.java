package dev.plinth.pagestore.file;

import dev.plinth.pagestore.options.Durability;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A second, writable mapping of the database file. A large commit without a sync builds its pages
 * directly in this mapping, wherever it reuses free pages of the file. Otherwise, each scattered
 * page costs a copy and a system call, and these dominate when many keys are inserted in random
 * order. Readers never get this mapping. Owned by the writer.
 *
 * <p>It only helps with {@link Durability#NEVER}. When the kernel writes a page to the device, it
 * makes the page read-only again, and the page fault of the next change costs as much as a system
 * call.
 *
 * <p>The kernel may treat all pages of a folio (a group of pages that it caches as one unit) as
 * dirty after a write to one of them. So a commit uses the mapping in only two cases. Either
 * commits are changing a large part of the file, and the other pages would soon be dirty anyway. Or
 * so much is free that the commit's pages are close together.
 */
public final class WritableMapping implements AutoCloseable {
    /** A smaller commit gains too little to be worth a mapping. */
    private static final long PAGES_MIN = 128;

    // A commit uses the mapping if at least 1/4 of the file is free. It also does if it changes at
    // least 1/64 of the file, and at least 1/8 has been written since the last sync.
    private static final long FILE_PAGES_PER_CHANGED_PAGE = 64;
    private static final long FILE_PAGES_PER_UNSYNCED_PAGE = 8;
    private static final long FILE_PAGES_PER_FREE_PAGE = 4;

    private final PageFile pageFile;
    private boolean isEnabled;
    private @Nullable Mapping mapping;

    /** What {@link PageFile#syncCount} was at the last commit. */
    private int lastSyncCount;

    /** About how many pages the commits have written since the last sync. */
    private long unsyncedPages;

    public WritableMapping(PageFile pageFile, Durability durability) {
        this.pageFile = pageFile;
        this.isEnabled = durability == Durability.NEVER;
    }

    /**
     * Returns the writable mapping of the first {@code highWaterMark} pages, for a commit that will
     * write about {@code pages}. Null if the commit should use write calls.
     */
    public @Nullable MemorySegment forCommit(long pages, long freePages, long highWaterMark) {
        if (lastSyncCount != pageFile.syncCount()) {
            // After a sync, each mapped page would fault again. In a new mapping, one fault can map
            // a whole folio.
            close();
            lastSyncCount = pageFile.syncCount();
            unsyncedPages = 0;
        }
        unsyncedPages += pages;
        boolean isWidespread =
                pages >= highWaterMark / FILE_PAGES_PER_CHANGED_PAGE
                        && unsyncedPages >= highWaterMark / FILE_PAGES_PER_UNSYNCED_PAGE;
        boolean hasManyFreePages = freePages >= highWaterMark / FILE_PAGES_PER_FREE_PAGE;
        if (!isEnabled || pages < PAGES_MIN || !(isWidespread || hasManyFreePages)) {
            return null;
        }
        // Do not use the mapping with checksums, because a page and its checksum must change
        // together. Nor use it if the file is larger than the page cache, because each fault could
        // read from the device.
        if (!pageFile.checksums().isEmpty() || pageFile.cache().isFileTooLarge()) {
            return null;
        }
        long bytes = highWaterMark * pageFile.pageSize();
        if (mapping == null || mapping.segment().byteSize() < bytes) {
            close();
            mapping = mapOrNull(2 * bytes); // with room for the file to grow
            isEnabled = mapping != null;
        }
        return mapping == null ? null : mapping.segment().asSlice(0, bytes);
    }

    private @Nullable Mapping mapOrNull(long bytes) {
        try {
            return pageFile.file().mapForOverwriting(bytes);
        } catch (IOException _) {
            // Write calls do the same work, on any file system and without address space.
            return null;
        }
    }

    @Override
    public void close() {
        if (mapping != null) {
            mapping.close();
            mapping = null;
        }
    }
}

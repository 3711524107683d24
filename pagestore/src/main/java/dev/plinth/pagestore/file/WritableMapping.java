package dev.plinth.pagestore.file;

import dev.plinth.pagestore.options.Durability;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A second, writable mapping of the database file. A large commit without a sync builds those of
 * its pages directly in it that reuse free pages of the file. Scattered pages otherwise take a copy
 * and a system call each, which is most of the time of a load in random order. Readers never get
 * this mapping. Owned by the writer.
 *
 * <p>It only helps with {@link Durability#NEVER}. When the kernel writes a page to the device, it
 * makes the page read-only again, and the page fault of the next change costs as much as a system
 * call.
 *
 * <p>The kernel may treat all pages of a folio (a group of pages that it caches as one unit) as
 * dirty after a write to one of them. So a commit only uses the mapping if commits are changing a
 * large part of the file, so that the other pages would soon be dirty anyway, or if so much is free
 * that its pages are close together.
 */
public final class WritableMapping implements AutoCloseable {
    /** A smaller commit gains too little to be worth a mapping. */
    private static final long PAGES_MIN = 128;

    // A commit uses the mapping if it changes 1/64 of the file and 1/8 is unsynced, or if 1/4 is
    // free.
    private static final long FILE_PAGES_PER_CHANGED_PAGE = 64;
    private static final long FILE_PAGES_PER_UNSYNCED_PAGE = 8;
    private static final long FILE_PAGES_PER_FREE_PAGE = 4;

    private final PageFile pageFile;
    private boolean isPossible;
    private @Nullable Mapping mapping;

    /** What {@link PageFile#syncs} was at the last commit. */
    private int syncs;

    /** About how many pages the commits have written since the last sync. */
    private long unsyncedPages;

    public WritableMapping(PageFile pageFile, Durability durability) {
        this.pageFile = pageFile;
        this.isPossible = durability == Durability.NEVER;
    }

    /**
     * Returns the writable mapping of the first {@code highWaterMark} pages, for a commit that will
     * write about {@code pages}. Null if the commit should use write calls.
     */
    public @Nullable MemorySegment forCommit(long pages, long freePages, long highWaterMark) {
        if (syncs != pageFile.syncs()) {
            // After a sync, each mapped page would fault again. In a new mapping, one fault can map
            // a whole folio.
            close();
            syncs = pageFile.syncs();
            unsyncedPages = 0;
        }
        unsyncedPages += pages;
        boolean isWidespread =
                pages >= highWaterMark / FILE_PAGES_PER_CHANGED_PAGE
                        && unsyncedPages >= highWaterMark / FILE_PAGES_PER_UNSYNCED_PAGE;
        boolean isDense = freePages >= highWaterMark / FILE_PAGES_PER_FREE_PAGE;
        if (!isPossible || pages < PAGES_MIN || !(isWidespread || isDense)) {
            return null;
        }
        // Do not use the mapping with checksums, because a page and its checksum must change
        // together. Nor use it if the file is larger than the page cache, because each fault could
        // read from the device.
        if (!pageFile.sums().isEmpty() || pageFile.cache().isTooSmall()) {
            return null;
        }
        long bytes = highWaterMark * pageFile.pageSize();
        if (mapping == null || mapping.segment().byteSize() < bytes) {
            close();
            mapping = mapOrNull(2 * bytes); // with room for the file to grow
            isPossible = mapping != null;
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

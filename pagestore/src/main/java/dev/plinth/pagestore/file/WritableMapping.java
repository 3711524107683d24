package dev.plinth.pagestore.file;

import dev.plinth.pagestore.options.Durability;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A second, writable mapping of the database file. A large commit without a sync builds its pages
 * directly in it, where they go to free pages of the file. Scattered pages otherwise take a copy
 * and a system call each, which is most of the time of a load in random order. Readers never get
 * this mapping. Owned by the writer.
 *
 * <p>It only pays for {@link Durability#NEVER}, because the kernel protects a page again when it
 * writes it to the device, and the fault that follows costs as much as the call.
 *
 * <p>The kernel may treat all pages of a folio as dirty after a write to one of them. So a commit
 * only uses the mapping if commits are changing a large part of the file, so that the other pages
 * would soon be dirty anyway, or if so much is free that its pages are close together.
 */
public final class WritableMapping implements AutoCloseable {
    /** A smaller commit gains too little to be worth a mapping. */
    private static final long PAGES_MIN = 128;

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
     * The writable mapping up to the high water mark, for a commit that will write about {@code
     * pages}. Null if the commit should use write calls.
     */
    public @Nullable MemorySegment forCommit(long pages, long freePages, long highWaterMark) {
        if (syncs != pageFile.syncs()) {
            // Each mapped page would fault now. In a new mapping, one fault can map a whole folio.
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
        // A page and its checksum must change together.
        if (!pageFile.sums().isEmpty() || pageFile.cache().isTooSmall()) {
            return null;
        }
        long bytes = highWaterMark * pageFile.pageSize();
        if (mapping == null || mapping.segment().byteSize() < bytes) {
            close();
            mapping = mapOrNull(2 * bytes);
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

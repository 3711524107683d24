package dev.plinth.pagestore.tree;

import java.lang.foreign.MemorySegment;

/**
 * Allocates pages for a commit and receives their content. The write transaction implements it;
 * tests use one without a file.
 */
public interface PageSink {
    /**
     * Allocates a run of adjacent pages and a buffer for its content, which is initially undefined.
     *
     * @return the id of the first page
     */
    long allocate(long pages);

    /** The buffer of the last run that {@link #allocate} returned. */
    MemorySegment buffer();

    /** Offset of that run in {@link #buffer}. */
    long bufferOffset();

    /** Says that this run now has its content, as for {@link DeletionCost#addRun}. */
    void onFilled(MemorySegment bytes, long offset, long pages, boolean hasNewBuckets);

    /**
     * Marks a run of pages of the committed state as free in the state that this commit creates.
     */
    void free(long page, long pages);
}

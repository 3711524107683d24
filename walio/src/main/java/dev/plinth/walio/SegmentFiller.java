package dev.plinth.walio;

import java.io.IOException;

/**
 * The work of a log's filler thread, for a caller that runs it on threads of its own: it prepares
 * the next segment and frees old ones. The log never waits for a turn. If it needs a segment that
 * is not ready, it finishes that itself. Any thread.
 */
public final class SegmentFiller {
    private final SegmentAllocator allocator;

    SegmentFiller(SegmentAllocator allocator) {
        this.allocator = allocator;
    }

    /**
     * Does a small piece of work, which may wait for the disk.
     *
     * @return false if none was due
     * @throws IOException if the disk has failed; the log then gets no further segment
     */
    public boolean doWork() throws IOException {
        return allocator.step();
    }

    /** How long the caller may sleep after a turn without work, unless the log wakes it. */
    public long idleNanosMax() {
        return allocator.idleNanosMax();
    }
}

package dev.plinth.walio;

import java.io.IOException;

/**
 * Lets a caller run the background work of a write-ahead log on its own threads, so that many logs
 * can share a few threads. That work prepares the next segment and frees the space of old ones. The
 * log never waits for the caller's next {@link #doWork}: if it needs a segment that is not ready,
 * it finishes that segment itself. Any thread may use this class.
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

    /**
     * How long the caller may sleep after {@link #doWork} has returned false, unless the log wakes
     * it.
     */
    public long idleNanosMax() {
        return allocator.idleNanosMax();
    }
}

package dev.plinth.keyspaces.links;

import java.util.concurrent.atomic.AtomicLong;

/**
 * A common limit for the raft messages of all keyspaces that are buffered in the links (the
 * connections between members). Once it is reached, each keyspace can still have one message
 * waiting, or a few small ones. So keyspaces that are stuck do not stop the others. Any thread may
 * use it.
 */
final class LinkBufferLimit {
    /**
     * A keyspace that holds less than this may add a message, even if the total is at the limit.
     */
    private static final long GUARANTEED_BYTES = 64 << 10;

    private final long bytesMax;
    private final AtomicLong totalBytes = new AtomicLong();

    LinkBufferLimit(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    long bytes() {
        return totalBytes.get();
    }

    /** Counts the waiting bytes of one keyspace. */
    final class Share {
        private long heldBytes;
        private boolean isClosed;

        synchronized boolean isFull() {
            return heldBytes >= GUARANTEED_BYTES && totalBytes.get() >= bytesMax;
        }

        /** Counts bytes that wait. A negative number gives bytes back. */
        synchronized void add(long bytes) {
            if (!isClosed && bytes != 0) {
                heldBytes += bytes;
                totalBytes.addAndGet(bytes);
            }
        }

        /** Gives everything back. */
        synchronized void close() {
            add(-heldBytes);
            isClosed = true;
        }
    }
}

package dev.plinth.keyspaces.links;

import java.util.concurrent.atomic.AtomicLong;

/**
 * A limit for the data that waits in the links of all keyspaces. Once it is reached, each keyspace
 * can still have one message waiting, or a few small ones. So keyspaces that are stuck do not stop
 * the others. Any thread may use it.
 */
final class LinkBufferLimit {
    /**
     * A keyspace that holds less than this may add a message, even if the total is at the limit.
     */
    private static final long ALWAYS_BYTES = 64 << 10;

    private final long bytesMax;
    private final AtomicLong total = new AtomicLong();

    LinkBufferLimit(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    long bytes() {
        return total.get();
    }

    /** Counts the waiting bytes of one keyspace. */
    final class Share {
        private long held;
        private boolean isClosed;

        synchronized boolean isFull() {
            return held >= ALWAYS_BYTES && total.get() >= bytesMax;
        }

        /** Counts bytes that wait. A negative number gives bytes back. */
        synchronized void add(long bytes) {
            if (!isClosed && bytes != 0) {
                held += bytes;
                total.addAndGet(bytes);
            }
        }

        /** Gives everything back. */
        synchronized void close() {
            add(-held);
            isClosed = true;
        }
    }
}

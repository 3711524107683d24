package dev.plinth.server.state.apply;

import java.util.concurrent.atomic.AtomicLong;

/** Counts the applied requests that other members have proposed. Any thread may read it. */
public final class RemoteWriteCounter {
    /** A request's ID begins with 16 bits of its member's ID. */
    private static final int MEMBER_SHIFT = 48;

    private static final long UNKNOWN = -1;

    private final AtomicLong entries = new AtomicLong();
    private final AtomicLong bytes = new AtomicLong();
    private volatile long ownIdPrefix = UNKNOWN;

    /**
     * Begins to count. The argument is the ID of any request of this member, from which the counter
     * learns to recognize this member's own requests.
     */
    public void startCounting(long ownRequestId) {
        ownIdPrefix = ownRequestId >>> MEMBER_SHIFT;
    }

    /** Counts a request if another member has proposed it. Only the apply loop may call this. */
    void countIfRemote(long requestId, int requestBytes) {
        long own = ownIdPrefix;
        if (own != UNKNOWN && requestId >>> MEMBER_SHIFT != own) {
            entries.lazySet(entries.get() + 1);
            bytes.lazySet(bytes.get() + requestBytes);
        }
    }

    public long entries() {
        return entries.get();
    }

    public long bytes() {
        return bytes.get();
    }
}

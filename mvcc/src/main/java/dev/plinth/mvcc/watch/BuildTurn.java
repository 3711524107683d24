package dev.plinth.mvcc.watch;

import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Lets the hubs that share a heap build the events of long revisions one at a time, in the order in
 * which they ask. A hub has the turn only within one call of {@link WatchHub#doWork}, so no client
 * can prolong it. Any thread; nothing here waits.
 */
public final class BuildTurn {
    /** A hub that does not come for its turn may have been closed, so it loses its place. */
    static final long CLAIM_NANOS = 1_000_000_000L;

    private final SequencedSet<Runnable> waiters = new LinkedHashSet<>();
    private boolean isTaken;

    /** Whether the turn has been found free, while the first waiter was away. */
    private boolean isUnclaimed;

    private long unclaimedSinceNanos;

    /** Creates a turn that nobody has. */
    public BuildTurn() {}

    /**
     * Takes the turn, or a place in the queue. The caller must then ask again from time to time.
     *
     * @param waiter stands for the caller, and runs when it is next
     */
    synchronized boolean tryTake(Runnable waiter, long nowNanos) {
        waiters.add(waiter);
        if (isTaken) {
            return false;
        }
        if (!waiters.getFirst().equals(waiter)) {
            if (!isUnclaimed) {
                isUnclaimed = true;
                unclaimedSinceNanos = nowNanos;
            }
            if (nowNanos - unclaimedSinceNanos < CLAIM_NANOS) {
                return false;
            }
            waiters.removeFirst();
        }
        waiters.remove(waiter);
        isUnclaimed = false;
        isTaken = true;
        return true;
    }

    void release() {
        Runnable next;
        synchronized (this) {
            isTaken = false;
            if (waiters.isEmpty()) {
                return;
            }
            next = waiters.getFirst();
        }
        next.run();
    }
}

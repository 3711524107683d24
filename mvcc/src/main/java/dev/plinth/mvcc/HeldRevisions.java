package dev.plinth.mvcc;

import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the {@linkplain HeldRevision revisions} that responses in progress still read, and makes
 * compactions wait for them. Each such {@link HeldRevision} is called a <em>hold</em>.
 *
 * <p>An accepted compaction immediately rejects new reads below its revision. But it deletes
 * nothing while a response for such a revision is still being sent. Because a client may be
 * arbitrarily slow, the compaction waits at most {@link #WAIT_NANOS_MAX} for each response; after
 * that, the response ends with an error.
 *
 * <p>A <em>replacement</em> of the store's state by a leader's snapshot is similar. If the snapshot
 * lacks a held revision, the old state is kept for that response, with the same time limit.
 *
 * <p>Any thread may use it. The lock is only held during a map operation.
 */
final class HeldRevisions {
    /** How long a response may delay a compaction. */
    static final long WAIT_NANOS_MAX = 300_000_000_000L;

    private static final long NOT_AWAITED = Long.MIN_VALUE;

    /**
     * Maps each hold to the time since which a compaction or replacement has waited for it, or to
     * {@link #NOT_AWAITED}.
     */
    private final Map<HeldRevision, Long> waitStartNanosByHold = new HashMap<>();

    /** History below this revision may be incomplete. */
    private long deletedBelow;

    private Runnable wakeUp = () -> {};

    HeldRevisions(long deletedBelow) {
        this.deletedBelow = deletedBelow;
    }

    /** Sets a callback that runs, on any thread, when a revision is released. */
    synchronized void onRelease(Runnable newWakeUp) {
        wakeUp = newWakeUp;
    }

    /** Holds a revision. Returns null if data that it needs is already being deleted. */
    synchronized @Nullable HeldRevision hold(KeyValueStore store, long revision) {
        if (revision < deletedBelow) {
            return null;
        }
        HeldRevision hold = new HeldRevision(store, this, revision);
        waitStartNanosByHold.put(hold, NOT_AWAITED);
        return hold;
    }

    /** Forgets a hold that was closed, and wakes the threads that may wait for it. */
    void release(HeldRevision hold) {
        Runnable callback;
        synchronized (this) {
            if (waitStartNanosByHold.remove(hold) == null) {
                return;
            }
            notifyAll();
            callback = wakeUp;
        }
        callback.run();
    }

    /**
     * Ends the holds that have delayed a compaction or replacement for too long. A hold's time
     * starts when this method first finds it in the way.
     *
     * @param compactRevision revision of the newest compaction that is waiting to delete; -1 if
     *     there is none
     */
    synchronized void endOverdue(long compactRevision, long nowNanos) {
        Iterator<Map.Entry<HeldRevision, Long>> all = waitStartNanosByHold.entrySet().iterator();
        while (all.hasNext()) {
            Map.Entry<HeldRevision, Long> entry = all.next();
            HeldRevision hold = entry.getKey();
            if (hold.revision() >= compactRevision && !hold.readsReplacedState()) {
                continue;
            }
            if (entry.getValue() == NOT_AWAITED) {
                entry.setValue(nowNanos);
            } else if (nowNanos - entry.getValue() >= WAIT_NANOS_MAX) {
                hold.end();
                all.remove();
                notifyAll();
            }
        }
    }

    /**
     * Allows a compaction to delete the history below {@code compactRevision}, unless a response
     * still needs it. Afterwards, no revision below it can be held.
     *
     * @return false if the compaction must wait
     */
    synchronized boolean tryBeginDeletion(long compactRevision) {
        for (HeldRevision hold : waitStartNanosByHold.keySet()) {
            if (hold.revision() < compactRevision && !hold.readsReplacedState()) {
                return false;
            }
        }
        deletedBelow = Math.max(deletedBelow, compactRevision);
        return true;
    }

    /**
     * Call this before the store switches to a leader's snapshot, whose history is incomplete below
     * {@code newDeletedBelow}. The holds below that revision pin the old state, and read from it
     * from now on.
     */
    synchronized void beforeStateReplaced(PublishedState old, long newDeletedBelow) {
        for (HeldRevision hold : waitStartNanosByHold.keySet()) {
            if (hold.revision() < newDeletedBelow) {
                hold.pinReplacedState(old);
            }
        }
        deletedBelow = Math.max(deletedBelow, newDeletedBelow);
    }

    /** Waits until no response reads from a replaced state. {@link #endOverdue} limits the wait. */
    synchronized void awaitReadersOfReplacedStates() throws InterruptedException {
        while (waitStartNanosByHold.keySet().stream().anyMatch(HeldRevision::readsReplacedState)) {
            wait();
        }
    }

    /** Ends all holds, because the store is closing. */
    synchronized void endAll() {
        waitStartNanosByHold.keySet().forEach(HeldRevision::end);
        waitStartNanosByHold.clear();
        notifyAll();
    }
}

package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Queues the watchers of a {@link WatchHub} whose next revision is <em>long</em>: it has so many
 * events that building them takes much heap. Such watchers wait until their store has that memory,
 * and then for the {@link BuildTurn}, which lets only one store build a long revision at a time.
 * Only for the thread that calls {@link WatchHub#doWork}.
 */
final class LongRevisions {
    /**
     * How long watchers wait for memory before they give up. The memory may never come back, and a
     * client must not wait in silence for ever.
     */
    static final long MEMORY_WAIT_NANOS = 30_000_000_000L;

    /** Watchers that wait together for one long revision, whose events need {@code heapBytes}. */
    static final class Wait {
        final List<Watcher> watchers;
        final long revision;
        final long heapBytes;
        private boolean hasLackedMemory;
        private long lackingSinceNanos;

        Wait(List<Watcher> watchers, long revision, long heapBytes) {
            this.watchers = watchers;
            this.revision = revision;
            this.heapBytes = heapBytes;
        }

        /** Whether the time to wait for memory is over. The first call starts that time. */
        private boolean hasLackedTooLong(long nowNanos) {
            if (!hasLackedMemory) {
                hasLackedMemory = true;
                lackingSinceNanos = nowNanos;
            }
            return nowNanos - lackingSinceNanos >= MEMORY_WAIT_NANOS;
        }
    }

    /**
     * A wait that is over.
     *
     * @param hasTurn if true, the caller builds the revision and must then call {@link #endTurn}.
     *     If false, the memory has not come in time, and the caller must give up on these watchers
     */
    record Due(Wait waited, boolean hasTurn) {}

    private final List<Wait> waits = new ArrayList<>();
    private final BuildTurn turn;
    private final LongPredicate hasMemory;
    private final Runnable wakeUp;

    LongRevisions(BuildTurn turn, LongPredicate hasMemory, Runnable wakeUp) {
        this.turn = turn;
        this.hasMemory = hasMemory;
        this.wakeUp = wakeUp;
    }

    BuildTurn turn() {
        return turn;
    }

    boolean isEmpty() {
        return waits.isEmpty();
    }

    void add(Wait wait) {
        wait.watchers.forEach(watcher -> watcher.waitsForHeap = true);
        waits.add(wait);
    }

    /** Removes cancelled watchers from the waits. Call this with the hub's lock held. */
    void forgetCancelled() {
        waits.forEach(wait -> wait.watchers.removeIf(each -> each.place == Watcher.Place.DONE));
        waits.removeIf(wait -> wait.watchers.isEmpty());
    }

    /** Removes and returns the oldest wait that can end now; null if there is none. */
    @Nullable Due poll(long nowNanos) {
        for (int i = 0; i < waits.size(); i++) {
            Wait wait = waits.get(i);
            if (hasMemory.test(wait.heapBytes)) {
                return turn.tryTake(wakeUp, nowNanos) ? end(i, /* hasTurn= */ true) : null;
            }
            if (wait.hasLackedTooLong(nowNanos)) {
                return end(i, /* hasTurn= */ false);
            }
        }
        return null;
    }

    private Due end(int index, boolean hasTurn) {
        Wait wait = waits.remove(index);
        wait.watchers.forEach(watcher -> watcher.waitsForHeap = false);
        return new Due(wait, hasTurn);
    }

    void endTurn() {
        turn.release();
    }
}

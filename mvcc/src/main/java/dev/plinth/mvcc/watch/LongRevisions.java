package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The watchers of a hub whose next revision has too many events to be built at any time. They wait
 * until the store has the memory, and then for the {@link BuildTurn}. Only for the syncer's thread.
 */
final class LongRevisions {
    /** The memory may never come back, and a client must not wait in silence for ever. */
    static final long MEMORY_WAIT_NANOS = 30_000_000_000L;

    /** The watchers of one interval at one revision. */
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
     * @param hasTurn if so, the caller must call {@link #endTurn}; if not, it must give up
     */
    record Due(Wait what, boolean hasTurn) {}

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

    /** Call this with the hub's lock held. */
    void forgetCancelled() {
        waits.forEach(wait -> wait.watchers.removeIf(each -> each.place == Watcher.Place.DONE));
        waits.removeIf(wait -> wait.watchers.isEmpty());
    }

    /** Ends the oldest wait that can end now. */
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

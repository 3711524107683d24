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
        private boolean hasMemoryWaitStarted;
        private long memoryWaitStartNanos;

        Wait(List<Watcher> watchers, long revision, long heapBytes) {
            this.watchers = watchers;
            this.revision = revision;
            this.heapBytes = heapBytes;
        }

        /** The first call starts the timeout. */
        private boolean hasMemoryWaitTimedOut(long nowNanos) {
            if (!hasMemoryWaitStarted) {
                hasMemoryWaitStarted = true;
                memoryWaitStartNanos = nowNanos;
            }
            return nowNanos - memoryWaitStartNanos >= MEMORY_WAIT_NANOS;
        }
    }

    /**
     * A wait that is over.
     *
     * @param hasTurn if true, the caller builds the revision and must then call {@link #endTurn}.
     *     If false, the memory has not come in time, and the caller must give up on these watchers
     */
    record EndedWait(Wait request, boolean hasTurn) {}

    private final List<Wait> waits = new ArrayList<>();
    private final BuildTurn buildTurn;
    private final LongPredicate hasMemory;
    private final Runnable wakeUp;

    LongRevisions(BuildTurn buildTurn, LongPredicate hasMemory, Runnable wakeUp) {
        this.buildTurn = buildTurn;
        this.hasMemory = hasMemory;
        this.wakeUp = wakeUp;
    }

    BuildTurn buildTurn() {
        return buildTurn;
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
        waits.forEach(wait -> wait.watchers.removeIf(each -> each.state == Watcher.State.DONE));
        waits.removeIf(wait -> wait.watchers.isEmpty());
    }

    /** Removes and returns the oldest wait that can end now; null if there is none. */
    @Nullable EndedWait poll(long nowNanos) {
        for (int i = 0; i < waits.size(); i++) {
            Wait wait = waits.get(i);
            if (hasMemory.test(wait.heapBytes)) {
                return buildTurn.tryTake(wakeUp, nowNanos) ? endWait(i, /* hasTurn= */ true) : null;
            }
            if (wait.hasMemoryWaitTimedOut(nowNanos)) {
                return endWait(i, /* hasTurn= */ false);
            }
        }
        return null;
    }

    private EndedWait endWait(int index, boolean hasTurn) {
        Wait wait = waits.remove(index);
        wait.watchers.forEach(watcher -> watcher.waitsForHeap = false);
        return new EndedWait(wait, hasTurn);
    }

    void endTurn() {
        buildTurn.release();
    }
}

package dev.plinth.server.replication.consensus;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;

/**
 * The index of the last applied entry, and the callers that wait for a higher one.
 *
 * <p>The apply loop updates the index after the effects of its entries are visible. So any thread
 * that reads the index also sees those effects. Waiters are called on the updating thread, without
 * a lock.
 */
final class AppliedIndex {
    private record Waiting(
            long index, long deadlineNanos, EtcdError onLate, BarrierCallback barrier) {}

    private final PriorityQueue<Waiting> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Waiting::index));
    private volatile long applied;
    private volatile int waitingCount;

    long get() {
        return applied;
    }

    /** Sets the initial index, before anyone waits. */
    void start(long index) {
        applied = index;
    }

    /**
     * Advances the index, and calls the waiters whose index it has reached. Only the apply loop may
     * call this.
     */
    void advance(long index) {
        RaftLoop.requireOrder("the applied index", applied, index);
        applied = index;
        // We read the count after writing the index. A new waiter does it in the opposite order, so
        // one of us always sees the other.
        if (waitingCount == 0) {
            return;
        }
        List<BarrierCallback> passing = new ArrayList<>();
        synchronized (waiting) {
            for (Waiting first = waiting.peek();
                    first != null && first.index() <= index;
                    first = waiting.peek()) {
                passing.add(waiting.remove().barrier());
            }
            waitingCount = waiting.size();
        }
        passing.forEach(BarrierCallback::passed);
    }

    /**
     * Calls the callback once the index is reached, which may be immediately.
     *
     * @param onLate the error with which the callback fails if the deadline passes first
     */
    void await(long index, long deadlineNanos, EtcdError onLate, BarrierCallback barrier) {
        if (applied >= index) {
            barrier.passed();
            return;
        }
        Waiting added = new Waiting(index, deadlineNanos, onLate, barrier);
        boolean isReached;
        synchronized (waiting) {
            waiting.add(added);
            // From here on, advance() sees the waiter. The index may have passed it just before.
            waitingCount = waiting.size();
            isReached = applied >= index && waiting.remove(added);
            waitingCount = waiting.size();
        }
        if (isReached) {
            barrier.passed();
        }
    }

    boolean hasWaiters() {
        return waitingCount > 0;
    }

    /** Fails the waiters whose deadline has passed. */
    void expire(long nowNanos) {
        if (waitingCount == 0) {
            return;
        }
        List<Waiting> late = new ArrayList<>();
        synchronized (waiting) {
            for (Iterator<Waiting> all = waiting.iterator(); all.hasNext(); ) {
                Waiting one = all.next();
                if (one.deadlineNanos() - nowNanos <= 0) {
                    late.add(one);
                    all.remove();
                }
            }
            waitingCount = waiting.size();
        }
        late.forEach(one -> one.barrier().failed(RefusedException.of(one.onLate())));
    }

    void failAll(RefusedException reason) {
        List<Waiting> all;
        synchronized (waiting) {
            all = List.copyOf(waiting);
            waiting.clear();
            waitingCount = 0;
        }
        all.forEach(one -> one.barrier().failed(reason));
    }
}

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
    private record Waiter(
            long index, long deadlineNanos, EtcdError timeoutError, BarrierCallback barrier) {}

    private final PriorityQueue<Waiter> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Waiter::index));
    private volatile long applied;
    private volatile int waitingCount;

    long get() {
        return applied;
    }

    /** Sets the initial index, before anyone waits. */
    void initialize(long index) {
        applied = index;
    }

    /**
     * Advances the index, and calls the waiters whose index it has reached. Only the apply loop may
     * call this.
     */
    void advance(long index) {
        RaftLoop.requireNotDecreased("the applied index", applied, index);
        applied = index;
        // We read the count after writing the index. A new waiter does it in the opposite order, so
        // one of us always sees the other.
        if (waitingCount == 0) {
            return;
        }
        List<BarrierCallback> passing = new ArrayList<>();
        synchronized (waiting) {
            for (Waiter first = waiting.peek();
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
     * @param timeoutError the error with which the callback fails if the deadline passes first
     */
    void whenReached(
            long index, long deadlineNanos, EtcdError timeoutError, BarrierCallback barrier) {
        if (applied >= index) {
            barrier.passed();
            return;
        }
        Waiter added = new Waiter(index, deadlineNanos, timeoutError, barrier);
        boolean isReached;
        synchronized (waiting) {
            waiting.add(added);
            // Once the count is written, advance() sees this waiter. But the index may have been
            // reached just before, so check it again.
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
        List<Waiter> late = new ArrayList<>();
        synchronized (waiting) {
            for (Iterator<Waiter> all = waiting.iterator(); all.hasNext(); ) {
                Waiter waiter = all.next();
                if (waiter.deadlineNanos() - nowNanos <= 0) {
                    late.add(waiter);
                    all.remove();
                }
            }
            waitingCount = waiting.size();
        }
        late.forEach(waiter -> waiter.barrier().failed(RefusedException.of(waiter.timeoutError())));
    }

    void failAll(RefusedException reason) {
        List<Waiter> all;
        synchronized (waiting) {
            all = List.copyOf(waiting);
            waiting.clear();
            waitingCount = 0;
        }
        all.forEach(waiter -> waiter.barrier().failed(reason));
    }
}

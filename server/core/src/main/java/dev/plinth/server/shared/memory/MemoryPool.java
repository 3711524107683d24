package dev.plinth.server.shared.memory;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An amount of memory for which calls wait in the order of their arrival.
 *
 * <p>Small and large amounts wait separately, and small ones always have a sixteenth of the room.
 * So a burst of large calls does not delay the small ones. An amount of more than half of the room
 * may exceed it, up to a second limit for all large ones together.
 *
 * <p>Any thread. While nobody waits, taking and giving back cost one atomic operation each. No
 * waiter is called with the lock held.
 */
public final class MemoryPool {
    static final int SMALL_BYTES_MAX = 64 << 10;

    /** Waiters give up after so many seconds in which none of their size has got its memory. */
    static final int STALLED_SECONDS_MAX = 30;

    private static final int RESERVE_PARTS = 16;

    /** A call that waits. It is told once, unless it cancels. Neither method may take long. */
    public interface Waiter {
        /** How much it waits for. Must not change. */
        long bytes();

        /** The memory is now taken for it. */
        void granted();

        /** The holders of the memory do not give it back. */
        void stalled();
    }

    /** The amounts of one size. */
    private static final class Lane {
        final AtomicLong taken = new AtomicLong();

        /** Each with the value of {@link #seconds} at its arrival. */
        final SequencedMap<Waiter, Long> waiters = new LinkedHashMap<>();

        volatile int waiting;
        int stalledSeconds;
    }

    private final LongSupplier roomBytes;
    private final LongSupplier largestBytes;
    private final Lane small = new Lane();
    private final Lane large = new Lane();

    /** Counts the calls of {@link #secondPassed}. Guarded by this object's lock. */
    private long seconds;

    /**
     * @param roomBytes the usual limit; may change
     * @param largestBytes the limit for a large amount that is alone; may change
     */
    public MemoryPool(LongSupplier roomBytes, LongSupplier largestBytes) {
        this.roomBytes = roomBytes;
        this.largestBytes = largestBytes;
    }

    private Lane laneOf(long bytes) {
        return bytes <= SMALL_BYTES_MAX ? small : large;
    }

    public long takenBytes() {
        return small.taken.get() + large.taken.get();
    }

    public int waiting() {
        return small.waiting + large.waiting;
    }

    /** Whether somebody has waited for at least a whole second. */
    public synchronized boolean hasLongWait() {
        return hasLongWait(small) || hasLongWait(large);
    }

    private boolean hasLongWait(Lane lane) {
        return !lane.waiters.isEmpty() && seconds - lane.waiters.firstEntry().getValue() > 1;
    }

    /** Takes an amount if it fits and has nobody to wait behind. */
    public boolean tryTake(long bytes) {
        return laneOf(bytes).waiting == 0 && takeIfFits(bytes, 0);
    }

    /**
     * Takes an amount before those that wait, if it fits in place of an earlier one. The caller
     * then gives the earlier one back.
     */
    public boolean tryTakeInstead(long bytes, long earlierBytes) {
        return takeIfFits(bytes, laneOf(bytes).equals(laneOf(earlierBytes)) ? earlierBytes : 0);
    }

    /** Takes an amount that cannot wait, even if it does not fit. */
    public void take(long bytes) {
        laneOf(bytes).taken.addAndGet(bytes);
    }

    /** Gives back exactly an amount that was taken. */
    public void give(long bytes) {
        laneOf(bytes).taken.addAndGet(-bytes);
        if (waiting() > 0) {
            admit();
        }
    }

    private boolean takeIfFits(long bytes, long replacedBytes) {
        AtomicLong taken = laneOf(bytes).taken;
        long before;
        do {
            before = taken.get();
            if (bytes - replacedBytes > limitFor(bytes) - before) {
                return false;
            }
        } while (!taken.compareAndSet(before, before + bytes));
        return true;
    }

    /** How much all amounts of this size may take together now. */
    private long limitFor(long bytes) {
        long room = roomBytes.getAsLong();
        long reserve = room / RESERVE_PARTS;
        if (bytes > room / 2) {
            return largestBytes.getAsLong();
        }
        return bytes <= SMALL_BYTES_MAX
                ? Math.max(reserve, room - large.taken.get())
                : room - Math.max(reserve, small.taken.get());
    }

    /** Queues a waiter. It may be told within this call. */
    public void await(Waiter waiter) {
        Lane lane = laneOf(waiter.bytes());
        synchronized (this) {
            if (lane.waiters.isEmpty()) {
                lane.stalledSeconds = 0;
            }
            lane.waiters.put(waiter, seconds);
            lane.waiting = lane.waiters.size();
        }
        // The memory may have come back before this waiter was visible.
        admit();
    }

    /** Removes a waiter, unless it is being told already. */
    public void cancel(Waiter waiter) {
        if (remove(waiter)) {
            admit();
        }
    }

    private synchronized boolean remove(Waiter waiter) {
        Lane lane = laneOf(waiter.bytes());
        boolean wasWaiting = lane.waiters.remove(waiter) != null;
        lane.waiting = lane.waiters.size();
        return wasWaiting;
    }

    private void admit() {
        admit(small);
        admit(large);
    }

    private void admit(Lane lane) {
        for (Waiter next = nextThatFits(lane); next != null; next = nextThatFits(lane)) {
            next.granted();
        }
    }

    private synchronized @Nullable Waiter nextThatFits(Lane lane) {
        if (lane.waiters.isEmpty() || !takeIfFits(lane.waiters.firstEntry().getKey().bytes(), 0)) {
            return null;
        }
        lane.stalledSeconds = 0;
        return removeFirst(lane);
    }

    private Waiter removeFirst(Lane lane) {
        Waiter first = lane.waiters.pollFirstEntry().getKey();
        lane.waiting = lane.waiters.size();
        return first;
    }

    /** Call this once a second. It notices that the room has grown, and ends hopeless waits. */
    public void secondPassed() {
        synchronized (this) {
            seconds++;
            small.stalledSeconds++;
            large.stalledSeconds++;
        }
        endStall(small);
        endStall(large);
    }

    /** Turns waiters away until one fits. The first may just be too large for what is left. */
    private void endStall(Lane lane) {
        admit(lane);
        for (Waiter next = nextStalled(lane); next != null; next = nextStalled(lane)) {
            next.stalled();
            admit(lane);
        }
    }

    private synchronized @Nullable Waiter nextStalled(Lane lane) {
        boolean isStalled = !lane.waiters.isEmpty() && lane.stalledSeconds >= STALLED_SECONDS_MAX;
        return isStalled ? removeFirst(lane) : null;
    }
}

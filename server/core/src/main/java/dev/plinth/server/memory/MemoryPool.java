package dev.plinth.server.memory;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A limited amount of memory from which calls take what they need, and for which they wait in the
 * order of their arrival. It only counts bytes, and allocates nothing. Its usual limit is called
 * the <i>room</i>.
 *
 * <p>Small amounts, up to 64 KiB, and large amounts wait in separate queues, and small ones always
 * have a sixteenth of the room. So a burst of large calls does not delay the small ones. A single
 * amount of more than half of the room may exceed the room, as long as all large amounts together
 * stay within a second limit.
 *
 * <p>Thread-safe. While nobody waits, taking and giving back cost one atomic operation each. No
 * waiter is called with the lock held.
 */
public final class MemoryPool {
    static final int SMALL_BYTES_MAX = 64 << 10;

    /**
     * Waiters are refused after this many seconds in which no waiter of their queue has got its
     * memory.
     */
    static final int STALLED_SECONDS_MAX = 30;

    /**
     * After a queue has stalled for this long, its first waiter is about to be refused. {@link
     * #firstNeededOf} then also considers the waiters behind it.
     */
    private static final int LAST_CHANCE_SECONDS = STALLED_SECONDS_MAX - 3;

    private static final int RESERVE_PARTS = 16;

    /**
     * A call that waits for memory. Unless it cancels, it gets one call of {@link #granted} or
     * {@link #stalled}, which must not take long.
     */
    public interface Waiter {
        /** How much it waits for. Must not change. */
        long bytes();

        /**
         * Reports that the pool has taken the memory for this waiter, which must give it back
         * later.
         */
        void granted();

        /**
         * The waiter is refused, because the holders of the memory have not given it back in time.
         */
        void stalled();
    }

    /** The taken memory and the queue for either the small or the large amounts. */
    private static final class Lane {
        final AtomicLong taken = new AtomicLong();

        /** The waiters, oldest first, each with the value of {@link #seconds} at its arrival. */
        final SequencedMap<Waiter, Long> waiters = new LinkedHashMap<>();

        volatile int waiting;
        int stalledSeconds;
    }

    /** The totals of the small and of the large amounts, for trying out what would fit. */
    private record Taken(long small, long large) {
        Taken with(long bytes, int sign) {
            return bytes <= SMALL_BYTES_MAX
                    ? new Taken(small + sign * bytes, large)
                    : new Taken(small, large + sign * bytes);
        }
    }

    private final LongSupplier roomBytes;
    private final LongSupplier largestBytes;
    private final Lane small = new Lane();
    private final Lane large = new Lane();

    /** Counts the calls of {@link #secondPassed}. Guarded by this object's lock. */
    private long seconds;

    /**
     * Creates an empty pool.
     *
     * @param roomBytes the usual limit; may change
     * @param largestBytes the limit for all large amounts together while an amount of more than
     *     half of the room is being taken; may change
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

    /**
     * Chooses a holder whose memory should be taken back, so that the next waiter can go on. That
     * waiter must have waited for a whole second. This finds a set of the given amounts that makes
     * enough room for the waiter and from which none can be left out, and returns the first of
     * them.
     *
     * @param amounts taken amounts that could be taken back; earlier ones are preferred
     * @return the amount's index, or -1 if nobody needs them or all of them would not be enough
     */
    public synchronized int firstNeededOf(long[] amounts) {
        // What would stay taken if all of the amounts were taken back.
        Taken rest = new Taken(small.taken.get(), large.taken.get());
        for (long amount : amounts) {
            rest = rest.with(amount, /* sign= */ -1);
        }
        int index = firstNeededOf(amounts, rest, small);
        return index >= 0 ? index : firstNeededOf(amounts, rest, large);
    }

    private int firstNeededOf(long[] amounts, Taken rest, Lane lane) {
        for (Map.Entry<Waiter, Long> waiter : lane.waiters.entrySet()) {
            long bytes = waiter.getKey().bytes();
            // A difference of 1 may be only a moment, so a whole second needs at least 2.
            if (seconds - waiter.getValue() > 1 && fitsBeside(bytes, rest)) {
                return firstNeededFor(bytes, amounts, rest);
            }
            if (lane.stalledSeconds < LAST_CHANCE_SECONDS) {
                break;
            }
        }
        return -1;
    }

    /**
     * Goes through the amounts from the last to the first, and leaves each to its holder if the
     * waiter still fits. Returns the index of the first amount that must be taken back, or -1.
     */
    private int firstNeededFor(long bytes, long[] amounts, Taken rest) {
        Taken spared = rest;
        int first = -1;
        for (int i = amounts.length - 1; i >= 0; i--) {
            Taken more = spared.with(amounts[i], /* sign= */ 1);
            if (fitsBeside(bytes, more)) {
                spared = more;
            } else if (amounts[i] > 0) {
                first = i;
            }
        }
        return first;
    }

    private boolean fitsBeside(long bytes, Taken taken) {
        long ofSameSize = bytes <= SMALL_BYTES_MAX ? taken.small() : taken.large();
        return bytes <= limitFor(bytes, taken.small(), taken.large()) - ofSameSize;
    }

    /** Takes an amount and returns true, if it fits and no waiter is in its queue. */
    public boolean tryTake(long bytes) {
        return laneOf(bytes).waiting == 0 && takeIfFits(bytes, /* replacedBytes= */ 0);
    }

    /**
     * Takes an amount ahead of all waiters, if it fits in place of an amount that the caller holds.
     * The caller must then give that earlier amount back.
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
            if (bytes - replacedBytes
                    > limitFor(bytes, small.taken.get(), large.taken.get()) - before) {
                return false;
            }
        } while (!taken.compareAndSet(before, before + bytes));
        return true;
    }

    /**
     * The limit for the total of the lane to which {@code bytes} belongs, given what the two lanes
     * hold.
     */
    private long limitFor(long bytes, long smallBytes, long largeBytes) {
        long room = roomBytes.getAsLong();
        long reserve = room / RESERVE_PARTS;
        if (bytes > room / 2) {
            return largestBytes.getAsLong();
        }
        return bytes <= SMALL_BYTES_MAX
                ? Math.max(reserve, room - largeBytes)
                : room - Math.max(reserve, smallBytes);
    }

    /** Queues a waiter. Its callback may run within this call. */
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

    /**
     * Removes a waiter, unless it has left its queue already. In that case it still gets its
     * callback.
     */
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

    /** Grants memory to the waiters at the head of both queues, as long as their amounts fit. */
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
        if (lane.waiters.isEmpty()
                || !takeIfFits(
                        lane.waiters.firstEntry().getKey().bytes(), /* replacedBytes= */ 0)) {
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

    /**
     * Refuses the waiters of a stalled queue one by one, until one fits. It does not refuse them
     * all, because the first may just be too large for what is left.
     */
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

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
 * <p>Small amounts, up to 64 KiB, and large amounts wait in separate queues, called <i>lanes</i>. A
 * sixteenth of the room is reserved for small amounts, so a burst of large calls does not delay
 * them. An amount of more than half of the room is <i>oversize</i>. It is not checked against the
 * room, but against a second limit for all large amounts together.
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
     * #indexToReclaim} then also considers the waiters behind it.
     */
    private static final int LAST_CHANCE_SECONDS = STALLED_SECONDS_MAX - 3;

    private static final int SMALL_RESERVE_DIVISOR = 16;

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

        volatile int waiterCount;
        int stalledSeconds;
    }

    /** The totals of the small and of the large amounts, for trying out what would fit. */
    private record LaneTotals(long small, long large) {
        LaneTotals with(long bytes, int sign) {
            return bytes <= SMALL_BYTES_MAX
                    ? new LaneTotals(small + sign * bytes, large)
                    : new LaneTotals(small, large + sign * bytes);
        }
    }

    private final LongSupplier roomBytes;
    private final LongSupplier oversizeLimitBytes;
    private final Lane small = new Lane();
    private final Lane large = new Lane();

    /** Counts the calls of {@link #secondPassed}. Guarded by this object's lock. */
    private long seconds;

    /**
     * Creates an empty pool.
     *
     * @param roomBytes the usual limit; may change
     * @param oversizeLimitBytes the limit for all large amounts together while an amount of more
     *     than half of the room is being taken; may change
     */
    public MemoryPool(LongSupplier roomBytes, LongSupplier oversizeLimitBytes) {
        this.roomBytes = roomBytes;
        this.oversizeLimitBytes = oversizeLimitBytes;
    }

    private Lane laneOf(long bytes) {
        return bytes <= SMALL_BYTES_MAX ? small : large;
    }

    public long takenBytes() {
        return small.taken.get() + large.taken.get();
    }

    public int waiterCount() {
        return small.waiterCount + large.waiterCount;
    }

    /**
     * Chooses an amount to take back from its holder, so that the next waiter can go on. That
     * waiter must have waited for a whole second. This method finds a minimal set of the given
     * amounts that makes enough room for the waiter, and returns the first amount in that set.
     *
     * @param amounts taken amounts that could be taken back; earlier ones are preferred
     * @return the amount's index; -1 if no waiter needs the amounts, or if even all of them would
     *     be too little
     */
    public synchronized int indexToReclaim(long[] amounts) {
        // What would stay taken if all of the amounts were taken back.
        LaneTotals unreclaimable = new LaneTotals(small.taken.get(), large.taken.get());
        for (long amount : amounts) {
            unreclaimable = unreclaimable.with(amount, /* sign= */ -1);
        }
        int index = indexToReclaimForLane(amounts, unreclaimable, small);
        return index >= 0 ? index : indexToReclaimForLane(amounts, unreclaimable, large);
    }

    private int indexToReclaimForLane(long[] amounts, LaneTotals unreclaimable, Lane lane) {
        for (Map.Entry<Waiter, Long> waiter : lane.waiters.entrySet()) {
            long bytes = waiter.getKey().bytes();
            // The counter may have advanced right after the waiter's arrival, so only a difference
            // of 2 proves a whole second.
            if (seconds - waiter.getValue() > 1 && fitsBeside(bytes, unreclaimable)) {
                return indexToReclaimForWaiter(bytes, amounts, unreclaimable);
            }
            // Consider only the first waiter, unless it is about to be refused.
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
    private int indexToReclaimForWaiter(long bytes, long[] amounts, LaneTotals unreclaimable) {
        LaneTotals kept = unreclaimable;
        int first = -1;
        for (int i = amounts.length - 1; i >= 0; i--) {
            LaneTotals keptWithAmount = kept.with(amounts[i], /* sign= */ 1);
            if (fitsBeside(bytes, keptWithAmount)) {
                kept = keptWithAmount;
            } else if (amounts[i] > 0) {
                first = i;
            }
        }
        return first;
    }

    private boolean fitsBeside(long bytes, LaneTotals taken) {
        long takenInLane = bytes <= SMALL_BYTES_MAX ? taken.small() : taken.large();
        return bytes <= limitFor(bytes, taken.small(), taken.large()) - takenInLane;
    }

    /** Takes an amount and returns true, if it fits and no waiter is in its queue. */
    public boolean tryTake(long bytes) {
        return laneOf(bytes).waiterCount == 0 && takeIfFits(bytes, /* replacedBytes= */ 0);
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
    public void giveBack(long bytes) {
        laneOf(bytes).taken.addAndGet(-bytes);
        if (waiterCount() > 0) {
            grantToWaiters();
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
        long reserve = room / SMALL_RESERVE_DIVISOR;
        if (bytes > room / 2) {
            return oversizeLimitBytes.getAsLong();
        }
        return bytes <= SMALL_BYTES_MAX
                ? Math.max(reserve, room - largeBytes)
                : room - Math.max(reserve, smallBytes);
    }

    /** Queues a waiter. Its callback may run within this call. */
    public void enqueue(Waiter waiter) {
        Lane lane = laneOf(waiter.bytes());
        synchronized (this) {
            if (lane.waiters.isEmpty()) {
                lane.stalledSeconds = 0;
            }
            lane.waiters.put(waiter, seconds);
            lane.waiterCount = lane.waiters.size();
        }
        // The memory may have come back before this waiter was visible.
        grantToWaiters();
    }

    /**
     * Removes a waiter, unless it has left its queue already. In that case it still gets its
     * callback.
     */
    public void cancel(Waiter waiter) {
        if (remove(waiter)) {
            grantToWaiters();
        }
    }

    private synchronized boolean remove(Waiter waiter) {
        Lane lane = laneOf(waiter.bytes());
        boolean wasWaiting = lane.waiters.remove(waiter) != null;
        lane.waiterCount = lane.waiters.size();
        return wasWaiting;
    }

    /** Grants memory to the waiters at the head of both queues, as long as their amounts fit. */
    private void grantToWaiters() {
        grantToWaiters(small);
        grantToWaiters(large);
    }

    private void grantToWaiters(Lane lane) {
        for (Waiter next = takeForNextWaiter(lane); next != null; next = takeForNextWaiter(lane)) {
            next.granted();
        }
    }

    private synchronized @Nullable Waiter takeForNextWaiter(Lane lane) {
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
        lane.waiterCount = lane.waiters.size();
        return first;
    }

    /**
     * Call this once a second. It grants memory if the room has grown, and refuses the waiters of
     * stalled queues.
     */
    public void secondPassed() {
        synchronized (this) {
            seconds++;
            small.stalledSeconds++;
            large.stalledSeconds++;
        }
        grantOrRefuseStalled(small);
        grantOrRefuseStalled(large);
    }

    /**
     * Refuses the waiters of a stalled queue one by one, until one fits. It does not refuse them
     * all, because the first may just be too large for what is left.
     */
    private void grantOrRefuseStalled(Lane lane) {
        grantToWaiters(lane);
        for (Waiter next = pollIfStalled(lane); next != null; next = pollIfStalled(lane)) {
            next.stalled();
            grantToWaiters(lane);
        }
    }

    private synchronized @Nullable Waiter pollIfStalled(Lane lane) {
        boolean isStalled = !lane.waiters.isEmpty() && lane.stalledSeconds >= STALLED_SECONDS_MAX;
        return isStalled ? removeFirst(lane) : null;
    }
}

package dev.plinth.mvcc.reclaim;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/**
 * Tells the store's writers which published states may still have readers, so that they know when
 * memory and pages can be reused (epoch-based reclamation).
 *
 * <p>Each published state has an epoch, a number that only increases. A reader {@linkplain #pin
 * pins} the current epoch, reads the state, and unpins it when done. Memory that became unreachable
 * when epoch {@code e} was published may be reused once {@link #minimumPinned} is at least {@code
 * e}.
 *
 * <p><b>Why this is safe.</b> A reader (1) loads the epoch, (2) stores it in a slot, (3) loads the
 * state. A writer (a) publishes the state of epoch {@code e}, (b) advances the epoch, (c) scans the
 * slots. Steps 2, 3, a and c are volatile, so all threads agree on their order. If c sees the slot,
 * the writer waits for the reader. Otherwise, 2 comes after c, and therefore 3 comes after a. The
 * reader then finds the state of {@code e} or a later one, from which it cannot reach anything
 * retired at {@code e}. If a reader loads the epoch early and stores it late, the value is just
 * lower than necessary, which is safe.
 *
 * <p>Pinning takes one compare-and-set, on a slot that other threads rarely use. Unpinning takes
 * one exchange and a read of a field that almost never changes. Nothing is allocated for up to
 * {@value #SLOTS} concurrent readers; more of them add another table. Slots are 64 bytes apart.
 */
public final class Epochs {

    private static final int SLOTS = 128;

    /** Only every eighth array element is a slot, so that each slot has a cache line of its own. */
    private static final int SPACING = 8;

    /** The value of a slot without a reader. Other slots contain the pinned epoch. */
    private static final long FREE = Long.MAX_VALUE;

    private static final class Table {
        private final AtomicLongArray slots = new AtomicLongArray(SLOTS * SPACING);
        private volatile @Nullable Table next;

        Table() {
            for (int i = 0; i < SLOTS; i++) {
                slots.setPlain(i * SPACING, FREE);
            }
        }
    }

    private final AtomicLong current = new AtomicLong();
    private final Table first = new Table();

    /** Gets a permit at each unpin while a thread is in {@link #awaitUnpinned}; null otherwise. */
    private volatile @Nullable Semaphore unpinSignal;

    /** The epoch of the newest published state. */
    public long current() {
        return current.get();
    }

    /** Advances the epoch. Call this after publishing a state. Returns the state's epoch. */
    public long advance() {
        return current.incrementAndGet();
    }

    /**
     * Pins the current epoch. Load the state only after this call. Returns a <em>ticket</em>, the
     * number of the reader's slot, for {@link #unpin}.
     */
    public int pin() {
        long epoch = current.get();
        int start = (int) Thread.currentThread().threadId() & (SLOTS - 1);
        int base = 0;
        Table table = first;
        while (true) {
            for (int i = 0; i < SLOTS; i++) {
                int slot = (start + i) & (SLOTS - 1);
                if (table.slots.getPlain(slot * SPACING) == FREE
                        && table.slots.compareAndSet(slot * SPACING, FREE, epoch)) {
                    return base + slot;
                }
            }
            table = nextTable(table);
            base += SLOTS;
        }
    }

    /** Ends the pin that {@link #pin} returned this ticket for. Any thread, but only once. */
    public void unpin(int ticket) {
        Table table = first;
        int slot = ticket;
        while (slot >= SLOTS) {
            table = nextTable(table);
            slot -= SLOTS;
        }
        if (table.slots.getAndSet(slot * SPACING, FREE) == FREE) {
            throw new IllegalStateException("ticket " + ticket + " is not pinned");
        }
        Semaphore wakeUp = unpinSignal;
        if (wakeUp != null) {
            wakeUp.release();
        }
    }

    /** The lowest pinned epoch; the current one if nothing is pinned. */
    public long minimumPinned() {
        long minimum = current.get();
        for (Table table = first; table != null; table = table.next) {
            for (int i = 0; i < SLOTS; i++) {
                minimum = Math.min(minimum, table.slots.get(i * SPACING));
            }
        }
        return minimum;
    }

    public boolean hasPins() {
        for (Table table = first; table != null; table = table.next) {
            for (int i = 0; i < SLOTS; i++) {
                if (table.slots.get(i * SPACING) != FREE) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Waits until nothing is pinned. One thread at a time. A reader frees its slot and then checks
     * whether someone is waiting; the waiting thread announces itself and then checks the slots. So
     * a wake-up is never missed.
     *
     * @param timeout how long to wait for the next reader to finish
     * @return false if no reader finished within that time
     */
    public boolean awaitUnpinned(long timeout, TimeUnit unit) {
        Semaphore wakeUp = new Semaphore(0);
        unpinSignal = wakeUp;
        boolean isInterrupted = false;
        try {
            while (hasPins()) {
                try {
                    if (!wakeUp.tryAcquire(timeout, unit)) {
                        return !hasPins();
                    }
                } catch (InterruptedException e) {
                    isInterrupted = true;
                }
            }
            return true;
        } finally {
            unpinSignal = null;
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Returns the table after this one, and creates it if there is none. */
    private Table nextTable(Table table) {
        Table next = table.next;
        if (next != null) {
            return next;
        }
        synchronized (this) {
            next = table.next;
            if (next == null) {
                next = new Table();
                table.next = next;
            }
            return next;
        }
    }
}

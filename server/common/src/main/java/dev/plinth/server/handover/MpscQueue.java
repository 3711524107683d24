package dev.plinth.server.handover;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue with many producers and one consumer, without locks and without allocation per
 * element.
 *
 * <p>A producer claims a slot with a compare-and-set on the tail, then publishes the element. The
 * consumer takes it and clears the slot. If a claimed slot has no element yet, the consumer stops
 * there, which preserves the order. Only the consumer writes {@code consumed}, which limits the
 * producers: they can claim a slot only after its element from the previous lap was taken.
 *
 * <p>Publishing and taking elements uses volatile accesses. Producers add an element and then check
 * whether the consumer is parked or busy. With release semantics alone, that check could happen
 * before the element is visible, and a wake-up would be lost.
 */
public final class MpscQueue<T> {
    private static final VarHandle SLOT = MethodHandles.arrayElementVarHandle(Object[].class);

    private final @Nullable Object[] slots;
    private final int mask;
    private final AtomicLong tail = new AtomicLong();
    private final AtomicLong consumed = new AtomicLong();

    /**
     * Creates a queue for at least {@code capacity} elements. The number of slots is a power of
     * two, so that {@code mask} turns a position into a slot.
     */
    public MpscQueue(int capacity) {
        int size = Integer.highestOneBit(Math.max(2, capacity - 1)) << 1;
        slots = new Object[size];
        mask = size - 1;
    }

    /** Adds an element. Returns false if the queue is full. Any thread. */
    public boolean offer(T element) {
        long claimed;
        do {
            claimed = tail.get();
            if (claimed - consumed.get() > mask) {
                return false;
            }
        } while (!tail.compareAndSet(claimed, claimed + 1));
        SLOT.setVolatile(slots, (int) claimed & mask, element);
        return true;
    }

    /** Takes the oldest element; null if there is none. Only for the consumer's thread. */
    @SuppressWarnings("unchecked")
    public @Nullable T poll() {
        long at = consumed.getPlain();
        int slot = (int) at & mask;
        Object element = SLOT.getVolatile(slots, slot);
        if (element == null) {
            return null;
        }
        SLOT.set(slots, slot, null);
        consumed.setRelease(at + 1);
        return (T) element;
    }

    /**
     * Returns the oldest element without removing it; null if there is none. Only for the
     * consumer's thread.
     */
    @SuppressWarnings("unchecked")
    public @Nullable T peek() {
        return (T) SLOT.getVolatile(slots, (int) consumed.getPlain() & mask);
    }

    /**
     * Whether the queue was empty a moment ago. Any thread. While the consumer is taking an
     * element, other threads may not see the next one, so the consumer must check again afterwards.
     */
    public boolean isEmpty() {
        return SLOT.getVolatile(slots, (int) consumed.get() & mask) == null;
    }

    /** Number of elements that were claimed and not yet taken, a moment ago. Any thread. */
    public int size() {
        return (int) (tail.get() - consumed.get());
    }
}

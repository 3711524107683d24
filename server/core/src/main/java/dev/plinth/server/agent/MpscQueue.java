package dev.plinth.server.agent;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue with many producers and one consumer, without locks and without allocation per
 * element.
 *
 * <p>A producer claims a slot with a compare-and-set on the tail, then publishes the element. The
 * consumer takes it and clears the slot. If a claimed slot has no element yet, the consumer stops
 * there, which preserves the order. The slots form a ring, and a <em>lap</em> is one pass through
 * it. Only the consumer writes {@code consumed}, which limits the producers: they can claim a slot
 * only after its element from the previous lap was taken.
 *
 * <p>Publishing and taking elements uses volatile accesses. Producers add an element and then check
 * whether the consumer is parked or busy. With release semantics alone, that check could happen
 * before the element is visible, and a wake-up would be lost.
 *
 * <p>The slots are in chunks, which exist only while they have elements, so an empty queue is small
 * whatever its capacity. If the chunk of a claimed slot is missing, the producer adds it. The
 * consumer cannot pass that slot meanwhile. The consumer removes each chunk that it has emptied,
 * and keeps it as the spare for the next producer that needs one.
 */
public final class MpscQueue<T> {
    private static final VarHandle SLOT = MethodHandles.arrayElementVarHandle(Object[].class);

    private static final int CHUNK_SLOTS_MAX = 256;

    /** Has room for twice the capacity, so that two laps never share a chunk. */
    private final AtomicReferenceArray<@Nullable Object @Nullable []> chunks;

    /** An empty chunk that is kept for reuse, or null. */
    private final AtomicReference<@Nullable Object @Nullable []> spare = new AtomicReference<>();

    /** How many elements the queue can hold; a power of two. */
    private final int totalSlots;

    private final int chunkShift;
    private final int slotMask;
    private final int chunkMask;
    private final AtomicLong tail = new AtomicLong();
    private final AtomicLong consumed = new AtomicLong();

    /** Creates a queue for at least {@code capacity} elements, rounded up to a power of two. */
    public MpscQueue(int capacity) {
        totalSlots = Integer.highestOneBit(Math.max(2, capacity - 1)) << 1;
        int chunkSlots = Math.min(totalSlots, CHUNK_SLOTS_MAX);
        chunkShift = Integer.numberOfTrailingZeros(chunkSlots);
        slotMask = chunkSlots - 1;
        chunks = new AtomicReferenceArray<>(2 * (totalSlots / chunkSlots));
        chunkMask = chunks.length() - 1;
    }

    /** Adds an element. Returns false if the queue is full. Any thread. */
    public boolean offer(T element) {
        long claimed;
        do {
            claimed = tail.get();
            if (claimed - consumed.get() >= totalSlots) {
                return false;
            }
        } while (!tail.compareAndSet(claimed, claimed + 1));
        @Nullable Object[] chunk = chunks.get(chunkIndexOf(claimed));
        SLOT.setVolatile(
                chunk != null ? chunk : addChunk(chunkIndexOf(claimed)),
                (int) claimed & slotMask,
                element);
        return true;
    }

    /** Returns the index in {@code chunks} for a position, which counts all elements ever added. */
    private int chunkIndexOf(long position) {
        return (int) (position >>> chunkShift) & chunkMask;
    }

    /**
     * Puts an empty chunk at this index unless another producer was faster. Returns the chunk that
     * is there now.
     */
    private @Nullable Object[] addChunk(int chunkIndex) {
        @Nullable Object[] chunk = spare.getAndSet(null);
        if (chunk == null) {
            chunk = new Object[slotMask + 1];
        }
        @Nullable Object[] other = chunks.compareAndExchange(chunkIndex, null, chunk);
        if (other == null) {
            return chunk;
        }
        spare.set(chunk);
        return other;
    }

    /** Takes the oldest element; null if there is none. Only for the consumer's thread. */
    @SuppressWarnings("unchecked")
    public @Nullable T poll() {
        long at = consumed.getPlain();
        @Nullable Object[] chunk = chunks.get(chunkIndexOf(at));
        if (chunk == null) {
            return null;
        }
        int slot = (int) at & slotMask;
        Object element = SLOT.getVolatile(chunk, slot);
        if (element == null) {
            return null;
        }
        SLOT.set(chunk, slot, null);
        if (slot == slotMask) {
            chunks.set(chunkIndexOf(at), null);
            spare.set(chunk);
        }
        consumed.setRelease(at + 1);
        return (T) element;
    }

    /**
     * Returns the oldest element without removing it; null if there is none. Only for the
     * consumer's thread.
     */
    @SuppressWarnings("unchecked")
    public @Nullable T peek() {
        return (T) elementAt(consumed.getPlain());
    }

    private @Nullable Object elementAt(long position) {
        @Nullable Object[] chunk = chunks.get(chunkIndexOf(position));
        return chunk == null ? null : (Object) SLOT.getVolatile(chunk, (int) position & slotMask);
    }

    /**
     * Whether the queue was empty a moment ago. Any thread. On another thread, this can wrongly
     * return true during a poll. So the consumer must check again itself before it goes idle.
     */
    public boolean isEmpty() {
        return elementAt(consumed.get()) == null;
    }

    /** Number of elements that were claimed and not yet taken, a moment ago. Any thread. */
    public int size() {
        // Between the two reads, the consumer may take elements that were added after the first.
        // The other order would count too many, and callers would take the queue for full.
        return (int) Math.max(0, tail.get() - consumed.get());
    }
}

package dev.plinth.pagestore;

import dev.plinth.pagestore.options.LockWait;
import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.Clock;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records which committed states of a database are being read, so that the writer does not reuse
 * their pages. Each open read transaction has a slot with the id of its state. There is no lock, so
 * readers never wait for each other or for the writer.
 *
 * <h2>Why a reader never loses its pages</h2>
 *
 * <p>A reader (1) writes the id of the published state into a slot, then (2) reads the published
 * state again and starts over if it has changed. The writer (a) publishes a new state and later,
 * when the next write transaction begins, (b) reads all slots and releases the pages that none of
 * these states need. All four are volatile accesses, so they have a total order. If step 2 still
 * sees the old state, it came before (a). So (1) came before (b), and the writer sees the slot.
 * Otherwise, the reader starts over with the newer state. A slot that was claimed but not confirmed
 * only delays the release of some pages briefly.
 *
 * <p>Slots are spread over cache lines, and each thread starts its search at a different position,
 * so readers on different cores rarely write to the same line. If all slots are taken, a larger
 * table replaces this one. It includes the old chunks, so a slot never moves.
 */
final class ReaderRegistry {
    private static final int SLOTS_PER_CHUNK = 64;

    /**
     * Distance between two slots in longs: a cache line, plus the adjacent one that the CPU
     * prefetches with it.
     */
    private static final int STRIDE = 16;

    /**
     * A slot's first long has the id of its state. The long at this offset counts the transactions
     * that have used the slot.
     */
    private static final int START_COUNT_OFFSET = 1;

    /**
     * The long at this offset is the id of the thread that has begun the slot's transaction, or 0.
     */
    private static final int OWNER_THREAD_OFFSET = 2;

    private static final long FREE = -1;

    private static final long POLL_NANOS = 1_000_000;

    private static final VarHandle SLOT = MethodHandles.arrayElementVarHandle(long[].class);

    private volatile long[][] chunks = {newChunk()};

    /**
     * The slot that was claimed last in a table of several chunks. The next search begins there, so
     * that it does not pass all open transactions again. Any value is right, so races do no harm.
     */
    private int lastClaimedSlot;

    private static long[] newChunk() {
        long[] chunk = new long[SLOTS_PER_CHUNK * STRIDE];
        for (int index = 0; index < chunk.length; index += STRIDE) {
            chunk[index] = FREE;
        }
        return chunk;
    }

    /**
     * Claims a slot for a reader of state {@code txid}. The caller must then read the published
     * state again, and {@link #setTxid} the slot if that has changed.
     */
    int claim(long txid) {
        Check.that(txid >= 0, "a reader of transaction %d", txid);
        // The factor 7 gives threads with consecutive ids distant slots. The mask clears the sign.
        int spread = (int) Thread.currentThread().threadId() * 7 & Integer.MAX_VALUE;
        while (true) {
            long[][] current = chunks;
            int slots = current.length * SLOTS_PER_CHUNK;
            int mask = slots - 1; // the number of chunks is a power of two
            int start = spread & mask;
            if (tryClaim(current, start, txid)) {
                return start;
            }
            if (current.length > 1) {
                start = lastClaimedSlot;
            }
            for (int i = 0; i < slots; i++) {
                int slot = (start + i) & mask;
                if (tryClaim(current, slot, txid)) {
                    if (current.length > 1) {
                        lastClaimedSlot = slot;
                    }
                    return slot;
                }
            }
            grow(current);
        }
    }

    private static boolean tryClaim(long[][] table, int slot, long txid) {
        long[] chunk = table[slot / SLOTS_PER_CHUNK];
        int index = slot % SLOTS_PER_CHUNK * STRIDE;
        return (long) SLOT.getOpaque(chunk, index) == FREE
                && SLOT.compareAndSet(chunk, index, FREE, txid);
    }

    private synchronized void grow(long[][] full) {
        if (chunks.length == full.length) {
            long[][] longer = Arrays.copyOf(full, 2 * full.length);
            for (int i = full.length; i < longer.length; i++) {
                longer[i] = newChunk();
            }
            chunks = longer;
        }
    }

    /** Moves a claimed slot to another state. */
    void setTxid(int slot, long txid) {
        SLOT.setVolatile(chunks[slot / SLOTS_PER_CHUNK], slot % SLOTS_PER_CHUNK * STRIDE, txid);
    }

    /**
     * Counts a new transaction in a slot, and notes that this thread has begun it. Only the thread
     * that has claimed the slot may call this.
     */
    void begin(int slot) {
        long[] chunk = chunks[slot / SLOTS_PER_CHUNK];
        int index = slot % SLOTS_PER_CHUNK * STRIDE;
        SLOT.setOpaque(chunk, index + START_COUNT_OFFSET, chunk[index + START_COUNT_OFFSET] + 1);
        SLOT.setOpaque(chunk, index + OWNER_THREAD_OFFSET, Thread.currentThread().threadId());
    }

    void clearOwnerThread(int slot) {
        long[] chunk = chunks[slot / SLOTS_PER_CHUNK];
        SLOT.setOpaque(chunk, slot % SLOTS_PER_CHUNK * STRIDE + OWNER_THREAD_OFFSET, 0L);
    }

    /**
     * Frees a slot. A release store is enough: if the writer sees it late, that only delays the
     * reuse of some pages.
     */
    void release(int slot) {
        clearOwnerThread(slot);
        SLOT.setRelease(chunks[slot / SLOTS_PER_CHUNK], slot % SLOTS_PER_CHUNK * STRIDE, FREE);
    }

    /**
     * Waits for the transactions that this thread has begun, which other threads may be using.
     *
     * @return false if one is still open after {@link LockWait#SELF_WAIT_NANOS}
     */
    boolean awaitThisThreadsReaders(Clock clock) {
        if (!hasReaderOfThisThread()) {
            return true;
        }
        long start = clock.monotonicNanos();
        awaitUntil(() ->
                !hasReaderOfThisThread()
                        || clock.monotonicNanos() - start >= LockWait.SELF_WAIT_NANOS);
        return !hasReaderOfThisThread();
    }

    private boolean hasReaderOfThisThread() {
        long thread = Thread.currentThread().threadId();
        for (long[] chunk : chunks) {
            for (int index = 0; index < chunk.length; index += STRIDE) {
                if ((long) SLOT.getOpaque(chunk, index + OWNER_THREAD_OFFSET) == thread) {
                    return true;
                }
            }
        }
        return false;
    }

    /** How many transactions have begun. */
    long startedTransactions() {
        long sum = 0;
        for (long[] chunk : chunks) {
            for (int index = 0; index < chunk.length; index += STRIDE) {
                sum += (long) SLOT.getOpaque(chunk, index + START_COUNT_OFFSET);
            }
        }
        return sum;
    }

    /**
     * The ids of the states being read, in ascending order. A state with several readers appears
     * several times.
     */
    long[] txidsInUse() {
        long[] found = new long[SLOTS_PER_CHUNK];
        int count = 0;
        for (long[] chunk : chunks) {
            for (int index = 0; index < chunk.length; index += STRIDE) {
                long txid = (long) SLOT.getVolatile(chunk, index);
                if (txid != FREE) {
                    if (count == found.length) {
                        found = Arrays.copyOf(found, count * 2);
                    }
                    found[count++] = txid;
                }
            }
        }
        long[] result = Arrays.copyOf(found, count);
        Arrays.sort(result);
        return result;
    }

    /**
     * Like {@link #txidsInUse()}, but also safe for readers that begin on the <em>durable
     * state</em> (that of the last checkpoint) instead of the newest one.
     *
     * <p>The durable state has a slot of its own until a checkpoint replaces it. A single scan
     * could miss that state: it reads a free slot, a new reader claims that slot, and a checkpoint
     * releases the state's own slot before the scan gets there. So the scan starts over if the
     * durable state has changed meanwhile.
     *
     * @param durable returns a token for the durable state, which each checkpoint replaces
     */
    @SuppressWarnings("ReferenceEquality") // an equal state has another slot
    long[] txidsInUse(Supplier<? extends @Nullable Object> durable) {
        while (true) {
            Object before = durable.get();
            long[] found = txidsInUse();
            if (before == durable.get()) {
                return found;
            }
        }
    }

    int count() {
        return txidsInUse().length;
    }

    /** Waits until no slot is taken. The caller must make sure that all readers end. */
    void awaitNoReaders() {
        awaitUntil(() -> count() == 0);
    }

    /** Polls, because waking this thread would cost each reader a memory fence. */
    private void awaitUntil(BooleanSupplier isDone) {
        boolean interrupted = false;
        while (!isDone.getAsBoolean()) {
            LockSupport.parkNanos(this, POLL_NANOS);
            interrupted |= Thread.interrupted();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}

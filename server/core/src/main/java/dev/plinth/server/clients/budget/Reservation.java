package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryPool;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * One call's part of the {@link MemoryBudget}, for its request or its response. A call holds
 * nothing of a pool while it waits for that pool. One thread at a time may change the amount; any
 * thread may close the reservation.
 */
public sealed class Reservation implements AutoCloseable permits ArrivingRequest {
    private static final AtomicLongFieldUpdater<Reservation> HELD =
            AtomicLongFieldUpdater.newUpdater(Reservation.class, "held");
    private static final AtomicLongFieldUpdater<Reservation> OVERCOMMITTED =
            AtomicLongFieldUpdater.newUpdater(Reservation.class, "overcommitted");
    private static final long CLOSED = -1;

    final MemoryBudget memory;
    private final Use use;

    /** The bytes that are taken from the pool, or {@link #CLOSED}. */
    private volatile long held;

    private volatile long overcommitted;
    private volatile @Nullable Wait latestWait;

    /** Whether {@link #holdUntilRead} has registered this reservation with the evictor. */
    private volatile boolean isEvictable;

    public Reservation(MemoryBudget memory, Use use) {
        this.memory = memory;
        this.use = use;
    }

    /**
     * Tries to hold at least {@code bytes}, without waiting. If this returns false, the reservation
     * holds nothing from the pool, not even its previous amount.
     */
    public boolean tryAcquire(long bytes) {
        if (!memory.isBounded() || bytes <= held) {
            return true;
        }
        replaceWith(0);
        if (!memory.poolOf(use).tryTake(bytes)) {
            return false;
        }
        replaceWith(bytes);
        return true;
    }

    /**
     * Tries to hold at least {@code bytes}, for a call that cannot wait. Unlike {@link
     * #tryAcquire}, it goes ahead of the waiting calls. If the larger amount does not fit, it
     * returns false and keeps what it has.
     */
    public boolean tryGrowTo(long bytes) {
        long before = Math.max(held, 0);
        if (!memory.isBounded() || bytes <= before) {
            return true;
        }
        if (!memory.poolOf(use).tryTakeInstead(bytes, before)) {
            return false;
        }
        replaceWith(bytes);
        return true;
    }

    /**
     * Tries {@link #tryGrowTo}, and if the pool has no room, overcommits the missing bytes until
     * the reservation is closed. So slow receivers of other responses do not make it fail. Returns
     * false if the limit for overcommitted bytes is reached too.
     */
    public boolean tryOvercommitTo(long bytes) {
        if (tryGrowTo(bytes)) {
            setOvercommitted(0);
            return true;
        }
        long lacking = bytes - Math.max(held, 0);
        if (lacking <= overcommitted) {
            return true;
        }
        if (!memory.unreserved().fits(MemoryPlan.OVERCOMMIT_WEIGHT * (lacking - overcommitted))) {
            memory.unreserved().reportShortage();
            return false;
        }
        setOvercommitted(lacking);
        // Another thread may have closed the reservation meanwhile.
        if (held == CLOSED) {
            setOvercommitted(0);
        }
        return true;
    }

    /**
     * Reserves memory for a request that is on the heap already, like {@link #tryOvercommitTo}.
     *
     * @throws RefusedException if even overcommitting is not enough
     */
    public void acquireArrived(long bytes) throws RefusedException {
        if (!tryOvercommitTo(bytes)) {
            throw tooManyWaitingError(bytes);
        }
    }

    /**
     * Takes over bytes from another holder, even if they do not fit into the pool. The other holder
     * must release its own charge.
     */
    public void adopt(long bytes) {
        memory.poolOf(use).take(bytes);
        replaceWith(bytes);
    }

    /** Counts a refusal because the store has too many unreserved bytes, and returns its error. */
    final RefusedException tooManyWaitingError(long bytes) {
        return memory.refusal(use, bytes, "but too many wait already");
    }

    /** The bytes that this reservation has from the pool now, without overcommitted ones. */
    public long heldBytes() {
        return Math.max(held, 0);
    }

    /** Sets how many bytes are held beyond the pool. */
    private void setOvercommitted(long bytes) {
        if (bytes != overcommitted) {
            long deltaBytes = bytes - OVERCOMMITTED.getAndSet(this, bytes);
            var _ = memory.unreserved().charge(MemoryPlan.OVERCOMMIT_WEIGHT * deltaBytes);
            // That charge has counted the weighted bytes as REQUESTS in the metrics. Replace
            // them with the real bytes, under this reservation's use.
            memory.addCharged(Use.REQUESTS, -MemoryPlan.OVERCOMMIT_WEIGHT * deltaBytes);
            memory.addCharged(use, deltaBytes);
        }
    }

    /**
     * Throws if a response needs more memory than any call can get, however long it waits.
     *
     * @param remedy returns the advice for the error message, given the most bytes that a call can
     *     have
     */
    public static void checkAttainable(MemoryBudget memory, long bytes, LongFunction<String> remedy)
            throws RefusedException {
        long largest = memory.attainableBytes();
        if (bytes > largest) {
            throw memory.refusal(Use.READS, bytes, tooLargeReason(largest, remedy.apply(largest)));
        }
    }

    private static String tooLargeReason(long largestBytes, String remedy) {
        return "but a call gets at most " + largestBytes + "; " + remedy;
    }

    /**
     * Waits for an amount that {@link #tryAcquire} did not get. One of the callbacks runs, possibly
     * before this method returns, unless the reservation is closed first. They must not take long.
     */
    public void await(long bytes, Runnable granted, Consumer<RefusedException> refused) {
        long largest = memory.attainableBytes();
        if (bytes > largest) {
            String why = tooLargeReason(largest, "ask for less at a time");
            refused.accept(memory.refusal(use, bytes, why));
            return;
        }
        Wait wait = new Wait(bytes, granted, refused);
        latestWait = wait;
        memory.poolOf(use).enqueue(wait);
        memory.scheduleCheck();
        if (held == CLOSED) {
            memory.poolOf(use).cancel(wait);
        }
    }

    /** Blocks until this much is held. */
    public void acquire(long bytes) throws RefusedException, InterruptedException {
        if (tryAcquire(bytes)) {
            return;
        }
        CompletableFuture<Long> waitOver = new CompletableFuture<>();
        await(bytes, () -> waitOver.complete(bytes), waitOver::completeExceptionally);
        try {
            waitOver.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RefusedException refused) {
                throw refused;
            }
            throw new IllegalStateException(e);
        }
    }

    /**
     * Records that the memory is now held until the client of {@code call} has read its response.
     * If that client stops reading while other calls wait, its call ends; see {@link
     * PausedClientEvictor}.
     */
    public void holdUntilRead(Call call) {
        if (memory.isBounded() && !isEvictable) {
            isEvictable = true;
            memory.evictor().add(this, call);
            memory.scheduleCheck();
            if (held == CLOSED) {
                memory.evictor().remove(this);
            }
        }
    }

    /** Gives back what is held beyond this amount. */
    public void shrinkTo(long bytes) {
        if (bytes < held) {
            // The pool cannot take back a part of an amount. So take the smaller amount, and give
            // back all of the old one.
            memory.poolOf(use).take(bytes);
            replaceWith(bytes);
        }
    }

    /**
     * Holds an amount that the caller has taken from the pool, and gives back the previous one. If
     * the reservation is closed, it gives back the new amount instead.
     */
    private void replaceWith(long bytes) {
        if (bytes == 0 && held == 0) {
            return;
        }
        memory.addCharged(use, bytes);
        long before;
        do {
            before = held;
        } while (before != CLOSED && !HELD.compareAndSet(this, before, bytes));
        giveBack(before == CLOSED ? bytes : before);
    }

    private void giveBack(long bytes) {
        if (bytes > 0) {
            memory.poolOf(use).giveBack(bytes);
            memory.addCharged(use, -bytes);
        }
    }

    /** Gives everything back, also what is granted later, and stops waiting. */
    @Override
    public void close() {
        giveBack(HELD.getAndSet(this, CLOSED));
        setOvercommitted(0);
        if (isEvictable) {
            memory.evictor().remove(this);
        }
        Wait wait = latestWait;
        if (wait != null) {
            memory.poolOf(use).cancel(wait);
        }
    }

    private final class Wait implements MemoryPool.Waiter {
        private final long bytes;
        private final Runnable granted;
        private final Consumer<RefusedException> refused;

        Wait(long bytes, Runnable granted, Consumer<RefusedException> refused) {
            this.bytes = bytes;
            this.granted = granted;
            this.refused = refused;
        }

        @Override
        public long bytes() {
            return bytes;
        }

        @Override
        public void granted() {
            replaceWith(bytes);
            if (held != CLOSED) {
                granted.run();
            }
        }

        @Override
        public void stalled() {
            long others = memory.poolOf(use).takenBytes();
            refused.accept(
                    memory.refusal(use, bytes, "but calls that do not finish hold " + others));
        }
    }
}

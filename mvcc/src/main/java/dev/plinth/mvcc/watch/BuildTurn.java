package dev.plinth.mvcc.watch;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.IntSupplier;

/**
 * Limits the heap for building watch events from history. The {@link WatchHub}s of all stores in a
 * process share this limit. Any thread may call it.
 *
 * <p>A <em>long revision</em> has so many events that it needs much heap. The hubs build those one
 * at a time, in the order in which they ask: only the hub that has the <em>turn</em> may build one.
 * It has the turn only within one call of {@link WatchHub#doWork}, so no client can prolong it.
 *
 * <p>All other revisions are <em>short</em>, and a hub reads them in <em>rounds</em> of a few MiB.
 * A semaphore limits how many hubs run a round at a time.
 */
public final class BuildTurn {
    /**
     * A hub that does not take its turn within this time may have been closed, so it loses its
     * place.
     */
    static final long CLAIM_TIMEOUT_NANOS = 1_000_000_000L;

    /**
     * How long a round waits for its hub's lock before it may give up. Ordinary commits release the
     * lock sooner.
     */
    private static final long LOCK_WAIT_MILLIS = 10;

    private final SequencedSet<Runnable> waiters = new LinkedHashSet<>();
    private final Semaphore roundPermits;
    private boolean isTaken;

    /**
     * Whether the turn is free but the first waiter has not taken it yet. Set when another waiter
     * notices this, which starts the {@linkplain #CLAIM_TIMEOUT_NANOS timeout}.
     */
    private boolean isUnclaimed;

    private long unclaimedSinceNanos;

    /** Creates a turn that nobody has. Any number of hubs may read short revisions. */
    public BuildTurn() {
        this(new Semaphore(Integer.MAX_VALUE));
    }

    /**
     * Creates a turn that nobody has.
     *
     * @param roundPermits one permit for each hub that may read short revisions, a few MiB at a
     *     time. The others block until one is free
     */
    public BuildTurn(Semaphore roundPermits) {
        this.roundPermits = roundPermits;
    }

    /**
     * Waits for a permit, runs the round, and returns its result. Permits come back soon, because
     * no round waits for a client.
     */
    int runRound(IntSupplier round) {
        roundPermits.acquireUninterruptibly();
        try {
            return round.getAsInt();
        } finally {
            roundPermits.release();
        }
    }

    /**
     * Takes a hub's lock while the caller holds a permit of {@link #runRound}. A commit can hold
     * that lock for seconds, so this gives up and returns false if another hub waits for a permit.
     * The round must then end and drop what it has read.
     */
    boolean lockUnlessPermitNeeded(Lock lock) {
        if (lock.tryLock()) {
            return true;
        }
        try {
            do {
                if (lock.tryLock(LOCK_WAIT_MILLIS, TimeUnit.MILLISECONDS)) {
                    return true;
                }
            } while (!roundPermits.hasQueuedThreads());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    /**
     * Takes the turn and returns true, or takes a place in the queue and returns false. In that
     * case, the caller must ask again from time to time.
     *
     * @param waiter identifies the caller in the queue. {@link #release} runs the first waiter, to
     *     wake its hub
     */
    synchronized boolean tryTake(Runnable waiter, long nowNanos) {
        waiters.add(waiter);
        if (isTaken) {
            return false;
        }
        if (!waiters.getFirst().equals(waiter)) {
            if (!isUnclaimed) {
                isUnclaimed = true;
                unclaimedSinceNanos = nowNanos;
            }
            if (nowNanos - unclaimedSinceNanos < CLAIM_TIMEOUT_NANOS) {
                return false;
            }
            // The first waiter loses its place, and the caller takes the turn instead.
            waiters.removeFirst();
        }
        waiters.remove(waiter);
        isUnclaimed = false;
        isTaken = true;
        return true;
    }

    /** Gives up the turn, and wakes the first waiter. */
    void release() {
        Runnable next;
        synchronized (this) {
            isTaken = false;
            if (waiters.isEmpty()) {
                return;
            }
            next = waiters.getFirst();
        }
        next.run();
    }
}

package dev.plinth.server.agent;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntSupplier;

/**
 * Lets a thread that has queued work for an agent run the agent's turns (calls of {@code doWork})
 * itself. This is called running them <em>inline</em>. One lock decides who runs a turn, and no
 * thread ever waits for that lock. Work stays in order, because only the holder of the lock takes
 * from the agent's queues.
 *
 * <p>No work is forgotten. Each thread sets {@code isTurnRequested} before it tries the lock, and
 * each turn clears that flag before it looks for work. So if a thread finds the lock taken, the
 * holder sees the flag after it has released the lock, and wakes the agent's own thread.
 */
public final class CallerRunsAgent implements Agent, AgentWaker {
    /** A caller has work of its own, so it leaves further turns to the agent's thread. */
    static final int INLINE_TURNS_MAX = 4;

    private final Agent agent;
    private final IntSupplier ordinaryTurn;
    private final AtomicBoolean isLocked = new AtomicBoolean();
    private final AtomicBoolean isTurnRequested = new AtomicBoolean();
    private volatile Runnable wakeOwnThread = () -> {};
    private volatile boolean isStopped;

    public CallerRunsAgent(Agent agent) {
        this.agent = agent;
        this.ordinaryTurn = agent::doWork;
    }

    /** Sets what wakes the agent's own thread. Call this before the first turn. */
    public void wakeWith(Runnable waker) {
        wakeOwnThread = waker;
    }

    @Override
    public String name() {
        return agent.name();
    }

    @Override
    public long idleNanosMax() {
        return agent.idleNanosMax();
    }

    @Override
    public boolean hasLongWork() {
        return agent.hasLongWork();
    }

    /** Runs a turn on the agent's own thread. Returns 0 if another thread has the lock. */
    @Override
    public int doWork() {
        if (!requestTurnAndTryLock()) {
            return 0;
        }
        try {
            return run(ordinaryTurn);
        } finally {
            unlock();
        }
    }

    @Override
    public void wake() {
        wakeOwnThread.run();
    }

    /**
     * Runs ordinary turns inline. This never waits for the lock, but the turns themselves may
     * block.
     */
    @Override
    public void runBlocking() {
        runInline(ordinaryTurn);
    }

    /**
     * Repeats the turn on this thread until it finds no work, at most {@link #INLINE_TURNS_MAX}
     * times. Runs no turn if another thread has the lock.
     *
     * @param turn returns the amount of work done, like {@link Agent#doWork}
     */
    void runInline(IntSupplier turn) {
        if (!requestTurnAndTryLock()) {
            return;
        }
        try {
            for (int i = 0; i < INLINE_TURNS_MAX; i++) {
                if (run(turn) == 0 && !isTurnRequested.get()) {
                    return;
                }
            }
            // Work may be left, so make unlock() wake the agent's own thread.
            isTurnRequested.set(true);
        } finally {
            unlock();
        }
    }

    /**
     * Allows no further turn, and spins until the current one has ended. To keep that spin short,
     * the caller must first stop the threads whose turns may block.
     */
    public void stop() {
        isStopped = true;
        while (isLocked.get()) {
            Thread.onSpinWait();
        }
    }

    private boolean requestTurnAndTryLock() {
        isTurnRequested.set(true);
        return !isStopped && isLocked.compareAndSet(false, true);
    }

    private void unlock() {
        isLocked.set(false);
        if (isTurnRequested.get() && !isStopped) {
            wake();
        }
    }

    private int run(IntSupplier turn) {
        if (isStopped) {
            return 0;
        }
        // Not a plain set: getAndSet also reads the flag. That read makes the queued work of all
        // threads that have set the flag visible to this turn.
        var _ = isTurnRequested.getAndSet(false);
        try {
            return turn.getAsInt();
        } catch (Throwable cause) {
            // The agent's state is unknown now, so no other thread may continue with it.
            isStopped = true;
            throw cause;
        }
    }
}

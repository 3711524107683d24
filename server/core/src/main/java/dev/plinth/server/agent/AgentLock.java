package dev.plinth.server.agent;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;

/**
 * Lets several threads run an agent, but only one at a time.
 *
 * <p>On an idle member, handing work to another thread costs more than the work itself. So the
 * thread that brings the work may run the agent's turn. The order stays correct, because agents use
 * first-in, first-out queues and only the holder of this lock takes from them.
 *
 * <p>Work that arrives while another thread holds the lock must not be forgotten. So after
 * releasing the lock, the holder checks the queue again, and wakes the agent's thread if it is not
 * empty. The fence pairs with the compare-and-set of the thread that failed to get the lock.
 */
public final class AgentLock {
    private final AtomicBoolean isHeld = new AtomicBoolean();

    /**
     * Runs a turn unless another thread is running one.
     *
     * @param hasWork whether the agent's queue contains work
     * @param turn the turn to run
     * @param waker wakes the agent's own thread
     * @return the turn's result; 0 if there was no work or another thread had the lock
     */
    public int turn(BooleanSupplier hasWork, IntSupplier turn, Runnable waker) {
        if (!hasWork.getAsBoolean() || !isHeld.compareAndSet(false, true)) {
            return 0;
        }
        int done;
        try {
            done = turn.getAsInt();
        } finally {
            isHeld.set(false);
        }
        java.lang.invoke.VarHandle.fullFence();
        if (hasWork.getAsBoolean()) {
            waker.run();
        }
        return done;
    }

    /** Returns when no thread holds the lock. Only for turns that never block. */
    public void awaitRelease() {
        while (isHeld.get()) {
            Thread.onSpinWait();
        }
    }
}

package dev.plinth.server.agent;

import java.util.concurrent.locks.LockSupport;

/**
 * Runs an {@link Agent} on a platform thread, by calling its {@code doWork} in a loop. Each call is
 * a <em>turn</em>. When there is nothing to do, the thread spins briefly if the machine has a spare
 * core. Then it parks until {@link #wake} or the agent's next deadline.
 *
 * <p>Waking costs a volatile read unless the thread is parked. Wake-ups cannot be lost: the thread
 * sets {@code isParked} before its last look at the queues, and producers enqueue before they read
 * the flag. The thread also checks the flag again just before parking. That is needed because
 * {@code doWork} or {@code idleNanosMax} may have waited for a lock, and that wait may have
 * consumed the permit of {@code LockSupport.unpark}.
 */
public final class AgentThread implements AgentRunner.Driver {
    /** Handles the failure of an agent. It must keep its member from writing any more. */
    public interface FailureHandler {
        /** Called on the agent's thread. */
        void agentFailed(String name, Throwable cause);
    }

    private final Agent agent;
    private final int spins;
    private final FailureHandler onFailure;
    private final Thread thread;
    private volatile boolean isParked;
    private volatile boolean isStopping;

    /**
     * @param spins how many empty turns to run before parking; 0 if there is no spare core
     * @param onFailure called if the agent throws
     */
    public AgentThread(Agent agent, int spins, FailureHandler onFailure) {
        this(agent, "", spins, onFailure);
    }

    AgentThread(Agent agent, String namePrefix, int spins, FailureHandler onFailure) {
        this.agent = agent;
        this.spins = spins;
        this.onFailure = onFailure;
        this.thread = new Thread(this::run, namePrefix.concat(agent.name()));
        thread.setDaemon(true);
    }

    @Override
    public void start() {
        thread.start();
    }

    @Override
    public void wake() {
        if (isParked) {
            isParked = false;
            LockSupport.unpark(thread);
        }
    }

    /** Finishes the current turn, then stops the thread and waits for its end. */
    @Override
    public void close() {
        isStopping = true;
        LockSupport.unpark(thread);
        boolean isInterrupted = false;
        while (thread.isAlive() && !Thread.currentThread().equals(thread)) {
            try {
                thread.join();
            } catch (InterruptedException _) {
                isInterrupted = true;
            }
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void run() {
        try {
            int emptyTurns = 0;
            while (!isStopping) {
                if (agent.doWork() > 0) {
                    emptyTurns = 0;
                } else if (emptyTurns < spins) {
                    emptyTurns++;
                    Thread.onSpinWait();
                } else {
                    parkIfIdle();
                    emptyTurns = 0;
                }
            }
        } catch (Throwable cause) {
            onFailure.agentFailed(agent.name(), cause);
        }
    }

    /** Runs one more turn with {@code isParked} set, and parks unless that turn finds work. */
    private void parkIfIdle() {
        isParked = true;
        long idleNanos = agent.doWork() == 0 ? Math.max(1, agent.idleNanosMax()) : 0;
        if (idleNanos > 0 && !isStopping && isParked) {
            LockSupport.parkNanos(agent, idleNanos);
        }
        isParked = false;
    }
}

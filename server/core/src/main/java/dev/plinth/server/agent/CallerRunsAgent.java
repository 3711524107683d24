package dev.plinth.server.agent;

import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;

/**
 * An agent whose turns the threads that bring it work may run inline. Only one thread runs a turn
 * at a time, and no thread waits for another.
 *
 * <p>Each thread sets {@code isDue} before it tries to take the {@link AgentLock}, and each turn
 * clears it before it looks for work. So if a thread finds the lock taken, the holder sees the flag
 * afterwards and wakes the agent's own thread.
 */
public final class CallerRunsAgent implements Agent {
    /** A caller has work of its own, so it leaves further turns to the agent's thread. */
    static final int INLINE_TURNS_MAX = 4;

    private final Agent agent;
    private final IntSupplier ownWork;
    private final IntSupplier inlineWork;
    private final AgentThread.FailureHandler onFailure;
    private final AgentLock agentLock = new AgentLock();
    private final BooleanSupplier hasWork = this::isDue;
    private final IntSupplier ownTurn = this::runOwnTurn;
    private final IntSupplier inlineTurns = this::runInlineTurns;
    private volatile Runnable waker = () -> {};
    private volatile boolean isDue;
    private volatile boolean isStopped;

    /**
     * @param inlineWork what a caller runs instead of {@link Agent#doWork}; it must not block
     * @param onFailure called if the agent throws in an inline turn
     */
    public CallerRunsAgent(
            Agent agent, IntSupplier inlineWork, AgentThread.FailureHandler onFailure) {
        this.agent = agent;
        this.ownWork = agent::doWork;
        this.inlineWork = inlineWork;
        this.onFailure = onFailure;
    }

    /** Sets what wakes the agent's own thread. Call this before the first turn. */
    public void wakeWith(Runnable newWaker) {
        waker = newWaker;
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

    @Override
    public int doWork() {
        isDue = true;
        return agentLock.turn(hasWork, ownTurn, waker);
    }

    /** Does the agent's work on this thread, unless another thread is doing it. */
    public void runInline() {
        isDue = true;
        try {
            var _ = agentLock.turn(hasWork, inlineTurns, waker);
        } catch (Throwable cause) {
            onFailure.agentFailed(agent.name(), cause);
        }
    }

    /**
     * Waits for the end of an inline turn, and allows no further ones. Stop the agent's own thread
     * first, because its turns may block.
     */
    public void stop() {
        isStopped = true;
        agentLock.awaitRelease();
    }

    private boolean isDue() {
        return isDue && !isStopped;
    }

    private int runOwnTurn() {
        return run(ownWork);
    }

    private int runInlineTurns() {
        for (int turn = 0; turn < INLINE_TURNS_MAX; turn++) {
            if (run(inlineWork) == 0 && !isDue) {
                return turn;
            }
        }
        isDue = true;
        return INLINE_TURNS_MAX;
    }

    private int run(IntSupplier work) {
        if (isStopped) {
            return 0;
        }
        isDue = false;
        try {
            return work.getAsInt();
        } catch (Throwable cause) {
            // The agent's state is unknown now, so no other thread may continue with it.
            isStopped = true;
            throw cause;
        }
    }
}

package dev.plinth.server.agent;

import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;

/**
 * An agent whose turns other threads, its guests, may run too. Only one thread runs a turn at a
 * time, and no thread waits for another.
 *
 * <p>Each thread sets {@code isDue} before it tries to take the {@link Baton}, and each turn clears
 * it before it looks for work. So if a thread finds the baton taken, the holder sees the flag
 * afterwards and wakes the agent's own thread.
 */
public final class SharedAgent implements Agent {
    /** A guest has work of its own, so it leaves further turns to the agent's thread. */
    static final int GUEST_TURNS_MAX = 4;

    private final Agent agent;
    private final IntSupplier ownWork;
    private final IntSupplier guestWork;
    private final AgentThread.FailureHandler onFailure;
    private final Baton baton = new Baton();
    private final BooleanSupplier hasWork = this::isDue;
    private final IntSupplier ownTurn = this::runOwnTurn;
    private final IntSupplier guestTurns = this::runGuestTurns;
    private volatile Runnable waker = () -> {};
    private volatile boolean isDue;
    private volatile boolean isStopped;

    /**
     * @param guestWork what a guest runs instead of {@link Agent#doWork}; it must not block
     * @param onFailure called if the agent throws on a guest's thread
     */
    public SharedAgent(Agent agent, IntSupplier guestWork, AgentThread.FailureHandler onFailure) {
        this.agent = agent;
        this.ownWork = agent::doWork;
        this.guestWork = guestWork;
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
        return baton.turn(hasWork, ownTurn, waker);
    }

    /** Does the agent's work on this thread, unless another thread is doing it. */
    public void runAsGuest() {
        isDue = true;
        try {
            var _ = baton.turn(hasWork, guestTurns, waker);
        } catch (Throwable cause) {
            onFailure.agentFailed(agent.name(), cause);
        }
    }

    /**
     * Waits for the end of a guest's turn, and allows no further ones. Stop the agent's own thread
     * first, because its turns may block.
     */
    public void stop() {
        isStopped = true;
        baton.awaitRelease();
    }

    private boolean isDue() {
        return isDue && !isStopped;
    }

    private int runOwnTurn() {
        return run(ownWork);
    }

    private int runGuestTurns() {
        for (int turn = 0; turn < GUEST_TURNS_MAX; turn++) {
            if (run(guestWork) == 0 && !isDue) {
                return turn;
            }
        }
        isDue = true;
        return GUEST_TURNS_MAX;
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

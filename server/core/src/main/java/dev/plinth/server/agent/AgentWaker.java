package dev.plinth.server.agent;

/**
 * Makes sure that an agent (one of the member's loops) has another turn, which is one call of
 * {@link Agent#doWork}. Call one of these methods after you have queued work for the agent.
 *
 * <p>A turn often takes less time than a switch to the agent's thread, so the {@code run} methods
 * allow another thread to run it. An implementation may always wake the agent's thread instead, as
 * the defaults do. A <em>short turn</em> does only work that never blocks.
 */
@FunctionalInterface
public interface AgentWaker {
    /** Wakes the agent's own thread. */
    void wake();

    /** If this thread is an event loop, may run a short turn on it after its queued tasks. */
    default void runSoon() {
        wake();
    }

    /** May run a short turn within this call. The caller must hold no lock. */
    default void runNow() {
        wake();
    }

    /**
     * May run a short turn on the event loop that serves the peers. If the turn sends messages,
     * that loop would have to be woken anyway.
     */
    default void runOnPeerLoop() {
        wake();
    }

    /**
     * May run an ordinary turn within this call, so the caller may have to wait for a disk. If that
     * turn throws, so does this method.
     */
    default void runBlocking() {
        wake();
    }
}

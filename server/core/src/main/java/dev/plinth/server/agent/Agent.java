package dev.plinth.server.agent;

/**
 * The body of a loop, without the thread. Each call of {@link #doWork} is a <em>turn</em>. In a
 * server, an {@link AgentRunner} gives the agent its turns; in tests, the test itself does.
 */
public interface Agent {
    /** Name of the thread that drives this loop. */
    String name();

    /**
     * Does the work that is available now, without waiting for more.
     *
     * @return the amount of work done; 0 if there was nothing to do
     */
    int doWork();

    /** After how many nanoseconds {@link #doWork} must run again even if nothing arrives. */
    long idleNanosMax();

    /**
     * Whether the turns that {@link #idleNanosMax} asks for may run seconds late. They can be
     * delayed when such turns are due in many stores (the main store and the keyspaces) at once.
     * Return true only if no client's call waits for these turns.
     */
    default boolean mayBeLate() {
        return false;
    }

    /**
     * Whether the next turn is far longer than usual, so that it should give way to other stores'
     * calls. Any thread.
     */
    default boolean hasLongWork() {
        return false;
    }
}

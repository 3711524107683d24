package dev.plinth.server.agent;

/** A loop that someone else drives: normally its own thread, in tests the test itself. */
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
     * Whether a turn that only {@link #idleNanosMax} asks for may come seconds late, if many stores
     * want such turns. No call may wait for it.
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

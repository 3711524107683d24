package dev.plinth.server.agent;

/** Gives the agents of one member their turns, and learns of their failures. */
public interface AgentRunner {
    /** What an agent's turns do. Where agents share threads, each kind has threads of its own. */
    enum Work {
        RAFT,
        LOG,
        APPLY,
        COMMIT,
        UPKEEP
    }

    /** Runs one agent, on one thread at a time. */
    interface Driver extends AutoCloseable {
        void start();

        /** Arranges a turn, because there may be work. Any thread. */
        void wake();

        /** Waits for the end of the current turn, and allows no further one. */
        @Override
        void close();
    }

    /** The agent has no turn before {@link Driver#start}. */
    Driver drive(Agent agent, Work work);

    /**
     * An event loop runs no inline turn of these agents while this many tasks wait in its queue.
     */
    default int socketTasksMax() {
        return Integer.MAX_VALUE;
    }

    /** Call this when an agent has thrown in a turn that another thread has run. */
    void agentFailed(String name, Throwable cause);

    /** Whether an agent has failed, so that the others must not go on. */
    default boolean hasFailed() {
        return false;
    }
}

package dev.plinth.server.agent;

/**
 * Gives the agents of one member their turns, and learns of their failures. An agent is the body of
 * a loop, and a turn is one call of its {@link Agent#doWork}.
 */
public interface AgentRunner {
    /** What an agent's turns do. Where agents share threads, each kind has threads of its own. */
    enum Work {
        RAFT,
        LOG,
        APPLY,
        /** Background work on files, such as flushing the database and compacting it. */
        COMMIT,
        /** Other background work, such as periodic tasks and watchers that are behind. */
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

    /** Creates the driver of an agent. The agent has no turn before {@link Driver#start}. */
    Driver newDriver(Agent agent, Work work);

    /**
     * The number of waiting tasks at which a socket's event loop is too busy for inline turns. In
     * an <em>inline turn</em>, the event loop runs an agent in place of the agent's own thread. The
     * default sets no limit.
     */
    default int socketTasksMax() {
        return Integer.MAX_VALUE;
    }

    /** Call this when an agent has thrown in an inline turn, which its driver does not see. */
    void agentFailed(String name, Throwable cause);

    /** Whether an agent has failed, so that the others must not go on. */
    default boolean hasFailed() {
        return false;
    }

    /** Whether the agents get their turns while the calling thread waits for one of them. */
    default boolean runsAgentsMeanwhile() {
        return !hasFailed();
    }
}

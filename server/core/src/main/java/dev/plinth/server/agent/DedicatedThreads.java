package dev.plinth.server.agent;

/**
 * Runs each agent on a thread of its own.
 *
 * @param cores the number of cores. With more than two, the agents on the path of a request spin
 *     before they sleep
 * @param prefix begins the name of each thread
 */
public record DedicatedThreads(AgentThread.FailureHandler onFailure, int cores, String prefix)
        implements AgentRunner {
    /** How many times a spinning agent checks for more work before it sleeps. */
    private static final int SPINS = 200;

    public DedicatedThreads(AgentThread.FailureHandler onFailure, int cores) {
        this(onFailure, cores, "");
    }

    @Override
    public Driver newDriver(Agent agent, Work work) {
        boolean isOnRequestPath = work != Work.COMMIT && work != Work.UPKEEP;
        return new AgentThread(agent, prefix, isOnRequestPath && cores > 2 ? SPINS : 0, onFailure);
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        onFailure.agentFailed(name, cause);
    }
}

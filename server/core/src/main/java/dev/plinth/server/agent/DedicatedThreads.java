package dev.plinth.server.agent;

/**
 * Runs each agent on a thread of its own.
 *
 * @param cores with more than two, the loops that a request waits for spin before they sleep
 * @param prefix begins the name of each thread
 */
public record DedicatedThreads(AgentThread.FailureHandler onFailure, int cores, String prefix)
        implements AgentRunner {
    /** How often a loop looks for more work before it sleeps. */
    private static final int SPINS = 200;

    public DedicatedThreads(AgentThread.FailureHandler onFailure, int cores) {
        this(onFailure, cores, "");
    }

    @Override
    public Driver drive(Agent agent, Work work) {
        boolean isUrgent = work != Work.COMMIT && work != Work.UPKEEP;
        return new AgentThread(agent, prefix, isUrgent && cores > 2 ? SPINS : 0, onFailure);
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        onFailure.agentFailed(name, cause);
    }
}

package dev.plinth.server.shared.agent;

/**
 * Runs each agent on a thread of its own.
 *
 * @param cores with more than two, the loops that a request waits for spin before they sleep
 */
public record OwnThreads(AgentThread.FailureHandler onFailure, int cores) implements AgentRunner {
    /** How often a loop looks for more work before it sleeps. */
    private static final int SPINS = 200;

    @Override
    public Driver drive(Agent agent, Work work) {
        boolean isUrgent = work != Work.COMMIT && work != Work.UPKEEP;
        return new AgentThread(agent, isUrgent && cores > 2 ? SPINS : 0, onFailure);
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        onFailure.agentFailed(name, cause);
    }
}

package dev.plinth.keyspaces.threads;

import dev.plinth.server.agent.AgentThread;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;

/**
 * Gives replicas the threads for their work. A server uses {@link SharedThreads}, and a simulator
 * has its own implementation.
 */
public interface ReplicaThreads {
    /**
     * Returns the executors and the agent runner for one more replica.
     *
     * @param parts the components that are closed when the replica stops. Closing them cancels the
     *     replica's tasks and timers, and waits for the running ones
     * @param onFailure is told when one of the replica's agents throws. After that, none of them
     *     runs again
     */
    MemberThreads open(RunningParts parts, AgentThread.FailureHandler onFailure, Log log);
}

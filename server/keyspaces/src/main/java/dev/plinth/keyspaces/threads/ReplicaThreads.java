package dev.plinth.keyspaces.threads;

import dev.plinth.server.agent.AgentThread;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;

/** Runs the work of replicas: {@link SharedThreads} in a server, and its own in a simulator. */
public interface ReplicaThreads {
    /**
     * Makes room for one more replica.
     *
     * @param parts cancels its tasks and timers, and waits for those that run
     * @param onFailure is told when one of its agents throws. None of them has another turn then
     */
    MemberThreads open(RunningParts parts, AgentThread.FailureHandler onFailure, Log log);
}

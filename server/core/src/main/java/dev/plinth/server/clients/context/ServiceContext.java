package dev.plinth.server.clients.context;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.threads.CallThreads;
import java.util.random.RandomGenerator;

/**
 * Everything that the client services of one store need from the rest of the member. Created once,
 * when the store starts.
 *
 * @param state this member and its data
 * @param cluster the operations that reach the whole cluster or its leader
 * @param random for jitter
 * @param scheduler gives this store's calls their fair share of the process
 */
public record ServiceContext(
        MemberState state,
        ClusterActions cluster,
        CallThreads threads,
        ServiceLimits limits,
        MemoryBudget memory,
        Measurements measurements,
        Passwords passwords,
        RandomGenerator random,
        CallScheduler scheduler) {
    /** For services whose calls are not scheduled. */
    public ServiceContext(
            MemberState state,
            ClusterActions cluster,
            CallThreads threads,
            ServiceLimits limits,
            MemoryBudget memory,
            Measurements measurements,
            Passwords passwords,
            RandomGenerator random) {
        this(
                state,
                cluster,
                threads,
                limits,
                memory,
                measurements,
                passwords,
                random,
                CallScheduler.NONE);
    }

    /**
     * Returns a copy whose calls go through the process's scheduler, where the store has the name
     * {@code keyspace}. Close its {@link #scheduler} when the store stops.
     */
    public ServiceContext withScheduler(Fairness processScheduler, String keyspace) {
        CallScheduler storeScheduler = processScheduler.open(keyspace, state, measurements);
        return new ServiceContext(
                state,
                cluster,
                threads,
                limits,
                memory,
                measurements,
                passwords,
                random,
                storeScheduler);
    }
}

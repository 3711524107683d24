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
 * Everything that the services need. Created once at start.
 *
 * @param state this member and its data
 * @param cluster what concerns the whole cluster
 * @param random for jitter
 * @param scheduler what these services get of the process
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
     * The same services as a keyspace of a scheduler. Close their {@link #scheduler} at the end.
     */
    public ServiceContext sharing(Fairness fairness, String keyspace) {
        CallScheduler opened = fairness.open(keyspace, state, measurements);
        return new ServiceContext(
                state, cluster, threads, limits, memory, measurements, passwords, random, opened);
    }
}

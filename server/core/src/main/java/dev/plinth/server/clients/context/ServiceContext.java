package dev.plinth.server.clients.context;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.shared.threads.CallThreads;
import dev.plinth.server.state.auth.Passwords;
import java.util.random.RandomGenerator;

/**
 * Everything that the services need. Created once at start.
 *
 * @param state this member and its data
 * @param cluster what concerns the whole cluster
 * @param random for jitter
 */
public record ServiceContext(
        MemberState state,
        ClusterActions cluster,
        CallThreads threads,
        ServiceLimits limits,
        MemoryBudget memory,
        Measurements measurements,
        Passwords passwords,
        RandomGenerator random) {}

package dev.plinth.server.call;

import dev.plinth.server.auth.Passwords;
import java.util.random.RandomGenerator;

/**
 * Everything that the services need. Created once at start.
 *
 * @param state this member and its data
 * @param cluster what concerns the whole cluster
 * @param threads threads for long work
 * @param limits sizes and times
 * @param memory limit for the memory that requests use
 * @param measurements where to record calls
 * @param passwords hashes passwords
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

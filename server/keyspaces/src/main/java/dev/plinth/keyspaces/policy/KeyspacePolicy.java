package dev.plinth.keyspaces.policy;

import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.JwtTokens;
import dev.plinth.server.state.auth.Passwords;
import java.security.SecureRandom;
import java.util.concurrent.Executor;

/**
 * The {@link StorePolicy} of a keyspace's replica. It differs from the main store's because a
 * replica shares its threads, heap and signing key with other stores.
 *
 * @param overcommit where it borrows for watch messages that exceed its budget
 */
public record KeyspacePolicy(long clusterId, OvercommitPool.Account overcommit)
        implements StorePolicy {
    /** The raft loops of all keyspaces share their threads. */
    @Override
    public boolean mayBlockRaftLoop() {
        return false;
    }

    /**
     * False, because a missing name does not show that a replica has not started. It gets its vote
     * only after it has caught up.
     */
    @Override
    public boolean publishesNames() {
        return false;
    }

    @Override
    public Passwords newPasswords(long cost, SecureRandom random, Executor threads) {
        return Passwords.onSharedThreads(cost, random, threads);
    }

    @Override
    public JwtTokens scope(JwtTokens tokens) {
        return tokens.onlyFor(clusterId);
    }

    /** The member has warned about its flags already, so its keyspaces need not. */
    @Override
    public Log flagWarnings(Log log) {
        return log.scoped("keyspace-id", Long.toHexString(clusterId), _ -> true);
    }

    @Override
    public ClientPolicy newClientPolicy(
            Engine engine, AuthStore auth, MemoryBudget memory, ServiceLimits limits) {
        memory.showWholeBacklog();
        return new TenantPolicy(
                auth, engine.alarms(), engine.store().quotas(), memory, limits, overcommit);
    }
}

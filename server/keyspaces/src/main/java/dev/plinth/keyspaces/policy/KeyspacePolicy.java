package dev.plinth.keyspaces.policy;

import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.server.boot.engine.OpenedStorage;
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
 * @param overcommit the account from which the replica borrows memory for watch messages that
 *     exceed its budget
 */
public record KeyspacePolicy(long clusterId, OvercommitPool.Account overcommit)
        implements StorePolicy {
    /** Returns false, because the raft loops of all keyspaces share their threads. */
    @Override
    public boolean mayBlockRaftLoop() {
        return false;
    }

    /**
     * Returns false, because a replica may have keys without having published its name. So a voter
     * without a name must not be taken for an empty one: a replica gets its vote only after it has
     * caught up.
     */
    @Override
    public boolean publishesNames() {
        return false;
    }

    @Override
    public boolean mayBeOpenedByEtcd() {
        return false;
    }

    @Override
    public boolean isFoundedWithNewId() {
        return true;
    }

    @Override
    public Passwords newPasswords(long cost, SecureRandom random, Executor threads) {
        return Passwords.onSharedThreads(cost, random, threads);
    }

    @Override
    public JwtTokens scope(JwtTokens tokens) {
        return tokens.forKeyspace(clusterId);
    }

    /**
     * Turns the warnings about flags into debug lines, because the member has logged them already.
     */
    @Override
    public Log flagWarningLog(Log log) {
        return log.scoped("keyspace-id", Long.toHexString(clusterId), _ -> true);
    }

    @Override
    public ClientPolicy newClientPolicy(
            OpenedStorage engine, AuthStore auth, MemoryBudget memory, ServiceLimits limits) {
        // Count all messages that clients have not read as this keyspace's memory, so that other
        // stores can reclaim it when they run short.
        memory.backlog().countWhole();
        return new TenantPolicy(
                auth, engine.alarms(), engine.store().quotas(), memory, limits, overcommit);
    }
}

package dev.plinth.server.boot.engine;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.MainStorePolicy;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.JwtTokens;
import dev.plinth.server.state.auth.Passwords;
import java.security.SecureRandom;
import java.util.concurrent.Executor;

/**
 * Decides what differs between the main store and a keyspace when they are assembled. The code that
 * both share is given a policy, and never asks what kind of store it serves. The defaults are those
 * of the main store.
 */
public interface StorePolicy {
    StorePolicy MAIN = new StorePolicy() {};

    /**
     * Whether the raft loop of a sole voter may block. If so, it also does the work of the log
     * writer and the apply loop.
     */
    default boolean mayBlockRaftLoop() {
        return true;
    }

    /** Whether each member publishes its name before it serves its first client. */
    default boolean publishesNames() {
        return true;
    }

    /** Whether each founding gives the store a cluster ID that no other store has had. */
    default boolean isFoundedWithNewId() {
        return false;
    }

    /** Whether an operator may start etcd on the store's files. */
    default boolean mayBeOpenedByEtcd() {
        return true;
    }

    /** Creates what hashes and checks passwords. */
    default Passwords newPasswords(long cost, SecureRandom random, Executor threads) {
        return new Passwords(cost, random, threads);
    }

    /**
     * Narrows the JWTs that this store accepts. All stores of a process sign with the same key from
     * {@code --auth-token}, so a keyspace overrides this to reject the tokens of other stores. The
     * default returns {@code tokens} unchanged.
     */
    default JwtTokens scope(JwtTokens tokens) {
        return tokens;
    }

    /**
     * Returns the log for warnings about the flags of the process. A keyspace overrides this, so
     * that it does not repeat the main store's warnings.
     */
    default Log flagWarningLog(Log log) {
        return log;
    }

    /** Creates the limits for the store's clients. This is called once. */
    default ClientPolicy newClientPolicy(
            OpenedStorage engine, AuthStore auth, MemoryBudget memory, ServiceLimits limits) {
        return memory.isBounded()
                ? new MainStorePolicy(
                        auth,
                        engine.alarms(),
                        engine.store().quotas(),
                        MemoryPlan.ofProcess(),
                        memory,
                        limits.txnOperationsMax())
                : ClientPolicy.UNLIMITED;
    }
}

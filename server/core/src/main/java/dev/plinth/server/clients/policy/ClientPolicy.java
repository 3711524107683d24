package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;

/**
 * The limits that one store sets for its clients. The services ask this policy, and never check
 * what kind of store they serve. The default methods refuse nothing. {@link MainStorePolicy}
 * overrides a few of them, and keyspaces most.
 *
 * <p>A policy refuses calls before they are proposed. It never decides about an entry of the log,
 * because members may have different limits. Any thread may call it.
 */
public interface ClientPolicy {
    /** Adds no limit, for a member without a memory budget. */
    ClientPolicy UNLIMITED = new ClientPolicy() {};

    /** Refuses a valid transaction that could take too long to apply. */
    default void checkTxn(TxnRequest txn) throws RefusedException {}

    /**
     * Refuses a request with a put if {@link #arePutsRefused}, whatever its key is. Rules about
     * keys belong in {@code RequestValidator.errorOfPutKey}.
     */
    default void checkPut() throws RefusedException {}

    default boolean arePutsRefused() {
        return false;
    }

    /** Refuses a login if {@link #areTokensFull}. */
    default void checkLogin() throws RefusedException {}

    /** Whether the tokens of logged-in users have reached their memory limit. */
    default boolean areTokensFull() {
        return false;
    }

    /**
     * Reserves the memory that a request needs if it adds to the <i>settings</i>, which are the
     * users, roles and alarms. Other requests always pass.
     *
     * @return a task that the caller must run once, when the request is applied or has failed
     */
    default Runnable reserveSetting(MessageLite request) throws RefusedException {
        return () -> {};
    }

    /**
     * Reserves the heap that a write's new prefix quotas will take.
     *
     * @return a task that the caller must run once, when the call has ended
     */
    default Runnable reservePrefixQuotas(long bytes) throws RefusedException {
        return () -> {};
    }

    /** Whether {@link #reserveSetting} would refuse even one more user. */
    default boolean areSettingsFull() {
        return false;
    }

    /**
     * Whether buffers are charged to the memory budget too: those for snapshots, reports, short web
     * socket frames and JSON streams. By default they are not, because a backup of the main store
     * must work even if clients have used up the budget.
     */
    default boolean chargesBuffers() {
        return false;
    }

    default CallQuota callQuota() {
        return CallQuota.UNLIMITED;
    }

    /**
     * Creates the rules for the memory of writes that return or copy stored key-value pairs.
     *
     * @param pairBytesMax the size of the largest pair
     */
    default ResponseCharging newResponseCharging(MemoryBudget memory, int pairBytesMax) {
        return new OptimisticCharging(memory, pairBytesMax);
    }

    /**
     * Creates the limiter of a watch stream.
     *
     * @param retry runs when {@link WatchLimiter#tryReserve} may succeed again; must not take long
     */
    default WatchLimiter newWatchLimiter(Call call, ConnectionBacklog connection, Runnable retry) {
        return WatchLimiter.UNLIMITED;
    }
}

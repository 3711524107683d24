package dev.plinth.server.replication.member;

import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Requests about leases that only the leader can serve, because only it tracks their time. One
 * implementation uses this member's own leases while it is the leader, another one asks the leader
 * over the network. Any thread; nothing blocks. A returned stage only ever fails with a {@link
 * RefusedException}, unless the caller cancels it. Cancelling drops the request if it is still
 * waiting.
 */
public interface LeaseCalls {
    /** Renews a lease. Returns its new lifetime in seconds. Fails with LEASE_NOT_FOUND. */
    CompletionStage<Long> renew(long id);

    /**
     * The remaining time of a lease and, on request, its keys. Fails with LEASE_NOT_FOUND.
     *
     * @param withKeys whether to include the keys
     */
    CompletionStage<LeaseTimeToLive> timeToLive(long id, boolean withKeys);

    /**
     * Returns the remaining time of a lease, converted by {@code convert}. The default converts it
     * in a dependent stage, which may run on the caller's thread. {@code LocalLeases} overrides
     * this to convert on the thread that has collected the keys, so that a long list of keys does
     * not hold up the caller.
     */
    default <T> CompletionStage<T> timeToLive(
            long id, boolean withKeys, Function<LeaseTimeToLive, T> convert) {
        return timeToLive(id, withKeys).thenApply(convert);
    }
}

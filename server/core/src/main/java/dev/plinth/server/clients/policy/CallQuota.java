package dev.plinth.server.clients.policy;

import dev.plinth.server.clients.budget.ReservedCapacity;
import dev.plinth.server.state.result.RefusedException;

/**
 * Limits the memory that the open calls of a store hold. The default methods limit nothing, and a
 * keyspace overrides them. Any thread may call them.
 */
public interface CallQuota {
    CallQuota UNLIMITED = new CallQuota() {};

    /** Whether there is a limit. Without one, there is no need to charge calls. */
    default boolean isBounded() {
        return false;
    }

    /**
     * Charges the memory that a call holds until its end, and throws if there is no room.
     *
     * @param isExempt whether the call renews leases, and so may exceed the usual limit
     */
    default void charge(long bytes, boolean isExempt) throws RefusedException {}

    default void release(long bytes) {}

    /** Whether {@link #charge} would refuse a call of this size that is not exempt. */
    default boolean wouldRefuse(long bytes) {
        return false;
    }

    /**
     * Returns the part of this quota that calls without a login get while authentication is on.
     *
     * @param isLogin whether the calls are logins, which have a {@link #reservedCapacity} of their
     *     own
     */
    default CallQuota withoutLogin(boolean isLogin) {
        return this;
    }

    /**
     * Returns the memory that is set aside for health checks and compactions that {@link #charge}
     * has refused. By default there is none.
     */
    default ReservedCapacity reservedCapacity() {
        return new ReservedCapacity(() -> 0);
    }
}

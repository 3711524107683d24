package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.Status;

/** Receives the reports of {@link LeaseRenewer} about one lease. */
@FunctionalInterface
public interface LeaseListener {
    /** A server has renewed the lease. Must not block, because the renewer holds its lock. */
    default void renewed(LeaseKeepAliveResponse response) {}

    /**
     * The lease is no longer renewed. This is the last call to the listener.
     *
     * @param why {@code NOT_FOUND} if the lease does not exist, {@code DEADLINE_EXCEEDED} if it was
     *     not renewed in time, {@code CANCELLED} if the renewer was closed, or the server's error
     */
    void lost(Status why);
}

package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Resource;
import io.grpc.MethodDescriptor;

/**
 * How the unary methods other than ranges, puts, deletions and transactions are scheduled: on which
 * resource, and at which cost.
 */
enum SchedulingClass {
    LEASE_CHANGE(Resource.WRITES, Costs.CALL, /* isRateLimited= */ true, /* skipsQueue= */ false),

    /**
     * Queries about leases. One that lists keys or leases also takes a turn among the reads, once
     * the list's size is known.
     */
    LEASE_QUERY(Resource.SOCKETS, Costs.CALL, /* isRateLimited= */ true, /* skipsQueue= */ false),

    /**
     * Compactions and alarms. Alarm calls skip the queue, because health checks list the alarms.
     */
    MAINTENANCE(Resource.WRITES, Costs.CALL, /* isRateLimited= */ false, /* skipsQueue= */ true),

    /**
     * The management of users and roles. It counts as writes, because even its queries go through
     * the log.
     */
    ADMINISTRATION(
            Resource.WRITES, Costs.CALL, /* isRateLimited= */ false, /* skipsQueue= */ false),
    PASSWORD(
            Resource.PASSWORDS, Costs.UNKNOWN, /* isRateLimited= */ false, /* skipsQueue= */ false),
    COMPUTATION(
            Resource.COMPUTATIONS,
            Costs.UNKNOWN,
            /* isRateLimited= */ false,
            /* skipsQueue= */ false),

    /**
     * All other methods, such as the status, the list of members, and those with which an operator
     * finds the cause of an overload.
     */
    OTHER(Resource.SOCKETS, Costs.CALL, /* isRateLimited= */ false, /* skipsQueue= */ true);

    final Resource resource;
    final long cost;

    /** Whether the rate limits of {@code --client-limits} apply. */
    final boolean isRateLimited;

    /**
     * Whether the calls skip the scheduler's queue. Only a few calls of each user may do so at a
     * time.
     */
    final boolean skipsQueue;

    SchedulingClass(Resource resource, long cost, boolean isRateLimited, boolean skipsQueue) {
        this.resource = resource;
        this.cost = cost;
        this.isRateLimited = isRateLimited;
        this.skipsQueue = skipsQueue;
    }

    static SchedulingClass of(MethodDescriptor<?, ?> method) {
        return switch (method.getFullMethodName()) {
            case "etcdserverpb.Lease/LeaseGrant", "etcdserverpb.Lease/LeaseRevoke" -> LEASE_CHANGE;
            case "etcdserverpb.Lease/LeaseLeases", "etcdserverpb.Lease/LeaseTimeToLive" ->
                    LEASE_QUERY;
            case "etcdserverpb.KV/Compact", "etcdserverpb.Maintenance/Alarm" -> MAINTENANCE;
            case "etcdserverpb.Auth/Authenticate",
                    "etcdserverpb.Auth/UserAdd",
                    "etcdserverpb.Auth/UserChangePassword" ->
                    PASSWORD;
            case "etcdserverpb.Maintenance/Hash",
                    "etcdserverpb.Maintenance/HashKV",
                    "etcdserverpb.Maintenance/Defragment" ->
                    COMPUTATION;
            default -> "etcdserverpb.Auth".equals(method.getServiceName()) ? ADMINISTRATION : OTHER;
        };
    }
}

package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Resource;
import io.grpc.MethodDescriptor;

/**
 * How the unary methods other than ranges, puts, deletions and transactions are scheduled: on which
 * resource, and at which cost.
 */
enum SchedulingClass {
    LEASE_CHANGE(Resource.WRITES, Costs.CALL, /* isLimited= */ true, /* isExempt= */ false),

    /** A list of keys or leases also takes a turn among the reads, once its size is known. */
    LEASE_QUERY(Resource.SOCKETS, Costs.CALL, /* isLimited= */ true, /* isExempt= */ false),

    /** Compactions, and alarms, which health checks list. */
    MAINTENANCE(Resource.WRITES, Costs.CALL, /* isLimited= */ false, /* isExempt= */ true),

    /** Even the questions about users and roles go through the log. */
    ADMINISTRATION(Resource.WRITES, Costs.CALL, /* isLimited= */ false, /* isExempt= */ false),
    PASSWORD(Resource.PASSWORDS, Costs.UNKNOWN, /* isLimited= */ false, /* isExempt= */ false),
    COMPUTATION(
            Resource.COMPUTATIONS, Costs.UNKNOWN, /* isLimited= */ false, /* isExempt= */ false),

    /** The status, the members, and what an operator uses to find a flood. */
    OTHER(Resource.SOCKETS, Costs.CALL, /* isLimited= */ false, /* isExempt= */ true);

    final Resource resource;
    final long cost;

    /** Whether the rate limits of {@code --client-limits} apply. */
    final boolean isLimited;

    /** Whether the calls skip the scheduler's queue, which a few of each user may do at a time. */
    final boolean isExempt;

    SchedulingClass(Resource resource, long cost, boolean isLimited, boolean isExempt) {
        this.resource = resource;
        this.cost = cost;
        this.isLimited = isLimited;
        this.isExempt = isExempt;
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

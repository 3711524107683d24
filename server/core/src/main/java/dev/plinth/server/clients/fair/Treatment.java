package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Lane;
import io.grpc.MethodDescriptor;

/** How a unary method other than those for keys is scheduled. */
enum Treatment {
    LEASE_CHANGE(Lane.WRITES, Costs.CALL, /* isLimited= */ true, /* isVital= */ false),

    /** A list of keys or leases also takes a turn among the reads, once its size is known. */
    LEASE_QUESTION(Lane.SOCKETS, Costs.CALL, /* isLimited= */ true, /* isVital= */ false),

    /** Compactions, and alarms, which health checks list. */
    UPKEEP(Lane.WRITES, Costs.CALL, /* isLimited= */ false, /* isVital= */ true),

    /** Even the questions about users and roles go through the log. */
    ADMINISTRATION(Lane.WRITES, Costs.CALL, /* isLimited= */ false, /* isVital= */ false),
    PASSWORD(Lane.PASSWORDS, Costs.UNKNOWN, /* isLimited= */ false, /* isVital= */ false),
    COMPUTATION(Lane.COMPUTATIONS, Costs.UNKNOWN, /* isLimited= */ false, /* isVital= */ false),

    /** The status, the members, and what an operator uses to find a flood. */
    OTHER(Lane.SOCKETS, Costs.CALL, /* isLimited= */ false, /* isVital= */ true);

    final Lane lane;
    final long cost;
    final boolean isLimited;
    final boolean isVital;

    Treatment(Lane lane, long cost, boolean isLimited, boolean isVital) {
        this.lane = lane;
        this.cost = cost;
        this.isLimited = isLimited;
        this.isVital = isVital;
    }

    static Treatment of(MethodDescriptor<?, ?> method) {
        return switch (method.getFullMethodName()) {
            case "etcdserverpb.Lease/LeaseGrant", "etcdserverpb.Lease/LeaseRevoke" -> LEASE_CHANGE;
            case "etcdserverpb.Lease/LeaseLeases", "etcdserverpb.Lease/LeaseTimeToLive" ->
                    LEASE_QUESTION;
            case "etcdserverpb.KV/Compact", "etcdserverpb.Maintenance/Alarm" -> UPKEEP;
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

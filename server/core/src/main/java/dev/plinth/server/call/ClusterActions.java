package dev.plinth.server.call;

import dev.plinth.server.maintenance.Downgrades;
import dev.plinth.server.maintenance.Upgrades;
import dev.plinth.server.member.ClusterCalls;
import dev.plinth.server.member.LeaseCalls;

/**
 * What concerns the whole cluster or needs its leader.
 *
 * @param members changes the membership and the leader
 * @param leases sends lease requests to the current leader
 * @param downgrades prepares the cluster for a downgrade
 * @param upgrades raises the cluster version
 */
public record ClusterActions(
        ClusterCalls members, LeaseCalls leases, Downgrades downgrades, Upgrades upgrades) {}

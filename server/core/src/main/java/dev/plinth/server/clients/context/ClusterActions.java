package dev.plinth.server.clients.context;

import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;

/**
 * The operations with which the client services reach the whole cluster or its leader.
 *
 * @param members changes the membership and the leader
 * @param leases sends lease requests to the current leader
 */
public record ClusterActions(
        ClusterCalls members, LeaseCalls leases, Downgrades downgrades, Upgrades upgrades) {}

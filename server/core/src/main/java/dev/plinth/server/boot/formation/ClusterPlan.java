package dev.plinth.server.boot.formation;

import dev.plinth.raft.Peer;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.storage.WalMetadata;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The cluster that a member without a log founds or joins.
 *
 * @param identity the IDs of this member and of the cluster
 * @param initialMembers the initial members sorted by id; empty if the member joins a cluster
 * @param existingMembers all members of the cluster that it joins, including itself; empty if it
 *     founds a cluster
 * @param clusterVersion the version of the cluster that it joins; null if unknown
 */
public record ClusterPlan(
        WalMetadata identity,
        List<Peer> initialMembers,
        List<ClusterMember> existingMembers,
        @Nullable String clusterVersion) {
    /** A plan for a cluster whose version the member learns from the log. */
    public ClusterPlan(
            WalMetadata identity, List<Peer> initialMembers, List<ClusterMember> existingMembers) {
        this(identity, initialMembers, existingMembers, /* clusterVersion= */ null);
    }
}

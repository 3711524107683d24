package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * The interface through which this package reads and changes the state of its member. Tests replace
 * it. Any thread may call these methods, and none of them blocks.
 */
interface MembershipContext {
    long memberId();

    Catalog catalog();

    /** The members of the cluster. */
    ClusterView members();

    /**
     * Returns the raft group of the keyspace that has this cluster ID; null unless its replica runs
     * here.
     */
    @Nullable RaftGroup group(long clusterId);

    /** Whether this member's replica of a keyspace is neither running nor starting. */
    boolean isReplicaDown(long clusterId);

    /** Whether another member is connected. */
    boolean isConnected(long memberId);

    /** Whether a member's process is still warming up. */
    boolean isCold(long memberId);

    /**
     * Completes with another member's {@link MembershipController#report}, or fails after the
     * timeout.
     */
    CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos);

    boolean leadsMainStore();

    /** Whether the main store no longer applies entries here, so that the catalog falls behind. */
    boolean isMainStoreDamaged();

    /** Whether entries of the main store or of any keyspace are overdue at this member's disk. */
    boolean isDiskStalled();

    /** Completes when the catalog and the members here are current. Needs a quorum. */
    CompletionStage<Void> catchUp();

    /**
     * Sets or clears the catalog's mark that a member is about to be removed. The mark makes the
     * keyspaces remove their replicas on that member first.
     */
    CompletionStage<Void> setLeaving(long memberId, boolean isLeaving);

    /** Removes a member from the cluster, with the same checks as an operator's call. */
    CompletionStage<?> remove(long memberId);

    /** Returns the ID of the member that a replica is on; 0 if no known member has it. */
    default long memberOf(long replicaId) {
        for (long id : members().members().keySet()) {
            if (ReplicaIds.isOnMember(replicaId, id)) {
                return id;
            }
        }
        return 0;
    }

    /** Whether a replica is here, or on a member that is connected. */
    default boolean isReachable(long replicaId) {
        long id = memberOf(replicaId);
        return id == memberId() || (id != 0 && isConnected(id));
    }
}

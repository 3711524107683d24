package dev.plinth.server.replication.member;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The raft groups of keyspaces, which run on the cluster's members. They can refuse a change of the
 * membership that would cost one of them its quorum. A member that is removed leaves these groups
 * first ({@link #remove}). Any thread; nothing blocks. A check <em>passes</em> if its stage
 * completes normally. Otherwise, the stage fails with a {@link RefusedException} that names the
 * groups in the way. The defaults are for a cluster without keyspaces, and refuse nothing.
 */
public interface DependentGroups {
    DependentGroups NONE = new DependentGroups() {};

    /** Passes if a new member may be added as a voter, although it has not started yet. */
    default CompletionStage<Void> checkNewVoter() {
        return CompletableFuture.completedStage(null);
    }

    /** Passes if the learner has caught up in all groups. */
    default CompletionStage<Void> checkPromotion(long id) {
        return CompletableFuture.completedStage(null);
    }

    /** Passes if no group loses its majority while these members are down. */
    default CompletionStage<Void> checkAbsence(Set<Long> ids) {
        return CompletableFuture.completedStage(null);
    }

    /** Passes if all groups can remove a member while those in {@code absent} are down. */
    default CompletionStage<Void> checkRemoval(long id, Set<Long> absent) {
        return CompletableFuture.completedStage(null);
    }

    /**
     * Takes a member out of all groups, and then out of the cluster.
     *
     * @param removeFromCluster removes the member from the cluster, and returns the remaining
     *     members
     */
    default CompletionStage<List<ClusterMember>> remove(
            long id, Supplier<CompletionStage<List<ClusterMember>>> removeFromCluster) {
        return removeFromCluster.get();
    }

    /** Whether a member's removal has begun. It may continue after its caller has given up. */
    default boolean isLeaving(long id) {
        return false;
    }
}

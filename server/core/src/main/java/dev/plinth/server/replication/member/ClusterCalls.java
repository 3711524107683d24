package dev.plinth.server.replication.member;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Changes the membership and the leader. Any thread; nothing blocks. A returned stage only ever
 * fails with a {@link RefusedException}. A successful change of the membership returns the new list
 * of members.
 */
public interface ClusterCalls {
    /**
     * The result of adding a member.
     *
     * @param members all members, including the new one
     */
    record AddResult(ClusterMember member, List<ClusterMember> members) {}

    /**
     * Adds a member. Its id is derived from the URLs and the time of day.
     *
     * @param peerUrls its URLs for other members; valid and not empty
     * @param isLearner whether it starts without a vote
     */
    CompletionStage<AddResult> add(List<String> peerUrls, boolean isLearner);

    /** Adds a learner with an id that the caller has chosen. */
    CompletionStage<AddResult> addLearner(long id, List<String> peerUrls);

    /** Removes a member permanently. */
    CompletionStage<List<ClusterMember>> remove(long id);

    /** Replaces a member's peer URLs. */
    CompletionStage<List<ClusterMember>> update(long id, List<String> peerUrls);

    /**
     * Promotes a learner to a voter. Only the leader knows whether it is ready, so other members
     * ask the leader.
     *
     * @param token the caller's token, which the leader checks; empty if there is none
     */
    CompletionStage<List<ClusterMember>> promote(long id, String token);

    /** Like {@link #promote}, but fails with NOT_LEADER if this member is not the leader. */
    CompletionStage<List<ClusterMember>> promoteAsLeader(long id);

    /** Promotes this member. The caller must first make sure that it has caught up. */
    CompletionStage<List<ClusterMember>> promoteSelf();

    /**
     * Transfers the leadership to a voter. Completes when that member is the leader. There is no
     * timeout. A caller that stops waiting should complete the stage, so that it is forgotten.
     */
    CompletionStage<Void> transferLeadership(long target);

    /**
     * Lets the keyspaces' raft groups check and refuse all later changes of the membership. The
     * default does nothing, which suits an implementation that makes no such changes.
     */
    default void guardWith(DependentGroups dependents) {}

    /** The groups that were given to {@link #guardWith}. The default has none. */
    default DependentGroups dependents() {
        return DependentGroups.NONE;
    }
}

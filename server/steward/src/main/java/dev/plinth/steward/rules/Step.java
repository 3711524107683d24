package dev.plinth.steward.rules;

import dev.plinth.server.state.cluster.ClusterMember;
import java.util.List;

/** Everything that a steward can do to its cluster. */
public sealed interface Step {
    /** A wait without a reason, because nothing needs to be done. */
    Wait NOTHING_TO_DO = new Wait("");

    /** Does nothing for now. The reason says what is in the way. */
    record Wait(String reason) implements Step {}

    /** A step that changes who votes or who leads. */
    sealed interface Change extends Step {}

    /** Adds a learner. If {@code id} is 0, the cluster chooses the id. */
    record AddLearner(long id, List<String> urls) implements Change {}

    /** Gives a learner a vote. The learner may be this member. */
    record Promote(ClusterMember learner) implements Change {}

    /** Removes another member for good. */
    record Remove(ClusterMember member, String reason) implements Change {}

    /** Transfers the leadership. */
    record HandOver(ClusterMember successor) implements Change {}

    /** Stops this member, so that its next start asks for a repair. */
    record Restart() implements Change {}

    /** Lets this member stop, as a signal has asked. */
    record Stop() implements Change {}

    /**
     * Defragments this member's database, which keeps serving.
     *
     * @param isUrgent whether to go at full speed, and not give way to clients
     */
    record Defragment(boolean isUrgent) implements Step {}

    /** Deactivates the NOSPACE alarms of these members. */
    record LiftNoSpace(List<Long> memberIds) implements Step {}

    /** Finds the key prefixes that take the most space. */
    record ListPrefixes() implements Step {}
}

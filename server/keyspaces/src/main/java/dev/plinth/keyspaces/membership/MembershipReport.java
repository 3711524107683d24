package dev.plinth.keyspaces.membership;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a member tells the others about its replicas of keyspaces. The names of the components are
 * the field names in JSON, so they must not change.
 *
 * @param upNanos for how long it has run its keyspaces
 * @param isDamaged whether its main store no longer applies entries, so that its catalog falls
 *     behind
 * @param isDiskStalled whether entries of any of its stores are overdue at its disk. Release 0.5.0
 *     does not say
 * @param leaving the members that its catalog marks for removal. The member reads these marks
 *     before it reads the state of its replicas
 * @param replicas its replicas that run, by cluster ID
 * @param troubled the cluster IDs of the keyspaces whose replicas are neither running nor starting
 * @param peerUrls the peer URLs of the cluster's members, by member ID. Release 0.4.0 sends none
 */
record MembershipReport(
        long memberId,
        long upNanos,
        boolean isStopping,
        boolean isDamaged,
        boolean isDiskStalled,
        Set<Long> leaving,
        Map<Long, ReplicaStatus> replicas,
        Set<Long> troubled,
        Map<Long, List<String>> peerUrls) {

    /**
     * One replica.
     *
     * @param led its view of the group if it is the leader; otherwise null
     */
    record ReplicaStatus(long id, long term, long leaderId, @Nullable LeaderView led) {}

    /**
     * A leader's view of its group.
     *
     * @param isChanging whether a change of the group is under way
     */
    record LeaderView(
            List<Long> voters, List<Long> learners, Set<Long> caughtUp, boolean isChanging) {
        LeaderView {
            voters = List.copyOf(voters);
            learners = List.copyOf(learners);
            caughtUp = Set.copyOf(caughtUp);
        }
    }

    MembershipReport {
        leaving = Set.copyOf(leaving);
        replicas = Map.copyOf(replicas);
        troubled = Set.copyOf(troubled);
        // Gson passes null if the JSON lacks the field.
        peerUrls = Map.copyOf(Objects.requireNonNullElse(peerUrls, Map.of()));
    }
}

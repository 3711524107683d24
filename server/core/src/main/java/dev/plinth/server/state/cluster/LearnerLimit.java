package dev.plinth.server.state.cluster;

import dev.plinth.server.config.CompatVersion;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Judges the additions of learners that etcd or Plinth up to 0.5.0 has proposed. Such an entry
 * carries no limit, and does not show whether the cluster has refused it. Only for the apply loop.
 *
 * <p>A member that joins goes by the list of members that the cluster has given it. Any other
 * member goes by its own {@code --max-learners}, or by the fixed limit of an etcd 3.5 that is a
 * member. A refusal can be wrong in both cases, so this class remembers the refused learners. If
 * one of them publishes its attributes or is promoted, the leader has accepted it, and this member
 * adds it then.
 */
final class LearnerLimit {
    private final long localId;
    private final long learnersMax;
    private final Map<Long, ClusterMember> refused = new HashMap<>();

    /** The cluster's members when this one joined; empty if it did not join at this start. */
    private Set<Long> listedAtJoin = Set.of();

    private LongPredicate runsEtcd = _ -> false;

    LearnerLimit(long localId, long learnersMax) {
        this.localId = localId;
        this.learnersMax = learnersMax;
    }

    long learnersMax() {
        return learnersMax;
    }

    void setListedAtJoin(List<ClusterMember> members) {
        listedAtJoin = members.stream().map(ClusterMember::id).collect(Collectors.toSet());
    }

    void setRunsEtcd(LongPredicate predicate) {
        runsEtcd = predicate;
    }

    /** Whether an addition without a limit takes effect. */
    boolean admits(long learnerId, ClusterView current) {
        if (learnerId == localId || listedAtJoin.contains(learnerId)) {
            return true;
        }
        // This member publishes its attributes after it has got the list. So a learner that was
        // added before them, and is not on the list, was refused or has been removed since.
        ClusterMember self = current.members().get(localId);
        boolean isBeforeJoin = !listedAtJoin.isEmpty() && (self == null || !self.hasPublished());
        return !isBeforeJoin && current.learnerCount() < limitIn(current);
    }

    private long limitIn(ClusterView view) {
        boolean hasEtcd35 =
                CompatVersion.ofCluster(view.version()) == CompatVersion.V3_5
                        && view.members().keySet().stream().anyMatch(runsEtcd::test);
        return hasEtcd35 ? Math.min(1, learnersMax) : learnersMax;
    }

    void rememberRefused(ClusterMember learner) {
        refused.put(learner.id(), learner);
    }

    /** Forgets a refused learner, and returns it; null if there is none with this ID. */
    @Nullable ClusterMember takeRefused(long id) {
        return refused.remove(id);
    }
}

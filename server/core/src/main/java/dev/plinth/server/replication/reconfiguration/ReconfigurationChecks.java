package dev.plinth.server.replication.reconfiguration;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongFunction;

/**
 * Rejects membership changes after which the cluster might have no quorum. A member counts as
 * started if it has published its name, and as connected if its connection has lasted for five
 * seconds.
 *
 * <p>The checks depend only on the cluster and its connections at one moment, and change nothing.
 *
 * @param localId this member, which counts as connected
 * @param connectedSinceNanos since when a member has been connected, as monotonic time
 * @param nowNanos monotonic time
 */
record ReconfigurationChecks(
        ClusterView cluster,
        long localId,
        LongFunction<OptionalLong> connectedSinceNanos,
        long nowNanos) {
    private static final long CONNECTED_NANOS_MIN = 5_000_000_000L;

    void checkAdd(boolean isLearner) throws RefusedException {
        List<ClusterMember> voters = voters();
        if (!isLearner) {
            long started = countStarted(voters);
            // The started voters must be a majority of the enlarged cluster. By that rule, a single
            // member could never get a second one, so it is exempt.
            boolean isFirstGrowth = started == 1 && voters.size() == 1;
            require(
                    isFirstGrowth || Quorum.isMajority(started, voters.size() + 1),
                    EtcdError.NOT_ENOUGH_STARTED_MEMBERS);
        }
        // The connected voters must be a majority of a cluster with one more voter, even if the new
        // member is a learner.
        require(
                voters.size() == 1 || Quorum.isMajority(countConnected(voters), voters.size() + 1),
                EtcdError.UNHEALTHY_CLUSTER);
    }

    void checkRemove(long id) throws RefusedException {
        ClusterMember target = cluster.members().get(id);
        if (target != null && target.isLearner()) {
            return;
        }
        List<ClusterMember> voters = voters();
        List<ClusterMember> remaining = voters.stream().filter(voter -> voter.id() != id).toList();
        require(
                Quorum.isMajority(countStarted(remaining), remaining.size()),
                EtcdError.NOT_ENOUGH_STARTED_MEMBERS);
        if (id != localId && connectedSinceNanos.apply(id).isEmpty()) {
            // Removing a member that is down does not weaken the working quorum.
            return;
        }
        // As in etcd, this subtracts the removed member from the connected voters even if it has
        // connected too recently to be counted among them.
        require(
                Quorum.isMajority(countConnected(voters) - 1, voters.size() - 1),
                EtcdError.UNHEALTHY_CLUSTER);
    }

    void checkPromote() throws RefusedException {
        List<ClusterMember> voters = voters();
        // The learner becomes one more voter, and counts as started.
        require(
                Quorum.isMajority(countStarted(voters) + 1, voters.size() + 1),
                EtcdError.NOT_ENOUGH_STARTED_MEMBERS);
    }

    private List<ClusterMember> voters() {
        return cluster.members().values().stream().filter(member -> !member.isLearner()).toList();
    }

    private static long countStarted(List<ClusterMember> members) {
        return members.stream().filter(member -> !member.name().isEmpty()).count();
    }

    private long countConnected(List<ClusterMember> members) {
        return members.stream().filter(member -> isConnected(member.id())).count();
    }

    private boolean isConnected(long id) {
        if (id == localId) {
            return true;
        }
        OptionalLong since = connectedSinceNanos.apply(id);
        return since.isPresent() && nowNanos - since.getAsLong() >= CONNECTED_NANOS_MIN;
    }

    private static void require(boolean holds, EtcdError otherwise) throws RefusedException {
        if (!holds) {
            throw RefusedException.of(otherwise);
        }
    }
}

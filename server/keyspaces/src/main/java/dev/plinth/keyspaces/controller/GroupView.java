package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.Set;

/**
 * A keyspace's raft group, as one of its replicas sees it.
 *
 * @param leaderId 0 if the replica knows of no leader
 * @param storedIndex the last committed entry on the replica's disk; {@link #UNKNOWN_INDEX} if its
 *     member runs release 0.4.0, which does not report it
 */
public record GroupView(
        long replicaId,
        long leaderId,
        long storedIndex,
        Set<Long> voters,
        Set<Long> learners,
        Set<Long> removed) {
    static final long UNKNOWN_INDEX = -1;

    public GroupView {
        voters = Set.copyOf(voters);
        learners = Set.copyOf(learners);
        removed = Set.copyOf(removed);
    }

    public static GroupView of(Replica replica) {
        ClusterView view = replica.opened().membership().view();
        return new GroupView(
                replica.id(),
                replica.opened().consensus().member().leaderId(),
                replica.opened().consensus().member().storedIndex(),
                Set.copyOf(view.confState().voters()),
                Set.copyOf(view.confState().learners()),
                view.removedIds());
    }
}

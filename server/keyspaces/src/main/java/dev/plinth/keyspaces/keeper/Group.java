package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.Set;

/**
 * A keyspace's raft group, as one of its replicas sees it.
 *
 * @param leaderId 0 if it knows of none
 */
public record Group(
        long replicaId, long leaderId, Set<Long> voters, Set<Long> learners, Set<Long> removed) {
    public Group {
        voters = Set.copyOf(voters);
        learners = Set.copyOf(learners);
        removed = Set.copyOf(removed);
    }

    public static Group of(Replica replica) {
        ClusterView view = replica.opened().membership().view();
        return new Group(
                replica.id(),
                replica.opened().consensus().member().leaderId(),
                Set.copyOf(view.confState().voters()),
                Set.copyOf(view.confState().learners()),
                view.removed());
    }
}

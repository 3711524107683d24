package dev.plinth.keyspaces.replica;

import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The membership calls that a keyspace offers its clients. A keyspace has the members of its
 * cluster, so all changes of the members are refused. Only moving the leader is allowed.
 */
record ReadOnlyMembers(ClusterCalls delegate) implements ClusterCalls {
    private static <T> CompletionStage<T> refused() {
        return CompletableFuture.failedStage(
                RefusedException.withUnknownStatus(
                        "plinth: a keyspace has the members of its cluster; change them in the main store"));
    }

    @Override
    public CompletionStage<AddResult> add(List<String> peerUrls, boolean isLearner) {
        return refused();
    }

    @Override
    public CompletionStage<AddResult> addLearner(long id, List<String> peerUrls) {
        return refused();
    }

    @Override
    public CompletionStage<List<ClusterMember>> remove(long id) {
        return refused();
    }

    @Override
    public CompletionStage<List<ClusterMember>> update(long id, List<String> peerUrls) {
        return refused();
    }

    @Override
    public CompletionStage<List<ClusterMember>> promote(long id, String token) {
        return refused();
    }

    @Override
    public CompletionStage<List<ClusterMember>> promoteAsLeader(long id) {
        return refused();
    }

    @Override
    public CompletionStage<List<ClusterMember>> promoteSelf() {
        return refused();
    }

    @Override
    public CompletionStage<Void> transferLeadership(long target) {
        return delegate.transferLeadership(target);
    }
}

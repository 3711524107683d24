package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** Implements {@link MembershipContext} with the parts of a running member. */
record LocalMembershipContext(
        LocalKeyspaces keyspaces,
        ConsensusMember mainStore,
        ClusterCalls cluster,
        MembershipController.Peers peers)
        implements MembershipContext {

    @Override
    public long memberId() {
        return keyspaces.memberId();
    }

    @Override
    public Catalog catalog() {
        return keyspaces.catalog();
    }

    @Override
    public ClusterView members() {
        return keyspaces.members();
    }

    @Override
    public @Nullable RaftGroup group(long clusterId) {
        Replica replica = keyspaces.replica(clusterId);
        if (replica == null || replica.stopReason() != null) {
            return null;
        }
        OpenedMember opened = replica.opened();
        return new LocalRaftGroup(
                opened.consensus().member(), opened.membership(), replica.clusterCalls());
    }

    @Override
    public boolean isReplicaDown(long clusterId) {
        return keyspaces.whyNotServing(clusterId) != null;
    }

    @Override
    public boolean isConnected(long memberId) {
        return peers.isConnected(memberId);
    }

    @Override
    public boolean isCold(long memberId) {
        return peers.isCold(memberId);
    }

    @Override
    public CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos) {
        return peers.fetchReport(member, timeoutNanos);
    }

    @Override
    public boolean leadsMainStore() {
        return mainStore.leaderId() == mainStore.memberId();
    }

    @Override
    public boolean isMainStoreDamaged() {
        return mainStore.damage() != null;
    }

    @Override
    public boolean isDiskStalled() {
        return mainStore.disk().isStalled()
                || catalog().keyspaces().stream()
                        .map(keyspace -> keyspaces.replica(keyspace.clusterId()))
                        .anyMatch(replica ->
                                replica != null
                                        && replica.stopReason() == null
                                        && replica.opened()
                                                .consensus()
                                                .member()
                                                .disk()
                                                .isStalled());
    }

    @Override
    public CompletionStage<Void> catchUp() {
        return new InternalProposer(mainStore).readBarrier();
    }

    @Override
    public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
        return keyspaces.setLeaving(memberId, isLeaving);
    }

    @Override
    public CompletionStage<?> remove(long memberId) {
        return cluster.remove(memberId);
    }
}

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
        ConsensusMember main,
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
        if (replica == null || replica.end() != null) {
            return null;
        }
        OpenedMember opened = replica.opened();
        return new LocalRaftGroup(
                opened.consensus().member(), opened.membership(), replica.members());
    }

    @Override
    public boolean hasTrouble(long clusterId) {
        return keyspaces.trouble(clusterId) != null;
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
    public CompletionStage<String> ask(ClusterMember member, long timeoutNanos) {
        return peers.ask(member, timeoutNanos);
    }

    @Override
    public boolean leadsMainStore() {
        return main.leaderId() == main.memberId();
    }

    @Override
    public boolean isDamaged() {
        return main.damage() != null;
    }

    @Override
    public CompletionStage<Void> catchUp() {
        return new InternalProposer(main).afterBarrier();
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

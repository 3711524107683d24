package dev.plinth.keyspaces.local;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** This member's copy of the catalog, and the replicas that run here. Any thread. */
public interface LocalKeyspaces {
    Catalog catalog();

    /** Whether the catalog is known to have missed changes. */
    default boolean isBehind() {
        return false;
    }

    /**
     * Tells an operator which port or name of an address has a route fence, and which members must
     * still confirm it; null if there is no fence.
     */
    default @Nullable String fenceOn(Address address) {
        return null;
    }

    /**
     * Describes each member because of which this one does not refuse older members yet. Empty
     * unless the catalog {@linkplain dev.plinth.keyspaces.catalog.CatalogStore#awaitsUpgrade awaits
     * an upgrade}.
     */
    default List<String> olderMembers() {
        return List.of();
    }

    /** The members of the cluster, as the main store knows them here. */
    ClusterView members();

    long memberId();

    /** Returns a keyspace's replica; null unless it runs here. */
    @Nullable Replica replica(long clusterId);

    /** Whether a keyspace's replica runs here, and is ready for clients. */
    default boolean serves(long clusterId) {
        Replica replica = replica(clusterId);
        return replica != null && replica.end() == null && isReady(replica);
    }

    Collection<Replica> replicas();

    /**
     * Whether clients may use a replica. The new replica of a voter is a learner for a moment. Its
     * refusals would end the clients' watches instead of sending them to another member.
     */
    default boolean isReady(Replica replica) {
        if (!replica.isAnnounced()) {
            return false;
        }
        ClusterMember self = members().members().get(memberId());
        return !replica.refusesAsLearner() || (self != null && self.isLearner());
    }

    /**
     * A client has asked for a keyspace that does not serve here yet, so its replicas should start
     * before the others. This does not block.
     */
    default void clientWaits(long clusterId) {}

    /** Whether a keyspace's replica waits for its turn to start, or is starting and on its way. */
    default boolean isStarting(long clusterId) {
        return false;
    }

    /** Why a keyspace's replica does not run here; null if it does, or is only starting. */
    @Nullable String trouble(long clusterId);

    /** Adds or removes a member in {@link Catalog#leaving}. Completes when that is applied here. */
    CompletionStage<Void> setLeaving(long memberId, boolean isLeaving);

    /** Adds a listener for changes of the catalog, the members or a replica. It must not block. */
    void onChange(Runnable listener);

    /**
     * Adds a listener that gets the cluster ID of a replica that has opened or closed, or whose
     * leader or members have changed. It must not block.
     */
    void onReplicaChange(LongConsumer listener);
}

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

/**
 * This member's copy of the catalog (the list of keyspaces), and the keyspaces' replicas that run
 * here. Any thread may use it. The default methods that return a constant or do nothing are for
 * tests: {@code ControllerState} overrides them.
 */
public interface LocalKeyspaces {
    Catalog catalog();

    /** Whether the catalog is known to have missed changes. */
    default boolean isBehind() {
        return false;
    }

    /**
     * Returns a text for an operator if a port or name of this address serves nobody yet, because
     * some members have not confirmed that it has moved here. Returns null otherwise.
     */
    default @Nullable String describeFenceOn(Address address) {
        return null;
    }

    /**
     * Describes each member that may still run an older release. The cluster cannot begin to refuse
     * older releases while there is such a member. Empty unless the catalog {@linkplain
     * dev.plinth.keyspaces.catalog.CatalogStore#awaitsUpgrade() awaits an upgrade}.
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
        return replica != null && replica.stopReason() == null && isReady(replica);
    }

    Collection<Replica> replicas();

    /**
     * Whether clients may use a replica. A new replica begins as a learner. If this member is a
     * voter, the replica is promoted soon, and is not ready until then. As a learner it would
     * refuse watches, and clients would end them instead of trying another member.
     */
    default boolean isReady(Replica replica) {
        if (!replica.isAnnounced()) {
            return false;
        }
        ClusterMember self = members().members().get(memberId());
        return !replica.refusesAsLearner() || (self != null && self.isLearner());
    }

    /**
     * Reports that a client has asked for a keyspace that does not serve here yet, so that its
     * replicas start before those of other keyspaces. This does not block.
     */
    default void noteClientDemand(long clusterId) {}

    /** Whether a keyspace's replica waits for its turn to start, or is starting. */
    default boolean isStarting(long clusterId) {
        return false;
    }

    /** Why a keyspace's replica does not run here; null if it does, or is only starting. */
    @Nullable String whyNotServing(long clusterId);

    /**
     * Adds or removes a member in {@link Catalog#leavingMembers}. Completes when that is applied
     * here.
     */
    CompletionStage<Void> setLeaving(long memberId, boolean isLeaving);

    /** Adds a listener for changes of the catalog, the members or a replica. It must not block. */
    void onChange(Runnable listener);

    /**
     * Adds a listener that gets the cluster ID of a replica that has opened or closed, or whose
     * leader or members have changed. It must not block.
     */
    void onReplicaChange(LongConsumer listener);
}

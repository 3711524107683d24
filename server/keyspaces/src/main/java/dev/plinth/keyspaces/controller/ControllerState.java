package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.ClientRoute;
import dev.plinth.keyspaces.catalog.RouteFence;
import dev.plinth.keyspaces.controller.CatalogReport.FileState;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of this member's keyspaces: the catalog, the running replicas, and why the others do
 * not run. The {@link ReplicaController} updates it, and other threads read it. It also works
 * before a controller has started, and then has no replicas. This class also proposes changes of
 * the catalog, notes which keyspaces clients wait for, and makes this member's {@link
 * CatalogReport}.
 */
public final class ControllerState implements LocalKeyspaces {
    /** The reason why a change is refused while this member's catalog has missed entries. */
    static final String CATALOG_BEHIND_MESSAGE =
            "this member has missed changes of the list of keyspaces while it ran an earlier release,"
                    + " and is fetching them; try again, or use another member";

    private final CatalogStore store;
    private final MainStore main;
    private final Clock clock;
    private final Function<Replica, GroupView> groupViewOf;
    private final Map<Long, Replica> replicas = new ConcurrentHashMap<>();

    /** By cluster ID. */
    private final Map<Long, String> notServingReasons = new ConcurrentHashMap<>();

    /**
     * What a check has found out about this member's files of each deleted keyspace, by cluster ID.
     */
    private final Map<Long, FileState> fileStatesOfDeleted = new ConcurrentHashMap<>();

    /** The cluster IDs of the keyspaces whose {@link StopCheck} is under way. */
    private final Set<Long> stopChecks = ConcurrentHashMap.newKeySet();

    private final StartDemands demands = new StartDemands();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final List<LongConsumer> replicaListeners = new CopyOnWriteArrayList<>();
    private volatile LongPredicate isStartingPredicate = _ -> false;
    private volatile List<String> olderMembers = List.of();
    private volatile Supplier<CompletionStage<Void>> routingBarrier =
            () -> CompletableFuture.completedStage(null);

    /**
     * Creates the state of a member that runs no replicas yet.
     *
     * @param groupViewOf reads a replica's view of its group: {@link GroupView#of}, except in tests
     *     with fake replicas
     */
    public ControllerState(
            CatalogStore store,
            MainStore main,
            Clock clock,
            Function<Replica, GroupView> groupViewOf) {
        this.store = store;
        this.main = main;
        this.clock = clock;
        this.groupViewOf = groupViewOf;
    }

    @Override
    public Catalog catalog() {
        return store.catalog();
    }

    @Override
    public ClusterView members() {
        return main.members();
    }

    @Override
    public long memberId() {
        return main.memberId();
    }

    @Override
    public @Nullable Replica replica(long clusterId) {
        return replicas.get(clusterId);
    }

    @Override
    public Collection<Replica> replicas() {
        return List.copyOf(replicas.values());
    }

    @Override
    public @Nullable String whyNotServing(long clusterId) {
        return notServingReasons.get(clusterId);
    }

    @Override
    public void noteClientDemand(long clusterId) {
        demands.addClientDemand(clusterId);
    }

    @Override
    public boolean isStarting(long clusterId) {
        return isStartingPredicate.test(clusterId);
    }

    /** Sets the function behind {@link #isStarting}, which takes a cluster ID. */
    void setIsStartingPredicate(LongPredicate isStarting) {
        isStartingPredicate = isStarting;
    }

    /**
     * Notes that a client of another member waits for a keyspace, which needs this member's
     * replica.
     */
    public void notePeerDemand(long clusterId) {
        if (catalog().byClusterId(clusterId) != null) {
            demands.addPeerDemand(clusterId);
        }
    }

    @Override
    public boolean isBehind() {
        return store.isBehind();
    }

    @Override
    public List<String> olderMembers() {
        return olderMembers;
    }

    void setOlderMembers(List<String> found) {
        olderMembers = List.copyOf(found);
    }

    @Override
    public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
        return propose(new CatalogChange.Leave(memberId, isLeaving));
    }

    @Override
    public void onChange(Runnable listener) {
        listeners.add(listener);
    }

    @Override
    public void onReplicaChange(LongConsumer listener) {
        replicaListeners.add(listener);
    }

    @Override
    public @Nullable String describeFenceOn(Address address) {
        for (ClientRoute route : ClientRoute.of(address)) {
            RouteFence fence = catalog().fences().get(route.key());
            if (fence != null) {
                return route.key()
                        + " serves nobody until "
                        + members().list().stream()
                                .filter(member -> fence.awaitedMembers().contains(member.id()))
                                .map(CatalogSurvey::describe)
                                .reduce((some, next) -> some + " and " + next)
                                .orElse("the cluster")
                        + " has confirmed it. Let such a member catch up on this release, or stop and remove it";
            }
        }
        return null;
    }

    /**
     * Returns this member's report for another member. It describes the catalog, and the keyspace
     * {@code clusterId} unless that is 0.
     */
    public CatalogReport report(long clusterId) {
        // Read stopChecks before replicas, because a replica may stop as soon as its check is over.
        boolean isChecking = stopChecks.contains(clusterId);
        Replica replica = replicas.get(clusterId);
        boolean serves = replica != null && replica.isAnnounced() && replica.stopReason() == null;
        return new CatalogReport(
                main.memberId(),
                main.clusterId(),
                store.serial(),
                clock.wallMillis(),
                /* followsPolicy= */ true,
                fileStatesOfDeleted.getOrDefault(clusterId, FileState.UNCHECKED),
                replica != null && serves ? groupViewOf.apply(replica) : null,
                /* wantsStop= */ isChecking
                        || (replica != null && replica.pendingStopReason() != null));
    }

    /**
     * Proposes a change of the catalog. This fails while the member's copy is behind, because that
     * copy could give another result than those of the other members.
     */
    CompletionStage<Void> propose(CatalogChange change) {
        return store.isBehind()
                ? CompletableFuture.failedStage(
                        RefusedException.withUnknownStatus(CATALOG_BEHIND_MESSAGE))
                : main.propose(store.encode(change));
    }

    /**
     * Sets how the controller waits for the routing of clients. Call this before the controller's
     * first turn.
     *
     * @param barrier returns a stage that completes when the open connections are routed by the
     *     current catalog
     */
    public void setRoutingBarrier(Supplier<CompletionStage<Void>> barrier) {
        routingBarrier = barrier;
    }

    /**
     * Returns a stage that completes when the open connections are routed by the current catalog.
     */
    CompletionStage<Void> whenRoutedByCurrentCatalog() {
        return routingBarrier.get();
    }

    StartDemands demands() {
        return demands;
    }

    CatalogStore store() {
        return store;
    }

    MainStore main() {
        return main;
    }

    GroupView group(Replica replica) {
        return groupViewOf.apply(replica);
    }

    /** Records the running replica of a keyspace; null removes it. */
    void setReplica(long clusterId, @Nullable Replica replica) {
        replicas.compute(clusterId, (_, _) -> replica);
    }

    void setStopCheck(long clusterId, boolean isUnderWay) {
        if (isUnderWay) {
            stopChecks.add(clusterId);
        } else {
            stopChecks.remove(clusterId);
        }
    }

    /** Records why a replica does not serve; null removes the reason. */
    void setNotServingReason(long clusterId, @Nullable String reason) {
        notServingReasons.compute(clusterId, (_, _) -> reason);
    }

    /** Notes whether this member could run a deleted keyspace again. */
    void setFileState(long clusterId, FileState files) {
        fileStatesOfDeleted.compute(
                clusterId, (_, _) -> files == FileState.UNCHECKED ? null : files);
    }

    /**
     * Calls the replica listeners for each of these cluster IDs, and then the general listeners.
     */
    void notifyListeners(Collection<Long> changedReplicas) {
        for (long clusterId : changedReplicas) {
            replicaListeners.forEach(listener -> listener.accept(clusterId));
        }
        listeners.forEach(Runnable::run);
    }
}

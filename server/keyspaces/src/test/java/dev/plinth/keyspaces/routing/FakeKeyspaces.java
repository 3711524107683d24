package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.lang.reflect.Proxy;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The keyspaces of one of two members, as a test sets them. */
final class FakeKeyspaces implements LocalKeyspaces {
    final Map<Long, Replica> running = new ConcurrentHashMap<>();
    final Map<Long, String> troubles = new ConcurrentHashMap<>();
    final Set<Long> starting = ConcurrentHashMap.newKeySet();
    private final List<LongConsumer> replicaListeners = new CopyOnWriteArrayList<>();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final ClusterView members =
            new ClusterView(
                    new TreeMap<>(Map.of(1L, member(1), 2L, member(2))), Set.of(), "3.7.0", null);
    private volatile Catalog catalog = Catalog.EMPTY;

    private static ClusterMember member(long id) {
        return new ClusterMember(
                id, "m" + id, List.of(), List.of("https://m" + id + ".db.test:2379"), false);
    }

    /** The names are separated by blanks. */
    static Address address(int port, String serverNames, String clientNames) {
        return new Address(port, words(serverNames), words(clientNames));
    }

    private static List<String> words(String text) {
        return text.isEmpty() ? List.of() : List.of(text.split(" "));
    }

    static Keyspace keyspace(String name, long id, Keyspace.State state, Address address) {
        long keepUntil = state == Keyspace.State.DELETED ? Long.MAX_VALUE : 0;
        return new Keyspace(name, id, state, address, 0, 1, Map.of(), keepUntil);
    }

    /** A replica that is ready, and has the services of the member if there is one. */
    static Replica replica(long clusterId, @Nullable RunningMember member) {
        return replica(clusterId, member, () -> false);
    }

    static Replica replica(
            long clusterId, @Nullable RunningMember member, BooleanSupplier isLearner) {
        return replicaWith(clusterId, () -> Objects.requireNonNull(member).services(), isLearner);
    }

    @SuppressWarnings("ReferenceEquality") // this is its equals
    static Replica replicaWith(
            long clusterId, Supplier<ServiceContext> services, BooleanSupplier isLearner) {
        return (Replica)
                Proxy.newProxyInstance(
                        Replica.class.getClassLoader(),
                        new Class<?>[] {Replica.class},
                        (self, method, arguments) ->
                                switch (method.getName()) {
                                    case "clusterId" -> clusterId;
                                    case "isAnnounced" -> true;
                                    case "refusesAsLearner" -> isLearner.getAsBoolean();
                                    case "stopReason" -> null;
                                    case "hasDamagedPage" -> false;
                                    case "services" -> services.get();
                                    case "extensionCalls" -> Map.of();
                                    case "watchdog" -> (DiskWatchdog) () -> null;
                                    case "equals" -> self == arguments[0];
                                    case "hashCode" -> System.identityHashCode(self);
                                    case "toString" -> "replica " + clusterId;
                                    default ->
                                            throw new UnsupportedOperationException(
                                                    method.getName());
                                });
    }

    void set(Address main, Keyspace... keyspaces) {
        catalog = new Catalog(List.of(keyspaces), main, Set.of());
        changed();
    }

    void changed() {
        for (Keyspace each : catalog.keyspaces()) {
            replicaListeners.forEach(listener -> listener.accept(each.clusterId()));
        }
        listeners.forEach(Runnable::run);
    }

    @Override
    public Catalog catalog() {
        return catalog;
    }

    @Override
    public ClusterView members() {
        return members;
    }

    @Override
    public long memberId() {
        return 1;
    }

    @Override
    public @Nullable Replica replica(long clusterId) {
        return running.get(clusterId);
    }

    @Override
    public Collection<Replica> replicas() {
        return running.values();
    }

    @Override
    public boolean isStarting(long clusterId) {
        return starting.contains(clusterId);
    }

    @Override
    public @Nullable String whyNotServing(long clusterId) {
        return troubles.get(clusterId);
    }

    @Override
    public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void onChange(Runnable listener) {
        listeners.add(listener);
    }

    @Override
    public void onReplicaChange(LongConsumer listener) {
        replicaListeners.add(listener);
    }
}

package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Binds each client connection to the main store or to a keyspace's replica, and closes it when
 * that binding no longer holds. It has no sockets, threads or clock. Thread-safe; it calls a {@link
 * RoutedConnection} outside its lock.
 */
public final class ConnectionRouter {
    private sealed interface Verdict {}

    private record ToMain() implements Verdict {}

    /**
     * Serve the connection from this replica. A restarted replica is a new object, so its verdict
     * differs, and a review closes the old connections.
     */
    private record ToReplica(Replica replica) implements Verdict {}

    private record Waiting(long clusterId) implements Verdict {}

    private record Refused(Refusal why) implements Verdict {}

    /**
     * What the router has decided for a connection.
     *
     * @param clusterId the keyspace that the rules have chosen; 0 if there is none
     */
    private record Binding(ClientInfo clientInfo, Verdict verdict, long clusterId) {}

    /** The rules, and what they were made from. */
    private record CachedRules(Catalog catalog, ClusterView members, RoutingRules rules) {}

    private final LocalKeyspaces keyspaces;
    private final List<String> ownUrls;
    private final ConnectionQuotas quotas;
    private final SequencedMap<RoutedConnection, Binding> bindings = new LinkedHashMap<>();

    /** The connections that are in their handshake or were refused; the oldest first. */
    private final SequencedSet<RoutedConnection> unrouted = new LinkedHashSet<>();

    private volatile @Nullable CachedRules cachedRules;

    /** The rules that the last review has used. */
    private @Nullable RoutingRules lastReviewedRules;

    /**
     * @param ownUrls this member's client URLs, which the cluster may not know yet
     * @param filesMax how many connections the process has file descriptors for, if there are no
     *     keyspaces
     * @param heapMax how many connections of keyspaces it has memory for
     */
    public ConnectionRouter(
            LocalKeyspaces keyspaces, List<String> ownUrls, int filesMax, int heapMax) {
        this.keyspaces = keyspaces;
        this.ownUrls = List.copyOf(ownUrls);
        this.quotas = new ConnectionQuotas(filesMax, heapMax);
    }

    static RoutingRules rules(Catalog catalog, ClusterView members, List<String> ownUrls) {
        Stream<String> urls = members.list().stream().flatMap(each -> each.clientUrls().stream());
        return new RoutingRules(catalog, Stream.concat(ownUrls.stream(), urls).toList());
    }

    /** The rules of the current catalog, even before {@link #review} has seen it. */
    @SuppressWarnings("ReferenceEquality") // both are replaced when they change, and are large
    public synchronized RoutingRules rules() {
        Catalog catalog = keyspaces.catalog();
        ClusterView members = keyspaces.members();
        CachedRules now = cachedRules;
        if (now == null || now.catalog() != catalog || now.members() != members) {
            now = new CachedRules(catalog, members, rules(catalog, members, ownUrls));
            cachedRules = now;
            quotas.keepFilesFor(
                    (int)
                            catalog.keyspaces().stream()
                                    .filter(each -> each.state() != State.DELETED)
                                    .count());
        }
        return now.rules();
    }

    /** Returns the rules of the latest {@link #review}, or later ones. This takes no lock. */
    RoutingRules reviewedRules() {
        CachedRules now = cachedRules;
        return now == null ? rules() : now.rules();
    }

    /**
     * Adds a connection that begins its TLS handshake. If there are too many, the oldest is closed.
     * Refusing the new one would let anybody keep all others out with silent connections.
     */
    public void accepted(RoutedConnection routed) {
        RoutedConnection oldest = null;
        synchronized (this) {
            if (!quotas.hasRoom(ConnectionQuotas.UNROUTED) && !unrouted.isEmpty()) {
                oldest = unrouted.getFirst();
                left(oldest);
            }
            unrouted.add(routed);
            quotas.add(ConnectionQuotas.UNROUTED);
        }
        if (oldest != null) {
            oldest.cut();
        }
    }

    /** Routes a connection whose handshake is done. */
    public void arrived(RoutedConnection routed, ClientInfo clientInfo) {
        Runnable action;
        synchronized (this) {
            action = bind(routed, clientInfo, decide(rules(), clientInfo, /* mayWait= */ true));
        }
        action.run();
    }

    /**
     * Adds a connection that the main store served before there were keyspaces. The next review
     * decides on it.
     */
    public synchronized void adopt(RoutedConnection routed, ClientInfo clientInfo) {
        left(routed);
        bindings.put(routed, new Binding(clientInfo, new ToMain(), /* clusterId= */ 0));
        quotas.add(ConnectionQuotas.MAIN);
    }

    /**
     * Ends a connection's wait for its keyspace, unless the replica is about to start. Without that
     * exception, hundreds of clients would be refused after a restart. They would repeat their
     * calls, and take the processor from the starts that they wait for.
     */
    public void giveUp(RoutedConnection routed) {
        Runnable action;
        synchronized (this) {
            Binding binding = bindings.get(routed);
            if (binding == null || !(binding.verdict() instanceof Waiting(long clusterId))) {
                return;
            }
            ClientInfo clientInfo = binding.clientInfo();
            boolean mayWait = keyspaces.isStarting(clusterId);
            action = bind(routed, clientInfo, decide(rules(), clientInfo, mayWait));
        }
        action.run();
    }

    /** Forgets a closed connection. Calling this again does nothing. */
    public synchronized void left(RoutedConnection routed) {
        Binding binding = bindings.remove(routed);
        if (unrouted.remove(routed)) {
            quotas.remove(ConnectionQuotas.UNROUTED);
        } else if (binding != null) {
            quotas.remove(owner(binding.verdict()));
        }
    }

    /**
     * Decides again on the open connections, and closes those whose store has changed. Call this
     * after each change of the catalog, the members or a replica. While the rules stay the same, it
     * skips the connections of keyspaces whose replica has not changed, because a restart or a
     * crash changes hundreds of replicas one after the other.
     *
     * @param hasChanged whether a keyspace's replica may have changed since the last call
     */
    public void review(LongPredicate hasChanged) {
        List<Runnable> actions = new ArrayList<>();
        synchronized (this) {
            RoutingRules rules = rules();
            boolean areRulesNew = !rules.equals(lastReviewedRules);
            Map<RoutedConnection, Binding> concerned = new LinkedHashMap<>();
            bindings.forEach((routed, binding) -> {
                if (areRulesNew
                        || binding.clusterId() == 0
                        || hasChanged.test(binding.clusterId())) {
                    concerned.put(routed, binding);
                }
            });
            for (Map.Entry<RoutedConnection, Binding> entry : concerned.entrySet()) {
                RoutedConnection routed = entry.getKey();
                Binding binding = entry.getValue();
                boolean waits = binding.verdict() instanceof Waiting;
                Verdict now = decide(rules, binding.clientInfo(), waits);
                // A waiting connection that this loop has bound may have displaced this one.
                if (!bindings.containsKey(routed)) {
                    continue;
                }
                if (now.equals(binding.verdict())) {
                    bindings.put(
                            routed,
                            new Binding(
                                    binding.clientInfo(),
                                    now,
                                    chosenClusterId(binding.clientInfo())));
                } else if (waits) {
                    actions.add(bind(routed, binding.clientInfo(), now));
                } else {
                    // This also closes a refused connection. Its client then connects again, and
                    // gets the new verdict.
                    left(routed);
                    actions.add(routed::cut);
                }
            }
            lastReviewedRules = rules;
        }
        actions.forEach(Runnable::run);
    }

    void disconnect(long clusterId) {
        List<RoutedConnection> routedConnections;
        synchronized (this) {
            routedConnections = connectionsOf(clusterId).toList();
        }
        routedConnections.forEach(RoutedConnection::cut);
    }

    /** Returns an owner's connections, the newest first. */
    private Stream<RoutedConnection> connectionsOf(Object owner) {
        return bindings.reversed().entrySet().stream()
                .filter(entry -> owner(entry.getValue().verdict()).equals(owner))
                .map(Map.Entry::getKey);
    }

    /** Returns the distinct ports and names of the connections that keyspaces serve. */
    synchronized List<ClientInfo> tenants() {
        return bindings.values().stream()
                .filter(binding -> binding.verdict() instanceof ToReplica)
                .map(Binding::clientInfo)
                .distinct()
                .toList();
    }

    public synchronized int connections(long clusterId) {
        return quotas.count(clusterId);
    }

    /** Whether {@link #bind} would refuse a further connection of a keyspace. */
    synchronized boolean isFull(long clusterId) {
        return !quotas.hasRoom(clusterId) && quotas.richerThan(clusterId) == null;
    }

    private Verdict decide(RoutingRules rules, ClientInfo clientInfo, boolean mayWait) {
        return switch (rules.choose(clientInfo)) {
            case RoutingDecision.Main _ ->
                    rules.isFenced(clientInfo)
                                    || (rules.mayBeTenant(clientInfo) && keyspaces.isBehind())
                            ? new Refused(Refusal.UNCONFIRMED)
                            : new ToMain();
            case RoutingDecision.Refused(Refusal why) -> new Refused(why);
            case RoutingDecision.To(Keyspace keyspace) ->
                    decide(keyspace, rules.isFenced(clientInfo), mayWait);
        };
    }

    /**
     * Decides on a connection for which the rules have chosen a keyspace.
     *
     * @param isFenced whether the connection's port or name has moved, and not all members have
     *     confirmed that
     */
    private Verdict decide(Keyspace keyspace, boolean isFenced, boolean mayWait) {
        if (keyspace.state() == State.DELETED) {
            return new Refused(Refusal.DELETED);
        }
        long clusterId = keyspace.clusterId();
        Replica replica = keyspaces.replica(clusterId);
        boolean hasEnded = replica != null && replica.end() != null;
        boolean isActive = keyspace.state() == State.ACTIVE;
        boolean isReady = replica != null && !hasEnded && keyspaces.isReady(replica);
        if (replica != null && isReady && isActive && !isFenced) {
            return new ToReplica(replica);
        }
        if (keyspace.isOrphan()) {
            return new Refused(Refusal.NOT_RUNNING);
        }
        if (!isReady) {
            keyspaces.clientWaits(clusterId);
        }
        // Prefer waiting, because a refused client would try again only after a second or more.
        if (mayWait && !hasEnded && keyspaces.trouble(clusterId) == null) {
            return new Waiting(clusterId);
        }
        if (!isActive) {
            return new Refused(Refusal.CREATING);
        }
        if (isFenced) {
            return new Refused(Refusal.UNCONFIRMED);
        }
        boolean hasOthers = keyspaces.members().members().size() > 1;
        return new Refused(hasOthers ? Refusal.NOT_RUNNING_HERE : Refusal.NOT_RUNNING);
    }

    /**
     * Binds a connection if its store has room, or can displace a connection of another keyspace,
     * and refuses it otherwise. Returns the action to run outside the lock.
     */
    private Runnable bind(RoutedConnection routed, ClientInfo clientInfo, Verdict wanted) {
        left(routed);
        if (wanted instanceof Refused || quotas.hasRoom(owner(wanted))) {
            return addBinding(routed, clientInfo, wanted);
        }
        Object richer = quotas.richerThan(owner(wanted));
        if (richer == null) {
            return addBinding(routed, clientInfo, new Refused(Refusal.TOO_MANY_CONNECTIONS));
        }
        RoutedConnection displaced = connectionsOf(richer).findFirst().orElseThrow();
        left(displaced);
        Runnable action = addBinding(routed, clientInfo, wanted);
        return () -> {
            displaced.cut();
            action.run();
        };
    }

    private Runnable addBinding(RoutedConnection routed, ClientInfo clientInfo, Verdict verdict) {
        bindings.put(routed, new Binding(clientInfo, verdict, chosenClusterId(clientInfo)));
        quotas.add(owner(verdict));
        if (verdict instanceof Refused) {
            unrouted.add(routed);
        }
        return switch (verdict) {
            case ToMain _ -> routed::serveMain;
            case ToReplica(Replica replica) -> () -> routed.serve(replica);
            case Waiting _ -> routed::await;
            case Refused(Refusal why) -> () -> routed.refuse(clientInfo, why);
        };
    }

    private long chosenClusterId(ClientInfo clientInfo) {
        return reviewedRules().choose(clientInfo) instanceof RoutingDecision.To(Keyspace keyspace)
                ? keyspace.clusterId()
                : 0;
    }

    private static Object owner(Verdict verdict) {
        return switch (verdict) {
            case ToMain _ -> ConnectionQuotas.MAIN;
            case ToReplica(Replica replica) -> replica.clusterId();
            case Waiting(long clusterId) -> clusterId;
            case Refused _ -> ConnectionQuotas.UNROUTED;
        };
    }
}

package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayList;
import java.util.HashMap;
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
 * Binds each client connection to the main store or to a keyspace's replica. After a change, a
 * <em>review</em> decides again, and closes the connections whose binding no longer holds. The
 * router has no sockets, threads or clock. Thread-safe; it calls a {@link RoutedConnection} outside
 * its lock.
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

    /** Each owner's connections that were not admitted when last asked; the oldest first. */
    private final Map<Object, SequencedSet<RoutedConnection>> notAdmitted = new HashMap<>();

    private volatile @Nullable CachedRules cachedRules;

    /** The rules that the last review has used. */
    private @Nullable RoutingRules lastReviewedRules;

    /**
     * @param ownUrls this member's client URLs, which the cluster may not know yet
     * @param connectionsMaxByFiles how many connections the process has file descriptors for, if
     *     there are no keyspaces
     * @param connectionsMaxByHeap how many connections of keyspaces it has memory for
     */
    public ConnectionRouter(
            LocalKeyspaces keyspaces,
            List<String> ownUrls,
            int connectionsMaxByFiles,
            int connectionsMaxByHeap) {
        this.keyspaces = keyspaces;
        this.ownUrls = List.copyOf(ownUrls);
        this.quotas = new ConnectionQuotas(connectionsMaxByFiles, connectionsMaxByHeap);
    }

    static RoutingRules buildRules(Catalog catalog, ClusterView members, List<String> ownUrls) {
        Stream<String> urls = members.list().stream().flatMap(each -> each.clientUrls().stream());
        return new RoutingRules(catalog, Stream.concat(ownUrls.stream(), urls).toList());
    }

    /** The rules of the current catalog, even before {@link #review} has seen it. */
    @SuppressWarnings("ReferenceEquality") // both are replaced when they change, and are large
    public synchronized RoutingRules rules() {
        Catalog catalog = keyspaces.catalog();
        ClusterView members = keyspaces.members();
        CachedRules cached = cachedRules;
        if (cached == null || cached.catalog() != catalog || cached.members() != members) {
            cached = new CachedRules(catalog, members, buildRules(catalog, members, ownUrls));
            cachedRules = cached;
            quotas.reserveDescriptorsFor(
                    (int)
                            catalog.keyspaces().stream()
                                    .filter(each -> each.state() != State.DELETED)
                                    .count());
        }
        return cached.rules();
    }

    /** Returns the rules of the latest {@link #review}, or later ones. This takes no lock. */
    RoutingRules reviewedRules() {
        CachedRules cached = cachedRules;
        return cached == null ? rules() : cached.rules();
    }

    /**
     * Adds a connection that begins its TLS handshake. If there are too many, the oldest is closed.
     * Refusing the new one would let anybody keep all others out with silent connections.
     */
    public void addHandshaking(RoutedConnection routed) {
        RoutedConnection oldest = null;
        synchronized (this) {
            if (!quotas.hasRoom(ConnectionQuotas.UNROUTED) && !unrouted.isEmpty()) {
                oldest = unrouted.getFirst();
                remove(oldest);
            }
            unrouted.add(routed);
            quotas.add(ConnectionQuotas.UNROUTED);
        }
        if (oldest != null) {
            oldest.abort();
        }
    }

    /** Routes a connection whose handshake is done. */
    public void route(RoutedConnection routed, ClientInfo clientInfo) {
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
        remove(routed);
        bindings.put(routed, new Binding(clientInfo, new ToMain(), /* clusterId= */ 0));
        quotas.add(ConnectionQuotas.MAIN);
        notAdmitted.computeIfAbsent(ConnectionQuotas.MAIN, _ -> new LinkedHashSet<>()).add(routed);
    }

    /**
     * Ends a connection's wait for its keyspace, unless the replica is about to start. Without that
     * exception, hundreds of clients would be refused after a restart. They would repeat their
     * calls, and take the processor from the starts that they wait for.
     */
    public void waitTimedOut(RoutedConnection routed) {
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
    public synchronized void remove(RoutedConnection routed) {
        Binding binding = bindings.remove(routed);
        if (unrouted.remove(routed)) {
            quotas.remove(ConnectionQuotas.UNROUTED);
        } else if (binding != null) {
            Object owner = quotaOwner(binding.verdict());
            quotas.remove(owner);
            notAdmitted.computeIfPresent(
                    owner,
                    (_, others) -> {
                        others.remove(routed);
                        return others.isEmpty() ? null : others;
                    });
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
            Map<RoutedConnection, Binding> affected = new LinkedHashMap<>();
            bindings.forEach((routed, binding) -> {
                if (areRulesNew
                        || binding.clusterId() == 0
                        || hasChanged.test(binding.clusterId())) {
                    affected.put(routed, binding);
                }
            });
            for (Map.Entry<RoutedConnection, Binding> entry : affected.entrySet()) {
                RoutedConnection routed = entry.getKey();
                Binding binding = entry.getValue();
                boolean waits = binding.verdict() instanceof Waiting;
                Verdict newVerdict = decide(rules, binding.clientInfo(), waits);
                // Skip a connection that an earlier iteration has displaced, to make room for a
                // waiting one.
                if (!bindings.containsKey(routed)) {
                    continue;
                }
                if (newVerdict.equals(binding.verdict())) {
                    bindings.put(
                            routed,
                            new Binding(
                                    binding.clientInfo(),
                                    newVerdict,
                                    chosenClusterId(binding.clientInfo())));
                } else if (waits) {
                    actions.add(bind(routed, binding.clientInfo(), newVerdict));
                } else {
                    // This also closes a refused connection. Its client then connects again, and
                    // gets the new verdict.
                    remove(routed);
                    actions.add(routed::abort);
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
        routedConnections.forEach(RoutedConnection::abort);
    }

    /**
     * Returns the connections that count against one quota, the newest first. See {@link
     * #quotaOwner}.
     */
    private Stream<RoutedConnection> connectionsOf(Object owner) {
        return bindings.reversed().entrySet().stream()
                .filter(entry -> quotaOwner(entry.getValue().verdict()).equals(owner))
                .map(Map.Entry::getKey);
    }

    /** Returns the distinct ports and names of the connections that keyspaces serve. */
    synchronized List<ClientInfo> tenantConnections() {
        return bindings.values().stream()
                .filter(binding -> binding.verdict() instanceof ToReplica)
                .map(Binding::clientInfo)
                .distinct()
                .toList();
    }

    public synchronized int connectionCount(long clusterId) {
        return quotas.count(clusterId);
    }

    /** Whether {@link #bind} would refuse a further connection of a keyspace. */
    synchronized boolean isAtConnectionLimit(long clusterId) {
        return !quotas.hasRoom(clusterId) && chooseDisplaced(clusterId) == null;
    }

    private Verdict decide(RoutingRules rules, ClientInfo clientInfo, boolean mayWait) {
        return switch (rules.choose(clientInfo)) {
            case RoutingDecision.Main _ ->
                    // Refuse if the port or name has just moved (it is "fenced"). Also refuse a
                    // possible client of a keyspace while this member's catalog is known to be
                    // outdated.
                    rules.isFenced(clientInfo)
                                    || (rules.mayBeTenant(clientInfo) && keyspaces.isBehind())
                            ? new Refused(Refusal.UNCONFIRMED)
                            : new ToMain();
            case RoutingDecision.Refused(Refusal why) -> new Refused(why);
            case RoutingDecision.ToKeyspace(Keyspace keyspace) ->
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
        boolean hasEnded = replica != null && replica.stopReason() != null;
        boolean isActive = keyspace.state() == State.ACTIVE;
        boolean isReady = replica != null && !hasEnded && keyspaces.isReady(replica);
        if (replica != null && isReady && isActive && !isFenced) {
            return new ToReplica(replica);
        }
        if (keyspace.isOrphan()) {
            return new Refused(Refusal.NOT_RUNNING);
        }
        if (!isReady) {
            keyspaces.noteClientDemand(clusterId);
        }
        // Prefer waiting, because a refused client would try again only after a second or more.
        if (mayWait && !hasEnded && keyspaces.whyNotServing(clusterId) == null) {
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
     * Binds a connection if its store has room, or can displace another connection, and refuses it
     * otherwise. Returns the action to run outside the lock.
     */
    private Runnable bind(RoutedConnection routed, ClientInfo clientInfo, Verdict wanted) {
        remove(routed);
        if (wanted instanceof Refused || quotas.hasRoom(quotaOwner(wanted))) {
            return addBinding(routed, clientInfo, wanted);
        }
        RoutedConnection displaced = chooseDisplaced(quotaOwner(wanted));
        if (displaced == null) {
            return addBinding(routed, clientInfo, new Refused(Refusal.TOO_MANY_CONNECTIONS));
        }
        remove(displaced);
        Runnable action = addBinding(routed, clientInfo, wanted);
        return () -> {
            displaced.abort();
            action.run();
        };
    }

    /**
     * Chooses the connection that makes room for one of {@code owner}; null if there is none. It is
     * one of a keyspace that has more, or else the owner's oldest that has done no work.
     */
    private @Nullable RoutedConnection chooseDisplaced(Object owner) {
        Object largestKeyspace = quotas.keyspaceWithMoreThan(owner);
        RoutedConnection unused =
                oldestNotAdmitted(largestKeyspace == null ? owner : largestKeyspace);
        return unused != null || largestKeyspace == null
                ? unused
                : connectionsOf(largestKeyspace).findFirst().orElseThrow();
    }

    private @Nullable RoutedConnection oldestNotAdmitted(Object owner) {
        SequencedSet<RoutedConnection> candidates = notAdmitted.get(owner);
        while (candidates != null && !candidates.isEmpty()) {
            if (!candidates.getFirst().isAdmitted()) {
                return candidates.getFirst();
            }
            candidates.removeFirst();
        }
        return null;
    }

    private Runnable addBinding(RoutedConnection routed, ClientInfo clientInfo, Verdict verdict) {
        bindings.put(routed, new Binding(clientInfo, verdict, chosenClusterId(clientInfo)));
        quotas.add(quotaOwner(verdict));
        if (verdict instanceof Refused) {
            unrouted.add(routed);
        } else {
            notAdmitted
                    .computeIfAbsent(quotaOwner(verdict), _ -> new LinkedHashSet<>())
                    .add(routed);
        }
        return switch (verdict) {
            case ToMain _ -> routed::serveMain;
            case ToReplica(Replica replica) -> () -> routed.serve(replica);
            case Waiting _ -> routed::waitForKeyspace;
            case Refused(Refusal why) -> () -> routed.refuse(clientInfo, why);
        };
    }

    private long chosenClusterId(ClientInfo clientInfo) {
        return reviewedRules().choose(clientInfo)
                        instanceof RoutingDecision.ToKeyspace(Keyspace keyspace)
                ? keyspace.clusterId()
                : 0;
    }

    private static Object quotaOwner(Verdict verdict) {
        return switch (verdict) {
            case ToMain _ -> ConnectionQuotas.MAIN;
            case ToReplica(Replica replica) -> replica.clusterId();
            case Waiting(long clusterId) -> clusterId;
            case Refused _ -> ConnectionQuotas.UNROUTED;
        };
    }
}

package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.ClientRoute;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.server.config.ListenUrl;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the store for a connection, according to one version of the catalog. Immutable.
 *
 * <p>A connection to a keyspace's own port goes to that keyspace. On the member's ports, the TLS
 * server name decides, and otherwise the <i>client name</i>, which is the common name in the
 * certificate. The chosen store must then admit that client name. Once keyspaces have server names,
 * an unknown server name is refused. A <i>retired</i> name is one that used to lead to a keyspace.
 */
public final class RoutingRules {
    private static final Comparator<Keyspace> BY_STATE =
            Comparator.comparingInt(RoutingRules::rank);

    private final Map<Integer, Keyspace> byPort = new HashMap<>();
    private final Map<String, Keyspace> byServerName = new HashMap<>();
    private final Map<String, List<Keyspace>> byClientName = new HashMap<>();
    private final Set<String> mainServerNames = new HashSet<>();
    private final Set<String> mainClientNames;
    private final Set<String> retiredClientNames;
    private final Set<String> retiredServerNames;
    private final Set<String> fencedRouteKeys;
    private final Set<Integer> ports;
    private final boolean refusesUnknownServerNames;
    private final boolean mainAdmitsOnlyListed;

    /**
     * @param memberUrls the client URLs of the members, whose hosts lead to the main store
     */
    public RoutingRules(Catalog catalog, Collection<String> memberUrls) {
        Set<String> liveNames = new HashSet<>();
        // Active keyspaces come first, so that they win if a deleted keyspace, or the new keyspace
        // of a restore, has the same address.
        for (Keyspace each : catalog.keyspaces().stream().sorted(BY_STATE).toList()) {
            Address address = each.address();
            if (address.port() != 0) {
                byPort.putIfAbsent(address.port(), each);
            }
            address.serverNames()
                    .forEach(name ->
                            byServerName.putIfAbsent(ClientInfo.normalizeServerName(name), each));
            // If several keyspaces have the same name, use the client names of only the first live
            // one. Use those of deleted keyspaces only if no live keyspace has their name.
            boolean isCurrent =
                    each.state() == State.DELETED
                            ? !liveNames.contains(each.name())
                            : liveNames.add(each.name());
            if (isCurrent) {
                for (String name : Set.copyOf(address.clientNames())) {
                    byClientName.computeIfAbsent(name, _ -> new ArrayList<>()).add(each);
                }
            }
        }
        ports =
                byPort.values().stream()
                        .filter(each -> each.state() != State.DELETED)
                        .map(each -> each.address().port())
                        .collect(Collectors.toUnmodifiableSet());
        mainAdmitsOnlyListed = catalog.access().mainAdmitsOnlyListed();
        refusesUnknownServerNames =
                !byServerName.isEmpty() || !catalog.retiredNames().serverNames().isEmpty();
        byServerName.remove("");
        mainClientNames = Set.copyOf(catalog.mainAddress().clientNames());
        retiredClientNames = Set.copyOf(catalog.retiredNames().clientNames());
        retiredServerNames = Set.copyOf(catalog.retiredNames().serverNames());
        fencedRouteKeys = catalog.fences().keySet();
        mainServerNames.add("localhost");
        memberUrls.forEach(url -> mainServerNames.add(ClientInfo.normalizeServerName(hostOf(url))));
        mainServerNames.removeAll(retiredServerNames);
        catalog.mainAddress()
                .serverNames()
                .forEach(name -> mainServerNames.add(ClientInfo.normalizeServerName(name)));
        mainServerNames.add(""); // a connection without a server name
    }

    private static int rank(Keyspace keyspace) {
        return switch (keyspace.state()) {
            case ACTIVE -> 0;
            case CREATING -> 1;
            case DELETED -> 2;
        };
    }

    /** The server name that etcd's client sends for a URL; empty if it is no URL. */
    private static String hostOf(String url) {
        try {
            ListenUrl parsed = ListenUrl.parse(url);
            String host = parsed.host();
            return parsed.isUnix()
                    ? host.substring(host.lastIndexOf('/') + 1).replaceFirst(":\\d+$", "")
                    : host;
        } catch (IllegalArgumentException _) {
            return "";
        }
    }

    public RoutingDecision choose(ClientInfo clientInfo) {
        String client = clientInfo.clientName();
        if (clientInfo.port() != 0) {
            return decideAccess(byPort.get(clientInfo.port()), client);
        }
        if (clientInfo.isPlainUnixSocket()) {
            // The permissions of the socket's file guard it. This is the way back in for a
            // locked-out operator.
            return RoutingDecision.MAIN;
        }
        Keyspace named = byServerName.get(clientInfo.serverName());
        if (named != null
                || (refusesUnknownServerNames
                        && !mainServerNames.contains(clientInfo.serverName()))) {
            return decideAccess(named, client);
        }
        if (mainClientNames.contains(client)) {
            return RoutingDecision.MAIN;
        }
        List<Keyspace> withClientName = byClientName.get(client);
        if (withClientName != null) {
            return chooseByClientName(withClientName);
        }
        if (retiredClientNames.contains(client)) {
            return new RoutingDecision.Refused(Refusal.NOT_ENTITLED);
        }
        return mainAdmitsOnlyListed
                ? new RoutingDecision.Refused(Refusal.NOT_LISTED_FOR_MAIN)
                : RoutingDecision.MAIN;
    }

    /**
     * Whether the port or name by which a connection chooses its store serves nobody for now,
     * because it has moved to another store and not all members have confirmed that.
     */
    boolean isFenced(ClientInfo clientInfo) {
        if (clientInfo.port() != 0) {
            return isFenced(ClientRoute.Kind.PORT, Integer.toString(clientInfo.port()));
        }
        return isFenced(ClientRoute.Kind.SERVER_NAME, clientInfo.serverName())
                || (!byServerName.containsKey(clientInfo.serverName())
                        && isFenced(ClientRoute.Kind.CLIENT_NAME, clientInfo.clientName()));
    }

    private boolean isFenced(ClientRoute.Kind kind, String name) {
        return fencedRouteKeys.contains(new ClientRoute(kind, name).key());
    }

    /**
     * Whether a connection has a name that could be a keyspace's, so that only a complete catalog
     * can route it.
     */
    boolean mayBeTenant(ClientInfo clientInfo) {
        return !(clientInfo.serverName().isEmpty() && clientInfo.clientName().isEmpty())
                && !mainClientNames.contains(clientInfo.clientName());
    }

    /**
     * Whether a request's host would have led its connection elsewhere. Only hosts that are server
     * names of keyspaces count. Other hosts prove nothing, because a client may dial a member or a
     * load balancer, and still send a keyspace's server name in its TLS handshake.
     *
     * @param isBrowser whether a browser has sent the request. A browser always sends the host that
     *     it dials as the server name, so all its hosts count
     */
    boolean isMisdirected(ClientInfo clientInfo, String host, boolean isBrowser) {
        ClientInfo withHostAsServerName =
                new ClientInfo(
                        /* port= */ 0,
                        host,
                        clientInfo.clientName(),
                        clientInfo.isPlainUnixSocket());
        String name = withHostAsServerName.serverName();
        boolean isOfKeyspace =
                byServerName.containsKey(name)
                        || (retiredServerNames.contains(name) && !mainServerNames.contains(name));
        return (isOfKeyspace || isBrowser)
                && !choose(withHostAsServerName).equals(choose(clientInfo));
    }

    /** Whether the main store admits only the client names that it lists. */
    boolean mainAdmitsOnlyListed() {
        return mainAdmitsOnlyListed;
    }

    private RoutingDecision decideAccess(@Nullable Keyspace keyspace, String client) {
        if (keyspace == null) {
            return new RoutingDecision.Refused(Refusal.UNKNOWN_NAME);
        }
        return admits(keyspace, client)
                ? new RoutingDecision.ToKeyspace(keyspace)
                : new RoutingDecision.Refused(Refusal.NOT_ENTITLED);
    }

    /**
     * Whether a client name gives access to the keyspace that its connection has chosen. A keyspace
     * that lists no names admits every client that is not a {@linkplain #isTenant tenant}.
     */
    public boolean admits(Keyspace keyspace, String clientName) {
        List<String> listed = keyspace.address().clientNames();
        return listed.isEmpty() ? !isTenant(clientName) : listed.contains(clientName);
    }

    /**
     * Chooses among the keyspaces that list a client name. A keyspace without a port or server name
     * is preferred, since nothing else leads to it. It is preferred even when it is deleted,
     * because its clients would otherwise end up in another keyspace that lists them.
     */
    private static RoutingDecision chooseByClientName(List<Keyspace> withClientName) {
        List<Keyspace> withOnlyClientNames =
                withClientName.stream()
                        .filter(each ->
                                each.address().port() == 0
                                        && each.address().serverNames().isEmpty())
                        .toList();
        List<Keyspace> candidates =
                withOnlyClientNames.isEmpty() ? withClientName : withOnlyClientNames;
        // Deleted keyspaces are last in the list, so this checks for a second live one.
        return candidates.size() > 1 && candidates.get(1).state() != State.DELETED
                ? new RoutingDecision.Refused(Refusal.AMBIGUOUS)
                : new RoutingDecision.ToKeyspace(candidates.getFirst());
    }

    /** Whether a certificate is, or was, that of a keyspace, and is not also the main store's. */
    public boolean isTenant(String clientName) {
        return (byClientName.containsKey(clientName) || retiredClientNames.contains(clientName))
                && !mainClientNames.contains(clientName);
    }

    /** The ports to listen on. A deleted keyspace frees its port. */
    Set<Integer> ports() {
        return ports;
    }
}

package dev.plinth.server.outbound;

import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.StatusOr;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * The servers of a gRPC channel, which may be replaced at any time. It is the channel's name
 * resolver. The channel always gets the whole list, and gets it again after every change, so that
 * it can spread calls over all servers that respond.
 */
public final class EndpointList extends NameResolver.Factory {
    static final String SCHEME = "endpoints";

    private static final int SHUFFLE_SEED = ThreadLocalRandom.current().nextInt();

    private final Executor tasks;
    private final List<Resolver> resolvers = new ArrayList<>();
    private final RouteResolver routes;

    /**
     * The last known addresses of each server. They stay in use while DNS fails, so that such a
     * failure does not end working connections.
     */
    private final Map<Endpoint, List<SocketAddress>> lastKnownAddresses = new ConcurrentHashMap<>();

    private List<Endpoint> endpoints;

    EndpointList(List<Endpoint> endpoints, Executor tasks, RouteResolver routes) {
        this.tasks = tasks;
        this.routes = routes;
        this.endpoints = List.copyOf(endpoints);
    }

    public synchronized List<Endpoint> current() {
        return endpoints;
    }

    /** Uses other servers from now on, and tells the channel their addresses. */
    public void replace(List<Endpoint> servers) {
        List<Resolver> toNotify;
        synchronized (this) {
            endpoints = List.copyOf(servers);
            toNotify = List.copyOf(resolvers);
        }
        toNotify.forEach(Resolver::resolveAndPublish);
    }

    @Override
    public String getDefaultScheme() {
        return SCHEME;
    }

    @Override
    public NameResolver newNameResolver(URI target, NameResolver.Args args) {
        return resolver();
    }

    /** Creates a resolver that follows this list. */
    NameResolver resolver() {
        Resolver resolver = new Resolver();
        synchronized (this) {
            resolvers.add(resolver);
        }
        return resolver;
    }

    private EquivalentAddressGroup resolve(Endpoint endpoint) {
        ProxyVariables.Proxy proxy = routes.proxyFor(endpoint, /* isSecure= */ true);
        List<SocketAddress> addresses;
        try {
            addresses = shuffled(routes.resolve(endpoint, proxy));
            lastKnownAddresses.put(endpoint, addresses);
        } catch (UnknownHostException _) {
            addresses =
                    lastKnownAddresses.getOrDefault(
                            endpoint, List.of(RouteResolver.unresolved(endpoint, proxy)));
        }
        return new EquivalentAddressGroup(
                addresses,
                Attributes.newBuilder()
                        .set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, endpoint.authority())
                        .build());
    }

    /**
     * Puts the addresses of a server into the order in which gRPC will try them. The order differs
     * between processes, to share the load. It stays the same between lookups, because a new order
     * would open new connections.
     */
    private static List<SocketAddress> shuffled(List<SocketAddress> addresses) {
        // Java's settings have put IPv4 or IPv6 first. Keep that family first.
        boolean isIpv6First = isIpv6(addresses.getFirst());
        return addresses.stream()
                .sorted(
                        Comparator.comparing(
                                        (SocketAddress address) -> isIpv6(address) != isIpv6First)
                                .thenComparingInt(address -> address.hashCode() ^ SHUFFLE_SEED))
                .toList();
    }

    private static boolean isIpv6(SocketAddress address) {
        return address instanceof InetSocketAddress host
                && host.getAddress() instanceof Inet6Address;
    }

    private boolean needsLookup(Endpoint endpoint) {
        return RouteResolver.needsLookup(endpoint, routes.proxyFor(endpoint, /* isSecure= */ true));
    }

    private final class Resolver extends NameResolver {
        private volatile @Nullable Listener2 listener;

        /** The lists whose names are being resolved. */
        private final Set<List<Endpoint>> resolving = ConcurrentHashMap.newKeySet();

        @Override
        public String getServiceAuthority() {
            return current().getFirst().authority();
        }

        @Override
        public void start(Listener2 channelListener) {
            listener = channelListener;
            resolveAndPublish();
        }

        @Override
        public void refresh() {
            resolveAndPublish();
        }

        /**
         * Resolves all names again and passes the addresses to the channel. Names are resolved on
         * another thread, because that may block.
         */
        void resolveAndPublish() {
            List<Endpoint> all = current();
            if (all.stream().noneMatch(EndpointList.this::needsLookup)) {
                lookUp(all);
            } else if (resolving.add(all)) {
                tasks.execute(() -> lookUp(all));
            }
        }

        /**
         * Resolves the names and publishes the result. It holds no lock meanwhile, so that a
         * hanging lookup does not delay the lookup of a newer list.
         */
        private void lookUp(List<Endpoint> all) {
            List<EquivalentAddressGroup> groups;
            try {
                groups = all.stream().map(EndpointList.this::resolve).toList();
            } finally {
                resolving.remove(all);
            }
            publish(all, groups);
        }

        /**
         * Passes resolved addresses to the channel, unless the list was replaced during the lookup.
         */
        private synchronized void publish(List<Endpoint> all, List<EquivalentAddressGroup> groups) {
            Listener2 channelListener = listener;
            if (channelListener != null && all.equals(current())) {
                lastKnownAddresses.keySet().retainAll(all);
                channelListener.onResult(
                        ResolutionResult.newBuilder()
                                .setAddressesOrError(StatusOr.fromValue(groups))
                                .build());
            }
        }

        @Override
        public void shutdown() {
            listener = null;
            synchronized (EndpointList.this) {
                resolvers.remove(this);
            }
        }
    }
}

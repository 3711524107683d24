package dev.plinth.client.engine;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.StatusOr;
import java.net.SocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The list of servers for the channel. The channel always gets the whole list, and gets it again
 * after every change, so that it can spread calls over all servers that respond.
 */
public final class EndpointList extends NameResolver.Factory {
    static final String SCHEME = "endpoints";

    private final Executor tasks;
    private final List<Resolver> resolvers = new ArrayList<>();
    private final Endpoint.Lookup names;

    /**
     * The last known addresses of each server. They stay in use while the name service fails, which
     * must not end connections that work.
     */
    private final Map<Endpoint, List<SocketAddress>> known = new ConcurrentHashMap<>();

    private List<Endpoint> endpoints;

    EndpointList(List<Endpoint> endpoints, Executor tasks, Endpoint.Lookup names) {
        this.tasks = tasks;
        this.names = names;
        this.endpoints = List.copyOf(endpoints);
    }

    /** The servers in use. */
    public synchronized List<Endpoint> current() {
        return endpoints;
    }

    /** Uses other servers from now on. */
    public void replace(List<Endpoint> now) {
        List<Resolver> told;
        synchronized (this) {
            endpoints = List.copyOf(now);
            told = List.copyOf(resolvers);
        }
        told.forEach(Resolver::tell);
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

    private EquivalentAddressGroup resolved(Endpoint endpoint) {
        try {
            List<SocketAddress> found = endpoint.sockets(names);
            known.put(endpoint, found);
            return endpoint.group(found);
        } catch (UnknownHostException _) {
            List<SocketAddress> last = known.get(endpoint);
            return endpoint.group(last == null ? List.of(endpoint.unresolved()) : last);
        }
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
        public void start(Listener2 told) {
            listener = told;
            tell();
        }

        @Override
        public void refresh() {
            tell();
        }

        /**
         * Resolves all names again and passes the addresses to the channel. Names are resolved on
         * another thread, because that may block.
         */
        void tell() {
            List<Endpoint> all = current();
            if (all.stream().noneMatch(Endpoint::hasName)) {
                lookUp(all);
            } else if (resolving.add(all)) {
                tasks.execute(() -> lookUp(all));
            }
        }

        /** Holds no lock while it resolves, so that a lookup that hangs delays no other list. */
        private void lookUp(List<Endpoint> all) {
            List<EquivalentAddressGroup> groups;
            try {
                groups = all.stream().map(EndpointList.this::resolved).toList();
            } finally {
                resolving.remove(all);
            }
            publish(all, groups);
        }

        /** An old list must never replace a newer one. */
        private synchronized void publish(List<Endpoint> all, List<EquivalentAddressGroup> groups) {
            Listener2 told = listener;
            if (told != null && all.equals(current())) {
                known.keySet().retainAll(all);
                told.onResult(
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

package dev.plinth.client.naming;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchItem;
import dev.plinth.client.recipes.Mirror;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Lets grpc-java channels find services by {@code etcd:///SERVICE} and follow their instances as
 * they come and go. Register it with {@code NameResolverRegistry.getDefaultRegistry().register(new
 * EtcdNameResolverProvider(client))}. The client must stay open as long as the channels are.
 */
public final class EtcdNameResolverProvider extends NameResolverProvider {
    private static final String SCHEME = "etcd";

    private final PlinthClient client;

    /** Creates a provider that looks services up with this client. */
    public EtcdNameResolverProvider(PlinthClient client) {
        this.client = client;
    }

    @Override
    protected boolean isAvailable() {
        return true;
    }

    @Override
    protected int priority() {
        // gRPC's default.
        return 5;
    }

    @Override
    public String getDefaultScheme() {
        return SCHEME;
    }

    @Override
    public Collection<Class<? extends SocketAddress>> getProducedSocketAddressTypes() {
        return Set.of(InetSocketAddress.class);
    }

    @Override
    public @Nullable NameResolver newNameResolver(URI target, NameResolver.Args args) {
        String path = target.getPath();
        return SCHEME.equals(target.getScheme()) && path != null && path.length() > 1
                ? new Resolver(path.substring(1))
                : null;
    }

    /** Follows the instances of one service for one channel, on a virtual thread. */
    private final class Resolver extends NameResolver {
        private final String service;
        private final ServiceDirectory directory;
        private volatile @Nullable Listener2 listener;
        private volatile @Nullable Thread watchThread;
        private volatile @Nullable AddressPublisher publisher;

        Resolver(String service) {
            this.service = service;
            this.directory = new ServiceDirectory(client, service);
        }

        @Override
        public String getServiceAuthority() {
            return service;
        }

        @Override
        public void start(Listener2 channelListener) {
            AddressPublisher newPublisher = new AddressPublisher(channelListener);
            listener = channelListener;
            publisher = newPublisher;
            watchThread =
                    Thread.ofVirtual()
                            .name("plinth-client-resolver")
                            .start(() -> follow(channelListener, newPublisher));
        }

        /**
         * Resolves the host names again, because their addresses may have changed. If an error has
         * ended the watch, this restarts the watch instead. The channel calls this when it loses a
         * connection, and some time after each error.
         */
        @Override
        public void refresh() {
            Listener2 channelListener = listener;
            Thread thread = watchThread;
            AddressPublisher currentPublisher = publisher;
            if (channelListener == null || thread == null || currentPublisher == null) {
                return;
            }
            if (thread.isAlive()) {
                // Name lookups may block, and the channel's thread must not block.
                Thread.ofVirtual().name("plinth-client-lookup").start(currentPublisher::refresh);
            } else {
                start(channelListener);
            }
        }

        private void follow(Listener2 channelListener, AddressPublisher sink) {
            try {
                Mirror.follow(client, directory.keys(), sink);
            } catch (EtcdException.Cancelled _) {
                // The resolver was shut down, or the client was closed.
            } catch (EtcdException e) {
                channelListener.onError(
                        Status.UNAVAILABLE
                                .withDescription("etcd:///" + service + ": " + e.getMessage())
                                .withCause(e));
            }
        }

        @Override
        public void shutdown() {
            Thread running = watchThread;
            if (running != null) {
                running.interrupt();
            }
        }
    }

    /**
     * Passes the addresses of all instances to the channel after every change. Any thread may use
     * it.
     */
    private static final class AddressPublisher implements Mirror.Sink {
        private final NameResolver.Listener2 listener;
        private final Map<Bytes, String> addresses = new TreeMap<>();

        /**
         * False while {@link Mirror} is still listing the keys, so that addresses may be missing.
         */
        private boolean isComplete;

        AddressPublisher(NameResolver.Listener2 listener) {
            this.listener = listener;
        }

        @Override
        public synchronized void begin(long revision) {
            isComplete = false;
            addresses.clear();
        }

        @Override
        public synchronized void item(KeyValue item) {
            Optional<String> address = ServiceDirectory.parseAddress(item.value());
            if (address.isPresent()) {
                addresses.put(item.key(), address.get());
            } else {
                addresses.remove(item.key());
            }
        }

        @Override
        public synchronized void complete(long revision) {
            isComplete = true;
            publishAddresses();
        }

        @Override
        public synchronized void change(WatchItem change) {
            switch (change) {
                case WatchItem.Put put -> item(put.now());
                case WatchItem.Delete delete -> addresses.remove(delete.key());
            }
            publishAddresses();
        }

        /** Resolves the host names again. */
        synchronized void refresh() {
            if (isComplete) {
                publishAddresses();
            }
        }

        private void publishAddresses() {
            List<EquivalentAddressGroup> groups = new ArrayList<>();
            for (String address : addresses.values()) {
                socketAddress(address)
                        .ifPresent(socket -> groups.add(new EquivalentAddressGroup(socket)));
            }
            listener.onResult(
                    NameResolver.ResolutionResult.newBuilder()
                            .setAddressesOrError(StatusOr.fromValue(groups))
                            .build());
        }

        private static Optional<SocketAddress> socketAddress(String text) {
            int colon = text.lastIndexOf(':');
            try {
                return colon < 1
                        ? Optional.empty()
                        : Optional.of(
                                new InetSocketAddress(
                                        text.substring(0, colon),
                                        Integer.parseInt(text.substring(colon + 1))));
            } catch (IllegalArgumentException _) {
                return Optional.empty();
            }
        }
    }
}

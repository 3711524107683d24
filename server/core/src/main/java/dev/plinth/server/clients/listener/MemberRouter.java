package dev.plinth.server.clients.listener;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Routes the connections of a member's client ports to the main store, until an extension such as
 * the keyspaces installs another router, the <i>delegate</i>. It also keeps track of the main
 * store's connections. Thread-safe.
 */
public final class MemberRouter implements Router {
    private final Set<Channel> mainConnections = new HashSet<>();
    private final ConnectionCharges charges;
    private volatile @Nullable Destination mainStore;
    private volatile @Nullable Router delegate;

    /**
     * @param charges for the main store's connections. A delegate limits all others itself,
     *     including those in their handshake
     */
    public MemberRouter(ConnectionCharges charges) {
        this.charges = charges;
    }

    /**
     * Sets the main store's destination. Call this before the ports are opened, or before a
     * delegate chooses that store.
     */
    public void setMainStore(Destination store) {
        mainStore = store;
    }

    /**
     * Lets another router decide from now on. Returns the connections that were routed already. The
     * new router will not be asked about them.
     */
    public synchronized List<Channel> delegateTo(Router next) {
        delegate = next;
        return mainConnections();
    }

    /** The open connections of the main store, whichever router has chosen it. */
    public synchronized List<Channel> mainConnections() {
        return List.copyOf(mainConnections);
    }

    @Override
    public void accepted(Channel connection, boolean hasTls) {
        Router next = delegate;
        if (next == null) {
            charges.addAccepted(connection, hasTls);
        } else {
            next.accepted(connection, hasTls);
        }
    }

    @Override
    public void route(Channel connection, Consumer<Destination> serve) {
        Router next;
        synchronized (this) {
            next = delegate;
            if (next == null) {
                remember(connection);
            }
        }
        if (next == null) {
            charges.addBuffers(connection);
            serve.accept(Objects.requireNonNull(mainStore));
            return;
        }
        next.route(
                connection,
                chosen -> {
                    if (chosen.equals(mainStore)) {
                        remember(connection);
                        charges.addBuffers(connection);
                        charges.add(
                                connection,
                                /* hasTls= */ connection.pipeline().get(SslHandler.class) != null);
                    } else {
                        ConnectionCharges.remove(connection);
                    }
                    serve.accept(chosen);
                });
    }

    private synchronized void remember(Channel connection) {
        mainConnections.add(connection);
        var _ = connection.closeFuture().addListener(_ -> forget(connection));
    }

    private synchronized void forget(Channel connection) {
        mainConnections.remove(connection);
    }
}

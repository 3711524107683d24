package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.routing.ClientInfo;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * What {@link KeyspaceService} needs to know about this member's client ports. Any thread may use
 * it.
 */
public interface ClientListeners {
    /**
     * The TLS server name that a client has asked for, and the name in its certificate. A name that
     * the client lacks is empty.
     */
    record Names(String serverName, String clientName) {}

    boolean hasTls();

    boolean verifiesCertificates();

    /** Why a keyspace cannot have this port; null if it can. */
    @Nullable String whyPortIsUnavailable(int port);

    /** Why a keyspace's port is not open; null if it is. */
    @Nullable String whyPortIsNotOpen(int port);

    /**
     * Whether a keyspace has reached its limit of connections on this member. The default is for
     * tests, and {@link MemberListeners} overrides it.
     */
    default boolean isAtConnectionLimit(long clusterId) {
        return false;
    }

    /**
     * Returns the names of the clients that are connected to the main store, but that the catalog
     * {@code next} would refuse or route to another store.
     */
    List<Names> clientsLockedOutBy(Catalog next);

    /** Returns the port and the names of each open connection to a keyspace. */
    List<ClientInfo> tenantConnections();

    /** Completes when the open ports and connections match the current catalog. */
    CompletionStage<Void> whenMatchingCatalog();
}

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
    @Nullable String portObstacle(int port);

    /** Why a keyspace's port is not open; null if it is. */
    @Nullable String portTrouble(int port);

    /**
     * Whether a keyspace has reached its limit of connections on this member. The default is for
     * tests, and {@link MemberListeners} overrides it.
     */
    default boolean isFull(long clusterId) {
        return false;
    }

    /**
     * Returns the names of the main store's open connections that the catalog {@code next} would
     * refuse, or lead elsewhere.
     */
    List<Names> lockedOut(Catalog next);

    /** Returns the port and the names of each open connection to a keyspace. */
    List<ClientInfo> tenants();

    /** Completes when the open ports and connections match the current catalog. */
    CompletionStage<Void> settled();
}

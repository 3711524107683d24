package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.routing.ClientInfo;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** What {@link KeyspaceService} needs to know about this member's client ports. Any thread. */
public interface ClientListeners {
    /** The names with which a client has connected. Each is empty if it has none. */
    record Names(String serverName, String clientName) {}

    boolean hasTls();

    boolean verifiesCertificates();

    /** Why a keyspace cannot have this port; null if it can. */
    @Nullable String portObstacle(int port);

    /** Why a keyspace's port is not open; null if it is. */
    @Nullable String portTrouble(int port);

    /** Whether a keyspace gets no further connection on this member. */
    default boolean isFull(long clusterId) {
        return false;
    }

    /** The main store's open connections that this catalog would refuse, or lead elsewhere. */
    List<Names> lockedOut(Catalog next);

    /** The port and the names with which each open connection of a keyspace has come in. */
    List<ClientInfo> tenants();

    /** Completes when the ports follow the catalog as it is now. */
    CompletionStage<Void> settled();
}

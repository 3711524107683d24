package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.lifecycle.StartException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Holds the gRPC and HTTP services that a keyspace's replica offers its clients, the
 * <em>tenant</em>. The services are built at their first use, and their timers run only while a
 * client is connected. Thread-safe.
 */
final class TenantServices {
    private final Replica replica;
    private final ClientPorts ports;
    private @Nullable StoreServices services;
    private @Nullable Runnable stopTimers;
    private int connections;

    TenantServices(Replica replica, ClientPorts ports) {
        this.replica = replica;
        this.ports = ports;
    }

    /** Whether these are the services of this very replica, and not of an earlier start of it. */
    boolean belongTo(@Nullable Replica other) {
        return replica.equals(other);
    }

    synchronized StoreServices get() throws StartException {
        if (services == null) {
            services =
                    ports.servicesOf(
                            new StoreServices.Store(
                                    replica.services(),
                                    replica.watchdog(),
                                    replica.extensionCalls(),
                                    Map.of(),
                                    TenantMethods::guard));
        }
        return services;
    }

    /**
     * Counts a new connection, and returns the services. Unless this throws, {@link
     * #removeConnection} must follow.
     */
    synchronized StoreServices addConnection() throws StartException {
        StoreServices built = get();
        if (connections == 0) {
            stopTimers = built.startTimers();
        }
        connections++;
        return built;
    }

    synchronized void removeConnection() {
        connections--;
        if (connections == 0 && stopTimers != null) {
            stopTimers.run();
            stopTimers = null;
        }
    }
}

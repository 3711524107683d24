package dev.plinth.server.boot.extension;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.clients.status.MetricsHttp;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.lifecycle.StartException;
import io.netty.channel.Channel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * A member's listeners for clients, for an extension that serves further stores (keyspaces) beside
 * the main store. Any thread.
 */
public interface ClientPorts {
    /** The services of the main store; null until shortly before its ports accept connections. */
    @Nullable StoreServices mainServices();

    /** Completes when {@link #mainServices} is no longer null, which may never happen. */
    CompletionStage<?> mainServicesReady();

    /**
     * Builds the services of another store, without the HTTP paths that concern the whole process.
     */
    StoreServices servicesOf(StoreServices.Store store) throws StartException;

    /** The open connections that the main store serves. */
    List<Channel> mainConnections();

    /**
     * Lets a router choose the store for each further connection to the member's client ports.
     *
     * @return the connections that are open already, which the router does not get to see
     */
    List<Channel> routeWith(Router router);

    /**
     * Accepts connections on the member's client ports before the main store is served. Call {@link
     * #routeWith} first, with a router that expects {@link #mainServices} to be null. This blocks
     * briefly.
     */
    void listenEarly(MemoryBudget memory);

    /** From now on, assigns only a few clients to the event loop that serves the other members. */
    void limitClientsOnPeerLoop();

    /**
     * Sets a filter that gets each further request to the metrics ports before the usual handler.
     */
    void setMetricsFilter(MetricsHttp.Interceptor filter);

    /**
     * Opens one more port for gRPC and HTTP, with the member's TLS if the URL asks for TLS. This
     * blocks briefly, and so does closing it. It closes with the member at the latest.
     */
    AutoCloseable listen(ListenUrl url, Router router, MemoryBudget memory) throws IOException;

    /** Why the member's configuration rules out one more port with this number; otherwise null. */
    @Nullable String whyPortUnavailable(int port);

    /** How many connections all client ports may have together. */
    int connectionsMax();

    /** Whether a client URL uses TLS. */
    boolean hasTls();

    /** Whether the clients of a URL with TLS must show a certificate. */
    boolean verifiesCertificates();
}

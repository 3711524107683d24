package dev.plinth.server.replication.peer.http;

import dev.plinth.server.observability.Log;

/** Handles the HTTP requests that other members send to the peer port. */
public interface PeerRequests {
    /** Starts handling a request, on the connection's event loop. */
    RequestBody route(PeerExchange exchange);

    /** The log for failed connections. */
    Log log();
}

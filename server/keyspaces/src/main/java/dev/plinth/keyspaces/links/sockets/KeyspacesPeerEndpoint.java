package dev.plinth.keyspaces.links.sockets;

import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.RequestBody;
import org.jspecify.annotations.Nullable;

/**
 * Serves {@link PeerRoute#KEYSPACES} on the peer port, by passing each request to the endpoint that
 * the {@link SharedNetwork} has set. While none is set, it responds with 404, like a member that
 * knows no keyspaces.
 */
public final class KeyspacesPeerEndpoint implements PeerRouter.Endpoint {
    static final String PREFIX = "/plinth/keyspaces/";

    private volatile PeerRouter.@Nullable Endpoint target;

    void setTarget(PeerRouter.@Nullable Endpoint endpoint) {
        target = endpoint;
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        PeerRouter.Endpoint endpoint = target;
        return endpoint == null ? notFound(exchange) : endpoint.begin(exchange);
    }

    static RequestBody notFound(PeerExchange exchange) {
        return RequestBody.discardThen(() -> exchange.refuse(404, PeerExchange.NO_SUCH_PATH));
    }
}

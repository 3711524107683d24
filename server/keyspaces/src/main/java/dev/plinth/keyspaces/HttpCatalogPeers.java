package dev.plinth.keyspaces;

import dev.plinth.keyspaces.controller.CatalogPeers;
import dev.plinth.keyspaces.controller.ControllerState;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * The HTTP client and the server of {@link PeerRoute#CATALOG}, with which one member asks another
 * for a report on its catalog and on its replica of one keyspace.
 */
record HttpCatalogPeers(PeerHttp http) implements CatalogPeers {
    private static final String KEYSPACE_HEADER = "X-Plinth-Keyspace";
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final int RESPONSE_BYTES_MAX = 4 << 20;

    @Override
    public CompletionStage<Response> ask(String peerUrl, long clusterId) {
        return http.get(
                        PeerUrl.of(peerUrl),
                        PeerRoute.CATALOG.route().paths().getFirst(),
                        headers -> headers.set(KEYSPACE_HEADER, MemberIds.text(clusterId)),
                        TIMEOUT_NANOS,
                        RESPONSE_BYTES_MAX)
                .thenApply(response -> new Response(response.status(), response.text()));
    }

    /** Answers another member's {@link #ask} with this member's report. */
    static RequestBody serve(ControllerState controllerState, PeerExchange exchange) {
        return RequestBody.discardThen(() -> {
            String id = exchange.headers().get(KEYSPACE_HEADER, "0");
            if (!exchange.method().equals("GET")) {
                exchange.refuseMethod("GET");
            } else if (!id.matches("[0-9a-f]{1,16}")) {
                exchange.refuse(400, KEYSPACE_HEADER + " must be a cluster ID");
            } else {
                exchange.respond(
                        200,
                        PeerExchange.JSON,
                        controllerState.report(MemberIds.parse(id)).toJson());
            }
        });
    }
}

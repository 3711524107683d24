package dev.plinth.steward.survey;

import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Sends HTTP requests to the peer ports of other members. Any thread; nothing blocks. */
public interface Peers {
    /**
     * A complete response.
     *
     * @param clusterId the value of the header with the cluster's ID; empty if there is none
     */
    record Response(int status, String text, String clusterId) {
        public Response(int status, String text) {
            this(status, text, "");
        }
    }

    /**
     * Sends a POST if there is a body, and otherwise a GET. Fails if there is no response in time.
     */
    CompletableFuture<Response> send(
            String url, PeerRoute route, @Nullable String body, long timeoutNanos);
}

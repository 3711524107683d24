package dev.plinth.keyspaces.controller;

import java.util.concurrent.CompletionStage;

/** Asks other members for their {@link CatalogReport}. */
public interface CatalogPeers {
    /** An HTTP response. With the status 200, its text is the report in JSON. */
    record Response(int status, String text) {}

    /**
     * Asks the member at {@code peerUrl} for its report. The result fails if there is no response
     * within a few seconds.
     *
     * @param clusterId the keyspace whose replica to report on; 0 for none
     */
    CompletionStage<Response> ask(String peerUrl, long clusterId);
}

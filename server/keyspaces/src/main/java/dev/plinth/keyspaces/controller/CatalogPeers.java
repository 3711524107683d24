package dev.plinth.keyspaces.controller;

import java.util.concurrent.CompletionStage;

/** Asks other members for their {@link CatalogReport}. */
public interface CatalogPeers {
    record Response(int status, String text) {}

    /**
     * Fails if there is no response within a few seconds.
     *
     * @param clusterId the keyspace whose replica to report on; 0 for none
     */
    CompletionStage<Response> ask(String peerUrl, long clusterId);
}

package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.tls.HandshakeCounts;

/**
 * What the member in this process serves at one moment.
 *
 * @param isServing whether it has begun to serve clients
 * @param tlsClients the handshakes on its client ports
 * @param keyspaces the stores besides the main one
 */
public record ServingState(
        boolean isServing,
        boolean hasLeader,
        HandshakeCounts.Snapshot tlsClients,
        StoreStates keyspaces) {}

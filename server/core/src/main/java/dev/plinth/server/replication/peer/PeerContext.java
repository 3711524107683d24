package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.walio.io.Clock;

/**
 * Shared by all parts of a peer.
 *
 * @param http sends single requests
 * @param receiver receives messages, and reports of lost ones
 * @param snapshots how to send and receive snapshots
 * @param clock monotonic time
 */
public record PeerContext(
        PeerIdentity self,
        PeerDialer dialer,
        PeerHttp http,
        MessageReceiver receiver,
        SnapshotTransfers snapshots,
        NetworkMetrics metrics,
        Clock clock,
        Log log) {}

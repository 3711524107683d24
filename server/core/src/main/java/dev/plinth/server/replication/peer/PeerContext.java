package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.walio.io.Clock;

/**
 * What the classes that talk to other members have in common: this member's identity, its way to
 * open connections, and where their messages, metrics and log lines go.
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

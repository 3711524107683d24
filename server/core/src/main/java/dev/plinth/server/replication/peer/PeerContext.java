package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.walio.io.Clock;

/**
 * Holds what the classes that talk to other members share: this member's identity, its way to open
 * connections, and where their messages, metrics and log lines go.
 *
 * @param http sends single requests
 * @param receiver gets the incoming messages, and the reports of outgoing messages that were lost
 * @param snapshots how to send and receive snapshots
 * @param clock monotonic time
 */
public record PeerContext(
        PeerIdentity self,
        PeerDialer dialer,
        PeerHttp http,
        MessageReceiver receiver,
        SnapshotTransferSettings snapshots,
        NetworkMetrics metrics,
        Clock clock,
        Log log) {}

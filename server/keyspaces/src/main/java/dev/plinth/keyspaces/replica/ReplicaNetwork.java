package dev.plinth.keyspaces.replica;

import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerDialer;

/** Connects replicas with those of the same keyspace on other members. */
public interface ReplicaNetwork {
    /** One replica's access to the network. */
    interface Attachment {
        PeerTransport transport();

        /**
         * Returns a dialer whose requests reach the same keyspace's replica on the other member.
         */
        PeerDialer dialer();

        /**
         * Serves the requests that the keyspace's other replicas send to this route. Raft's
         * messages and snapshots need no endpoint.
         */
        void serve(PeerRoute route, PeerRouter.Endpoint endpoint);

        /**
         * Says whether a client waits for this replica. While one does, the links ask the other
         * members to start this keyspace's replicas before others. The default does nothing.
         */
        default void setAwaited(boolean isAwaited) {}
    }

    /**
     * Connects a replica. Call this before its loops start.
     *
     * @param parts detaches the replica when it stops
     */
    Attachment attach(
            MemberContext context, OpenedStorage engine, MemberCore core, RunningParts parts);
}

package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.links.LinkedReplica;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.origin.OriginStore;
import java.util.function.BooleanSupplier;

/**
 * Keeps apart the replicas of two restores of one keyspace. They have the same IDs, so raft would
 * take their different logs for one.
 */
final class ReplicaOrigin {
    static final String OUTVOTED =
            "its files stem from another restore than those of most other replicas";

    private ReplicaOrigin() {}

    /**
     * Lets a replica and its peers compare their origins. Call this before its loops start.
     *
     * @return tells whether most voters have another origin, so that the replica can never serve
     */
    static BooleanSupplier connect(
            OriginStore origin, OpenedMember opened, PeerTransport transport) {
        if (!(transport instanceof LinkedReplica peers)) {
            return () -> false;
        }
        LocalMember member = opened.consensus().member();
        peers.compareOriginsWith(origin::current);
        origin.completeWhileApplying(() -> peers.originOf(member.leaderId()));
        return () ->
                origin.current().base() != 0
                        && Quorum.isMajority(
                                opened.membership().view().confState().voters(),
                                peers::hasOtherOrigin);
    }
}

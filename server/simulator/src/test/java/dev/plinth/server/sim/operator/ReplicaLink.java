package dev.plinth.server.sim.operator;

import dev.plinth.keyspaces.links.LinkedReplica;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.raft.Message;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.state.cluster.ClusterMember;
import org.jspecify.annotations.Nullable;

/** Attaches a replica to its member's real links, and carries its snapshots. */
final class ReplicaLink implements ReplicaNetwork.Attachment, LinkedReplica.Snapshots {
    private final MemberProcess process;
    private final MemberCore core;
    private final long clusterId;
    private final LinkedReplica linked;
    private boolean isClosed;

    ReplicaLink(MemberProcess process, Links links, MemberCore core, Log log, RunningParts parts) {
        this.process = process;
        this.core = core;
        Consensus consensus = core.consensus();
        clusterId = consensus.member().clusterId();
        consensus.allowQuiescence();
        linked =
                links.attach(
                        clusterId, consensus.member().memberId(), consensus.receiver(), this, log);
        process.keyspaces().attached().put(clusterId, this);
        parts.onClose(
                "links",
                () -> {
                    isClosed = true;
                    linked.close();
                });
    }

    @Override
    public PeerTransport transport() {
        return linked;
    }

    /** A replica would use it only for leases and hashes, which no client here asks for. */
    @Override
    public PeerDialer dialer() {
        return PeerRequestsInMemory.dialer(process.machine);
    }

    @Override
    public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {}

    @Override
    public boolean offer(Message message, long memberId) {
        ClusterMember member = process.main().membership().view().members().get(memberId);
        MemberProcess other =
                member == null
                        ? null
                        : process.world.processAt(process.machine, member.peerUrls().getFirst());
        if (other == null || !other.isListening()) {
            return false;
        }
        Snapshots.send(process, core, message, () -> destination(other, message), other);
        return true;
    }

    private @Nullable MemberCore destination(MemberProcess other, Message message) {
        ReplicaLink there = other.keyspaces().attached().get(clusterId);
        return isClosed || there == null || there.isClosed || !there.linked.filter().admits(message)
                ? null
                : there.core;
    }
}

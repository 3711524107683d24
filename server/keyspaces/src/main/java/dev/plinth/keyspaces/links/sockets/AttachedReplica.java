package dev.plinth.keyspaces.links.sockets;

import dev.plinth.keyspaces.links.LinkedReplica;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.raft.Message;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.PeerContext;
import dev.plinth.server.replication.peer.SnapshotSender;
import dev.plinth.server.replication.peer.SnapshotTransferSettings;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.SnapshotEndpoint;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * One replica's part of the {@link SharedNetwork}: its raft transport, its transfers of snapshots,
 * and its HTTP paths on the peer port, below {@code /plinth/keyspaces/CLUSTER-ID}. Any thread may
 * use it.
 */
final class AttachedReplica
        implements ReplicaNetwork.Attachment, PeerRouter.Endpoint, LinkedReplica.Snapshots {
    /** What the network needs of a replica. */
    record Parts(
            PeerIdentity self,
            MessageReceiver receiver,
            SnapshotSource source,
            SnapshotSink sink,
            NetworkMetrics metrics,
            Log log) {}

    /**
     * What all replicas share.
     *
     * @param sendExecutor runs the transfers of snapshots to other members
     * @param receiveExecutor writes the snapshots that arrive. If it shared a limit with {@code
     *     sendExecutor}, two members could wait for each other
     */
    record Shared(
            Links links,
            Supplier<ClusterView> members,
            PeerDialer dialer,
            long snapshotBytesPerSecond,
            Executor sendExecutor,
            Executor receiveExecutor,
            Clock clock) {}

    private final Shared shared;
    private final GuardedFiles files;
    private final LinkedReplica transport;
    private final PeerContext sendContext;
    private final SnapshotEndpoint snapshotEndpoint;
    private final Map<Long, SnapshotSender> senders = new ConcurrentHashMap<>();
    private final Map<PeerRoute, PeerRouter.Endpoint> endpoints = new ConcurrentHashMap<>();

    AttachedReplica(Parts parts, Shared shared) {
        PeerIdentity self = parts.self();
        this.shared = shared;
        this.files = new GuardedFiles(parts.source(), parts.sink());
        this.transport =
                shared.links()
                        .attach(
                                self.clusterId(),
                                self.memberId(),
                                parts.receiver(),
                                this,
                                parts.log());
        this.sendContext = newPeerContext(parts, shared.sendExecutor());
        this.snapshotEndpoint =
                new SnapshotEndpoint(
                        newPeerContext(parts, shared.receiveExecutor()), transport.filter(), files);
    }

    private PeerContext newPeerContext(Parts parts, Executor threads) {
        PeerDialer dialer =
                shared.dialer()
                        .withPathPrefix(
                                KeyspacesPeerEndpoint.PREFIX
                                        + MemberIds.text(parts.self().clusterId()));
        // The rate is fixed. It does not adapt to the keyspace's commits, because these do not show
        // how much a transfer slows the other keyspaces.
        SnapshotTransferSettings transfers =
                new SnapshotTransferSettings(
                        this::pinSnapshot,
                        shared.snapshotBytesPerSecond(),
                        /* commits= */ null,
                        threads);
        return new PeerContext(
                parts.self(),
                dialer,
                new PeerHttp(dialer),
                parts.receiver(),
                transfers,
                parts.metrics(),
                shared.clock(),
                parts.log());
    }

    /**
     * Takes the snapshot to send, unless its receiver is disconnected. Hundreds of transfers may
     * have waited for a member that is gone by now.
     */
    private SnapshotSource.PinnedSnapshot pinSnapshot(Message message) throws IOException {
        if (transport.connectedSinceNanos(message.to()).isEmpty()) {
            throw new IOException("the receiver is not connected");
        }
        return files.pin(message);
    }

    @Override
    public PeerTransport transport() {
        return transport;
    }

    @Override
    public PeerDialer dialer() {
        return sendContext.dialer();
    }

    @Override
    public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {
        endpoints.put(route, endpoint);
    }

    @Override
    public void setAwaited(boolean isAwaited) {
        transport.setAwaited(isAwaited);
    }

    /**
     * Starts to send a snapshot to the replica on the member {@code memberId}. Returns false if the
     * transfer cannot start.
     */
    @Override
    public boolean offer(Message message, long memberId) {
        ClusterMember member = shared.members().get().members().get(memberId);
        if (member == null) {
            return false;
        }
        senders.keySet().removeAll(transport.removedIds());
        SnapshotSender sender =
                senders.computeIfAbsent(
                        message.to(),
                        id -> SnapshotSender.standalone(id, member.peerUrls(), sendContext));
        sender.updateUrls(member.peerUrls());
        return sender.offer(message);
    }

    @Override
    public void reconnected(long replicaId) {
        SnapshotSender sender = senders.get(replicaId);
        if (sender != null) {
            sender.receiverReconnected();
        }
    }

    /**
     * Handles a request for this replica. The caller has removed the prefix and the cluster ID from
     * its path.
     */
    @Override
    public RequestBody begin(PeerExchange exchange) {
        PeerRoute route = PeerRoute.of(exchange.path());
        if (route == PeerRoute.SNAPSHOT) {
            return beginSnapshot(exchange);
        }
        PeerRouter.Endpoint endpoint = route == null ? null : endpoints.get(route);
        return endpoint == null
                ? KeyspacesPeerEndpoint.notFound(exchange)
                : endpoint.begin(exchange);
    }

    private RequestBody beginSnapshot(PeerExchange exchange) {
        if (!exchange.method().equals("POST") && !exchange.method().equals("GET")) {
            return RequestBody.discardThen(() -> exchange.refuseMethod("POST"));
        }
        String refusal =
                PeerHeaders.reasonToRefuse(
                        exchange.headers(), sendContext.self(), sendContext.log());
        return refusal == null
                ? snapshotEndpoint.begin(exchange)
                : RequestBody.discardThen(() -> exchange.refuse(412, refusal));
    }

    /** Closes the transport, and waits until no transfer uses the replica's files. */
    void close() {
        transport.close();
        files.close();
    }
}

package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.MessageFilter;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.PeerContext;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.snapshot.SnapshotSink;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds the endpoint for an HTTP request on the peer port, using {@link PeerRoute}. */
public final class PeerRouter implements PeerRequests {
    /** Handles the requests for one path, or for everything below a path. */
    public interface Endpoint {
        RequestBody begin(PeerExchange exchange);
    }

    private final PeerIdentity self;
    private final MessageFilter filter;
    private final RaftEndpoint pipeline;
    private final StreamEndpoint streams;
    private final SnapshotEndpoint snapshots;
    private final MemberEndpoints members;
    private final @Nullable LeaseEndpoint leases;
    private final @Nullable PromotionEndpoint promotions;
    private final @Nullable HashEndpoint hashes;

    private final Map<PeerRoute, Endpoint> extensionEndpoints = new EnumMap<>(PeerRoute.class);

    private final Log log;

    /**
     * @param transport receives raft messages
     * @param members responds to questions about this member and the cluster
     * @param leases renews leases for other members; null to respond with 404
     * @param promotions promotes learners; null to respond with 404
     * @param hashes hashes this member's keys; null to respond with 404
     */
    public PeerRouter(
            NettyPeerTransport transport,
            SnapshotSink snapshots,
            MemberEndpoints members,
            @Nullable LeaseEndpoint leases,
            @Nullable PromotionEndpoint promotions,
            @Nullable HashEndpoint hashes) {
        PeerContext peerContext = transport.peerContext();
        this.self = peerContext.self();
        this.log = peerContext.log();
        this.filter = transport.filter();
        this.pipeline = new RaftEndpoint(transport);
        this.streams = new StreamEndpoint(transport);
        this.snapshots = new SnapshotEndpoint(transport, snapshots);
        this.members = members;
        this.leases = leases;
        this.promotions = promotions;
        this.hashes = hashes;
    }

    /** Adds the endpoint of an extension. Call this before the first request. */
    public void add(PeerRoute route, Endpoint endpoint) {
        extensionEndpoints.put(route, endpoint);
    }

    @Override
    public Log log() {
        return log;
    }

    @Override
    public RequestBody route(PeerExchange exchange) {
        PeerRoute route = PeerRoute.of(exchange.path());
        return switch (route) {
            case PIPELINE -> beginRaft(pipeline, "POST", exchange);
            case SNAPSHOT -> beginRaft(snapshots, "POST", exchange);
            case STREAM -> beginRaft(streams, "GET", exchange);
            case PROBING -> RequestBody.discardThen(() -> members.serveProbe(exchange));
            case MEMBERS, VERSION, DOWNGRADE -> members.begin(exchange);
            case LEASES, LEASES_INTERNAL -> begin(leases, exchange);
            case PROMOTE -> begin(promotions, exchange);
            case HASH -> begin(hashes, exchange);
            case KEYSPACES, STATE, CATALOG, REPLICAS, REPAIR, REJOIN, VOTE, AUTOPILOT, POD ->
                    begin(extensionEndpoints.get(route), exchange);
            case null -> begin(/* endpoint= */ null, exchange);
        };
    }

    private static RequestBody begin(@Nullable Endpoint endpoint, PeerExchange exchange) {
        return endpoint == null
                ? RequestBody.discardThen(() -> exchange.refuse(404, PeerExchange.NO_SUCH_PATH))
                : endpoint.begin(exchange);
    }

    /**
     * Begins a request for a path that carries raft's messages, after checking its method and the
     * sender's cluster and version.
     */
    private RequestBody beginRaft(Endpoint endpoint, String method, PeerExchange exchange) {
        // After a lost connection, a GET asks how much of a snapshot has arrived.
        boolean isResumableSnapshotTransfer =
                endpoint.equals(snapshots) && exchange.headers().contains(PeerHeaders.TRANSFER);
        if (!exchange.method().equals(method)
                && !(isResumableSnapshotTransfer && exchange.method().equals("GET"))) {
            return RequestBody.discardThen(() -> exchange.refuseMethod(method));
        }
        exchange.setResponseHeader(PeerHeaders.CLUSTER, MemberIds.text(self.clusterId()));
        if (endpoint.equals(streams)) {
            exchange.setResponseHeader(PeerHeaders.VERSION, self.release());
            exchange.setResponseHeader(PeerHeaders.ACCESS, PeerHeaders.ACCESS_LEVEL);
            exchange.setResponseHeader(PeerHeaders.ORIGIN, self.origin().get().toString());
        }
        String refusal = PeerHeaders.reasonToRefuse(exchange.headers(), self, log);
        if (refusal != null) {
            return RequestBody.discardThen(() -> exchange.refuse(412, refusal));
        }
        Long sender = PeerHeaders.sender(exchange.headers());
        Origin origin = PeerHeaders.origin(exchange.headers());
        if (sender != null && origin != null && filter.refusesOrigin(sender, origin)) {
            return RequestBody.discardThen(() -> exchange.refuse(412, PeerHeaders.ORIGIN_MISMATCH));
        }
        // Members that run etcd or Plinth up to 0.4.0 do not send the header ACCESS.
        if (!exchange.headers().contains(PeerHeaders.ACCESS) && filter.refusesOlderMembers()) {
            // This text makes the sender log a warning.
            return RequestBody.discardThen(
                    () -> exchange.refuse(412, PeerHeaders.INCOMPATIBLE_VERSION));
        }
        if (sender != null && !filter.isRemoved(sender)) {
            filter.programs().record(sender, PeerHeaders.program(exchange.headers()));
        }
        return endpoint.begin(exchange);
    }
}

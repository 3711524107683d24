package dev.plinth.server.boot;

import dev.plinth.raft.WireForm;
import dev.plinth.server.boot.extension.StartingMember;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.ConnectionCharges;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.replication.consensus.CommitTimes;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.SnapshotTransferSettings;
import dev.plinth.server.replication.peer.endpoints.HashEndpoint;
import dev.plinth.server.replication.peer.endpoints.LeaseEndpoint;
import dev.plinth.server.replication.peer.endpoints.MemberEndpoints;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.PromotionEndpoint;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.tls.PeerSecurity;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Creates this member's connections with the other members from the configuration: the transport,
 * which sends messages, and the listeners on the peer port.
 */
final class PeerPort {
    private final ServerConfig config;
    private final SocketLoops loops;
    private final List<BoundPorts.Port> ports;
    private final SocketTable socketTable;
    private final PeerSecurity security;
    private final NetworkMetrics metrics;
    private final Clock clock;
    private final Log log;

    private final PeerTimeouts timeouts;

    /**
     * Opens outgoing connections. It remembers how each peer was last reached: through the
     * environment's proxy or directly. All dialers share it, so they share that knowledge.
     */
    private final Connector connector;

    /** Decides about gRPC clients on the peer port; see {@link #serveClientsWith}. */
    private volatile Supplier<ListeningSocket.@Nullable ConnectionInitializer> clientSetup =
            () -> null;

    /** The endpoints that extensions have added. */
    private final Map<PeerRoute, PeerRouter.Endpoint> addedEndpoints =
            new EnumMap<>(PeerRoute.class);

    PeerPort(
            ServerConfig config,
            SocketLoops loops,
            BoundPorts ports,
            PeerSecurity security,
            Metrics metrics,
            Clock clock,
            Log log) {
        this.config = config;
        this.loops = loops;
        this.ports = ports.peer();
        this.socketTable = ports.table();
        this.security = security;
        this.metrics = new NetworkMetrics(metrics);
        this.clock = clock;
        this.log = log;
        this.timeouts =
                new PeerTimeouts(
                        logIfTooShort("raft-read-timeout", config.peers().readTimeoutNanos()),
                        logIfTooShort("raft-write-timeout", config.peers().writeTimeoutNanos()));
        this.connector = newConnector(config, loops, log);
    }

    PeerSecurity security() {
        return security;
    }

    /**
     * The address of the first advertised peer URL with an IP address that other machines can
     * reach; null if there is none.
     */
    static @Nullable InetAddress ownAddress(List<ListenUrl> advertised, Log log) {
        for (ListenUrl url : advertised) {
            try {
                InetAddress address = InetAddress.ofLiteral(url.host());
                if (!address.isLoopbackAddress() && !address.isAnyLocalAddress()) {
                    log.info("setting member local address", "LocalAddr", address.getHostAddress());
                    return address;
                }
            } catch (IllegalArgumentException _) {
                // A host name may stand for several of the machine's addresses.
            }
        }
        log.warn(
                "unable to set a member local address due to lack of suitable local addresses",
                "advertise-peer-urls",
                ListenUrl.texts(advertised));
        return null;
    }

    /**
     * Returns the timeout unchanged, and logs a line if it is too short. {@link PeerTimeouts}
     * raises it to the minimum.
     */
    private long logIfTooShort(String flag, long nanos) {
        if (nanos < PeerTimeouts.NANOS_MIN) {
            log.info(
                    flag
                            + " increased to minimum value: "
                            + GoDuration.format(PeerTimeouts.NANOS_MIN));
        }
        return nanos;
    }

    /** Creates the part that opens connections to other members. */
    PeerDialer dialer() {
        return new PeerDialer(loops.peerLoop(), connector, security.dialing(), timeouts);
    }

    /** Creates a dialer for a process whose member has not started. */
    static PeerDialer newDialer(
            ServerConfig config, SocketLoops loops, PeerSecurity security, Log log) {
        return new PeerDialer(
                loops.peerLoop(),
                newConnector(config, loops, log),
                security.dialing(),
                PeerTimeouts.DEFAULT);
    }

    private static Connector newConnector(ServerConfig config, SocketLoops loops, Log log) {
        InetAddress localAddress =
                config.gates().isOn(Gate.SET_MEMBER_LOCAL_ADDR)
                        ? ownAddress(config.cluster().advertisePeer(), log)
                        : null;
        // Like in etcd: an election timeout and one second.
        long connectMillis = config.raft().electionMillis() + 1000;
        Sockets types =
                new Sockets(
                        loops.socketChannel(),
                        loops.socketChannel() == EpollSocketChannel.class
                                ? EpollDomainSocketChannel.class
                                : NioDomainSocketChannel.class,
                        (int) Math.min(Integer.MAX_VALUE, connectMillis),
                        localAddress);
        // If the proxy in the environment fails, the connector tries the peer directly. etcd would
        // give up, but proxy variables that are meant for the backup must not split a cluster.
        return new Connector(
                RouteResolver.of(System.getenv()),
                types,
                why -> log.warn("reached a peer without the proxy", "error", why));
    }

    /**
     * Creates the transport. It does not know any other members yet.
     *
     * @param version the version of etcd that the member acts as at its start. Every version reads
     *     every encoding, so the transport need not follow an upgrade
     * @param commits how long commits take. Unless the rate is fixed, the transfer of a snapshot
     *     may exceed its rate limit as long as it does not delay commits
     * @param transfers runs the transfers of snapshots, in both directions
     */
    NettyPeerTransport transport(
            Membership membership,
            Supplier<Origin> origin,
            CompatVersion version,
            MessageReceiver receiver,
            SnapshotSource snapshots,
            CommitTimes commits,
            Executor transfers) {
        WireForm form = WalFiles.wireForm(version);
        PeerIdentity self =
                new PeerIdentity(
                        membership.localId(),
                        membership.clusterId(),
                        version.release(),
                        form,
                        () -> ownUrls(membership.view(), membership.localId()),
                        origin);
        return new NettyPeerTransport(
                self,
                dialer(),
                receiver,
                new SnapshotTransferSettings(
                        snapshots,
                        config.peers().snapshotBytesPerSecond(),
                        config.peers().isSnapshotRateFixed() ? null : commits,
                        transfers),
                metrics,
                clock,
                log);
    }

    /** Warns if there are other members, and they call a port on which this one does not listen. */
    void warnIfOthersCallAnotherPort(Membership membership) {
        ClusterView view = membership.view();
        if (view.members().size() > 1) {
            warnIfNoPortMatches(
                    ownUrls(view, membership.localId()), config.listeners().peer(), log);
        }
    }

    /** This is no reason to refuse a start, because a proxy may forward the port. */
    static void warnIfNoPortMatches(List<String> peerUrls, List<ListenUrl> listenUrls, Log log) {
        List<Integer> called = peerUrls.stream().map(url -> PeerUrl.of(url).port()).toList();
        if (listenUrls.stream().noneMatch(url -> url.isUnix() || called.contains(url.port()))) {
            log.warn(
                    "--listen-peer-urls lacks the port at which the other members reach this one",
                    "peer-urls",
                    peerUrls,
                    "listen-peer-urls",
                    ListenUrl.texts(listenUrls),
                    "remedy",
                    "none if a proxy or a port mapping forwards that port. Otherwise correct"
                            + " --listen-peer-urls, or move the member with \"member update\"");
        }
    }

    /**
     * Returns this member's peer URLs from the list of members, or from the flags if the list does
     * not have it yet.
     */
    private List<String> ownUrls(ClusterView view, long localId) {
        ClusterMember self = view.members().get(localId);
        return self == null ? ListenUrl.texts(config.cluster().advertisePeer()) : self.peerUrls();
    }

    /**
     * Sets what serves the gRPC clients that connect to the peer port without TLS. The supplier is
     * asked for each connection, and refuses it by returning null.
     */
    void serveClientsWith(Supplier<ListeningSocket.@Nullable ConnectionInitializer> setup) {
        clientSetup = setup;
    }

    /** Adds an extension's endpoint. Call this before {@link #serve}. */
    void add(PeerRoute route, PeerRouter.Endpoint endpoint) {
        addedEndpoints.put(route, endpoint);
    }

    /**
     * Closes each incoming connection at once, until {@link #serve} is called. Call this before the
     * starting member sends requests to the others. Otherwise, members that start together would
     * wait for each other.
     */
    void rejectConnections() {
        ports.forEach(BoundPorts.Port::rejectConnections);
    }

    /**
     * Starts accepting other members.
     *
     * @param parts closes the listeners when this member stops
     */
    void serve(
            RunningParts parts,
            LocalMember local,
            NettyPeerTransport transport,
            SnapshotSink snapshots,
            LeaseCalls leases,
            PromotionEndpoint promotions,
            HashEndpoint hashes,
            MemoryBudget memory)
            throws StartException {
        PeerRouter router =
                new PeerRouter(
                        transport,
                        snapshots,
                        new MemberEndpoints(local, clock),
                        new LeaseEndpoint(local, leases),
                        promotions,
                        hashes);
        addedEndpoints.forEach(router::add);
        for (BoundPorts.Port port : ports) {
            String address = port.url().address();
            PeerListener listener =
                    startListener(port.url(), port.getOrBindSocket(), router, memory);
            parts.onClose(
                    "peer listener",
                    () -> {
                        log.info("stopping serving peer traffic", "address", address);
                        if (socketTable.isHandingOver()) {
                            // A new process takes over. This process's event loops keep running
                            // until it has started, so the connections must be closed explicitly.
                            listener.closeWithConnections();
                        } else {
                            listener.close();
                        }
                        log.info("stopped serving peer traffic", "address", address);
                    });
            log.info("serving peer traffic", "address", address);
        }
    }

    private PeerListener startListener(
            ListenUrl url, ListeningSocket socket, PeerRequests requests, MemoryBudget memory) {
        ConnectionCharges charges = new ConnectionCharges(memory, ConnectionPool.Port.PEERS);
        return PeerListener.start(
                socket,
                timeouts.readNanos(),
                url.isSecure() ? security.listening() : null,
                requests,
                () -> clientSetup.get(),
                connection -> charges.addAccepted(connection, url.isSecure()));
    }

    private ListeningSocket bind(ListenUrl url) throws StartException {
        try {
            return socketTable.listen(url, SocketTable.Use.PEERS, loops);
        } catch (IOException e) {
            throw new StartException(ListenAddresses.bindErrorMessage(url, e), e);
        }
    }

    /**
     * Lets an extension's endpoint serve these URLs while there is no member yet, until the result
     * is closed.
     */
    StartingMember.Listening listenBeforeStart(List<ListenUrl> urls, PeerRouter.Endpoint endpoint)
            throws StartException {
        PeerRequests requests =
                new PeerRequests() {
                    @Override
                    public RequestBody route(PeerExchange exchange) {
                        return endpoint.begin(exchange);
                    }

                    @Override
                    public Log log() {
                        return log;
                    }
                };
        MemoryBudget memory = MemoryBudget.ofProcess();
        List<Runnable> closers = new ArrayList<>();
        StartingMember.Listening all = () -> closers.forEach(Runnable::run);
        try {
            for (ListenUrl url : urls) {
                BoundPorts.Port boundPort =
                        ports.stream()
                                .filter(port -> port.url().equals(url))
                                .findFirst()
                                .orElse(null);
                PeerListener listener =
                        startListener(
                                url,
                                boundPort == null ? bind(url) : boundPort.getOrBindSocket(),
                                requests,
                                memory);
                // The member needs its own ports later, so their sockets stay bound.
                closers.add(
                        boundPort == null
                                ? listener::closeWithConnections
                                : listener::pauseAndDisconnect);
            }
        } catch (StartException e) {
            all.close();
            throw e;
        }
        return all;
    }
}

package dev.plinth.server.boot;

import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorageOpener;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.boot.warmup.ScratchHost;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.WalMetrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.SnapshotTransferSettings;
import dev.plinth.server.replication.peer.endpoints.LeaseEndpoint;
import dev.plinth.server.replication.peer.endpoints.MemberEndpoints;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.PromotionEndpoint;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.PeerSecurity;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;

/**
 * Assembles a scratch member: a temporary member with files in memory. The warm-up sends it calls,
 * so that the JVM compiles the code that serves them. It must use the same implementation classes
 * as a real member ({@link ProcessAssembly}), because the JVM deoptimizes a call site when it sees
 * a new class. A scratch member has no extensions, and changes nothing that belongs to the whole
 * process.
 */
final class ScratchMember {
    private final ServerConfig config;
    private final ScratchHost host;
    private final Metrics metrics = new Metrics();
    private final SecureRandom random = new SecureRandom();

    private ScratchMember(ServerConfig config, ScratchHost host) {
        this.config = config;
        this.host = host;
    }

    static ScratchHost.StartedMember start(ServerConfig config, ScratchHost host)
            throws StartException {
        return new ScratchMember(config, host).start();
    }

    private ScratchHost.StartedMember start() throws StartException {
        MemberAssembly assembly = open();
        Consensus consensus = assembly.core().consensus();
        PeerSecurity security =
                PeerSecurity.open(
                        config, InstantSource.system(), random, Runnable::run, host.log());
        PeerDialer dialer =
                new PeerDialer(
                        host.sockets().peerLoop(),
                        host.network(),
                        security.dialing(),
                        PeerTimeouts.DEFAULT,
                        /* pathPrefix= */ "",
                        /* sharedPool= */ null);
        NettyPeerTransport transport = transport(assembly, dialer);
        ConnectedMember member =
                assembly.startLoops(
                        new ConnectedMember.Peers(
                                transport,
                                dialer,
                                /* fitToLead= */ () -> CompletableFuture.completedStage(Set.of())),
                        /* restrictForClients= */ UnaryOperator.identity(),
                        /* startAgain= */ () -> {});
        host.parts().onClose("peers", transport);
        member.joinFairScheduler(fairness(member.services()), Fairness.MAIN, host.parts());
        servePeers(assembly.core(), member, transport, security);
        AtomicBoolean isReady = new AtomicBoolean();
        member.addMainTasks(() -> isReady.set(true));
        var _ = member.loops().startAgent(member.timers());
        host.parts().onClose("proposals", consensus);
        serveClients(assembly, member.services());
        consensus.begin();
        // Raft's random election timeout is below twice the configured one, so skipping this many
        // ticks starts an election.
        int ticks = 2 * config.raft().electionTicks();
        return new ScratchHost.StartedMember(
                isReady::get, () -> consensus.raftLoop().skipTicks(ticks));
    }

    private MemberAssembly open() throws StartException {
        DataDir dir =
                new DataDir(
                        host.disk(), config.identity().dataDir(), /* walDir= */ null, host.log());
        dir.prepare();
        OpenedStorage engine =
                new StorageOpener(
                                config,
                                host.options(),
                                host.disk(),
                                host.clock(),
                                new WalMetrics(metrics),
                                host.log())
                        .open(dir, new NewCluster(config).planFromFlags(), host.parts());
        // The cluster version is set directly, because agreeing on it would take a few turns of a
        // timer.
        engine.membership()
                .setClusterVersion(config.compat().majorMinor().concat(".0"), /* persist= */ false);
        MemberContext context =
                new MemberContext(config, dir, host.disk(), host.clock(), metrics, host.log());
        return new MemberAssembly(
                context,
                StorePolicy.MAIN,
                engine,
                host.threads(),
                random,
                host.parts(),
                /* onRemoved= */ () -> {});
    }

    private NettyPeerTransport transport(MemberAssembly assembly, PeerDialer dialer) {
        OpenedStorage engine = assembly.engine();
        CompatVersion version = engine.version().current();
        return new NettyPeerTransport(
                new PeerIdentity(
                        engine.membership().localId(),
                        engine.membership().clusterId(),
                        version.release(),
                        WalFiles.wireForm(version),
                        () -> ListenUrl.texts(config.cluster().advertisePeer())),
                dialer,
                assembly.core().consensus().receiver(),
                new SnapshotTransferSettings(
                        assembly.core().snapshotSource(),
                        /* bytesPerSecond= */ 0,
                        host.threads().transfers()),
                new NetworkMetrics(metrics),
                host.clock(),
                host.log());
    }

    private Fairness fairness(ServiceContext services) {
        // A negative load of the machine means that it is unknown.
        return new Fairness(
                new Fairness.Settings(
                        config.clients().isFair(),
                        config.clients().limits(),
                        Runtime.getRuntime().availableProcessors(),
                        config.raft().requestTimeoutNanos(),
                        /* machineLoad= */ () -> -1),
                services.threads().timer(),
                host.clock(),
                metrics);
    }

    private void servePeers(
            MemberCore core,
            ConnectedMember member,
            NettyPeerTransport transport,
            PeerSecurity security) {
        var local = core.consensus().member();
        PeerRouter router =
                new PeerRouter(
                        transport,
                        core.receivedSnapshots(),
                        new MemberEndpoints(local, host.clock()),
                        new LeaseEndpoint(local, member.localLeases()),
                        new PromotionEndpoint(
                                local, member.membershipCalls(), /* permission= */ _ -> {}),
                        member.hashEndpoint());
        int port = config.listeners().peer().getFirst().port();
        PeerListener listener =
                PeerListener.start(
                        host.network().listen(port, host.sockets().peerLoop()),
                        PeerTimeouts.DEFAULT.readNanos(),
                        security.listening(),
                        router,
                        /* clientSetup= */ () -> null,
                        /* onAccepted= */ _ -> {});
        host.parts().onClose("peer listener", listener);
    }

    private void serveClients(MemberAssembly assembly, ServiceContext context)
            throws StartException {
        StoreServices services =
                new StoreServices(
                        new StoreServices.Store(
                                context,
                                assembly.watchdog(),
                                /* addedCalls= */ Map.of(),
                                /* addedStreams= */ Map.of(),
                                /* methodDecorator= */ UnaryOperator.identity()),
                        config,
                        /* tracingMeters= */ _ -> Meter.NONE,
                        /* extraPages= */ List.of());
        var _ = services.startTimers();
        ListenUrl url = config.listeners().client().getFirst();
        ListenerSecurity security =
                ListenerSecurity.open(
                        config, InstantSource.system(), random, Runnable::run, host.log());
        ListenerOptions defaults = ListenerOptions.DEFAULT;
        ClientListener listener =
                ClientListener.start(
                        host.network().listen(url.port(), host.sockets().group()),
                        new ListenerOptions(
                                defaults.concurrentStreamsMax(),
                                defaults.keepAliveMinTimeNanos(),
                                defaults.keepAliveIntervalNanos(),
                                defaults.keepAliveTimeoutNanos(),
                                context.memory(),
                                config.clients().hasClientCertAuth(),
                                /* connectionLimit= */ null),
                        Router.to(services.destination()),
                        security.forClientUrl(url),
                        /* servesHttp= */ true);
        host.parts().onClose("client listener", listener);
    }
}

package dev.plinth.server.boot;

import com.google.protobuf.StringValue;
import com.sun.management.OperatingSystemMXBean;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.DedicatedThreads;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.engine.Loops;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.formation.InitialTickAdvance;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.boot.process.LifecycleLog;
import dev.plinth.server.boot.process.OldGenerationMonitor;
import dev.plinth.server.boot.process.WarmUpWait;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.status.DiskStallReporter;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.FixedMetrics;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.ProcessMetrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.RootUserBootstrap;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.PromotionEndpoint;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.reconfiguration.LeadershipTransferOnStop;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DirectoryFence;
import dev.plinth.server.threads.ThreadPools;
import dev.plinth.server.tls.CertificateMetrics;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import io.netty.util.concurrent.EventExecutor;
import java.lang.management.ManagementFactory;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Starts the main store's member. It gives a {@link MemberAssembly} its threads and sockets, and
 * attaches the {@link Extensions}. It also starts the parts that a process has only once, such as
 * the client ports and the process's metrics. Adds every part that must be stopped to the {@link
 * RunningParts} as soon as it runs.
 */
final class ProcessAssembly {
    private static final long ORIGIN_CHECK_NANOS = 500_000_000L;

    /** How often to look for requests that have waited too long. */
    private static final long EXPIRY_CHECK_SECONDS = 1;

    /**
     * A socket that was inherited from an old process is closed if no listener uses it this long
     * after the start.
     */
    private static final long UNCLAIMED_SOCKET_TIMEOUT_SECONDS = 30;

    private final MemberContext context;
    private final ServerConfig config;
    private final Log log;
    private final Metrics metrics;
    private final Clock clock;

    private final Lifecycle lifecycle;
    private final RunningParts parts;
    private final SocketLoops sockets;
    private final BoundPorts ports;
    private final PeerPort peerPort;
    private final CheckedStart checked;
    private final Extensions extensions;
    private final SecureRandom random = new SecureRandom();

    ProcessAssembly(
            MemberContext context,
            Lifecycle lifecycle,
            RunningParts parts,
            SocketLoops sockets,
            BoundPorts ports,
            PeerPort peerPort,
            CheckedStart checked) {
        this.config = context.config();
        this.log = context.log();
        this.metrics = context.metrics();
        this.clock = context.clock();

        this.lifecycle = lifecycle;
        this.parts = parts;
        this.context = context;
        this.sockets = sockets;
        this.ports = ports;
        this.peerPort = peerPort;
        this.checked = checked;
        this.extensions = checked.extensions();
    }

    /** Starts everything. Clients are served once the cluster knows this member. */
    OpenedMember start(OpenedStorage storage) throws StartException {
        ThreadPools pools = new ThreadPools(parts, cores());
        MemberThreads threads =
                new MemberThreads(
                        pools.newPasswordPool(),
                        pools.newTransferPool(),
                        pools::newCallThreads,
                        new DedicatedThreads(lifecycle::agentFailed, cores()),
                        sockets.group());
        MemberAssembly assembly =
                new MemberAssembly(
                        context,
                        StorePolicy.MAIN,
                        storage,
                        threads,
                        random,
                        parts,
                        this::onRemovedFromCluster);
        OpenedStorage engine = assembly.engine();
        MemberCore core = assembly.core();
        Consensus consensus = core.consensus();
        extensions.opened(assembly.openedMember());
        lifecycle.setBeforeHalt(extensions::halting);
        peerPort.warnIfOthersCallAnotherPort(engine.membership());
        NettyPeerTransport transport =
                peerPort.transport(
                        engine.membership(),
                        core.origin()::current,
                        engine.version().current(),
                        consensus.receiver(),
                        core.snapshotSource(),
                        consensus.raftLoop().commitTimes(),
                        threads.transfers());
        // Let the other members know whether this process has finished its warm-up.
        transport.announceWarmUp(lifecycle.warmUpState());
        FixedMetrics.register(metrics, config);
        ProcessMetrics.register(metrics);
        metrics.counter(
                "plinth_log_dropped_lines_total",
                "Lines that the log has dropped, because an output was blocked, slow or full.",
                log::droppedLines);
        if (config.gates().isOn(Gate.INITIAL_CORRUPT_CHECK)) {
            // The initial corruption check below waits for the other members. Reject their
            // connections meanwhile, or members that start together would wait for each other.
            peerPort.rejectConnections();
        }
        ConnectedMember member =
                assembly.startLoops(
                        new ConnectedMember.Peers(
                                transport, peerPort.dialer(), extensions::membersFitToLead),
                        /* restrictForClients= */ UnaryOperator.identity(),
                        () -> lifecycle.requestRestart(/* isRepair= */ true));
        parts.onClose("peers", transport);
        ClientPort clients =
                ClientPort.open(
                        config,
                        sockets,
                        ports,
                        checked.listenerSecurity(),
                        member.services().memory(),
                        log);
        CertificateMetrics.register(
                metrics,
                Stream.concat(clients.security().tlsContexts(), peerPort.security().tlsContexts())
                        .toList(),
                () -> Instant.ofEpochMilli(clock.wallMillis()));
        // Put the main store's calls under the fair scheduler, which keyspaces use too.
        member.joinFairScheduler(fairness(member.services()), Fairness.MAIN, parts);
        ServiceContext services = member.services();

        RunningMember running =
                new RunningMemberView(
                        assembly.openedMember(),
                        services,
                        transport,
                        peerPort,
                        clients,
                        sockets.group(),
                        member.loops(),
                        member.fence(),
                        lifecycle,
                        extensions);
        extensions.attach(running, clients);
        // etcd 3.5 also serves gRPC clients on its peer port.
        peerPort.serveClientsWith(() ->
                consensus.member().runsAs(CompatVersion.V3_5) ? clients.setupForPeerPort() : null);
        AuthStore auth = core.auth();
        peerPort.serve(
                parts,
                consensus.member(),
                transport,
                core.receivedSnapshots(),
                member.localLeases(),
                new PromotionEndpoint(
                        consensus.member(),
                        member.membershipCalls(),
                        // While authentication is off, checkAdmin accepts everyone.
                        token ->
                                auth.checkAdmin(
                                        auth.isEnabled()
                                                ? auth.callerOfToken(token)
                                                : Caller.NOBODY)),
                member.hashEndpoint(),
                services.memory());
        DiskWatchdog watchdog = assembly.watchdog();
        RootUserBootstrap rootBootstrap =
                new RootUserBootstrap(
                        consensus.member(),
                        auth,
                        services.passwords(),
                        checked.rootPassword(),
                        log);
        Timers timers = member.timers();
        WarmUpWait warmUp = warmUpWait(services);
        timers.every(ORIGIN_CHECK_NANOS, () -> core.completeOrigin(transport));
        // The callback runs once the cluster knows this member.
        member.addMainTasks(() -> {
            // Store the origin before any client can write.
            core.completeOrigin(transport);
            extensions.announced();
            warmUp.runAfterWait(() -> serveClients(rootBootstrap, clients, services, watchdog));
        });
        // The operations of keyspaces count too, because they use the same heap.
        LongSupplier operations =
                () -> core.recorder().operations().operationCount() + extensions.operationCount();
        OldGenerationMonitor.ofProcess(operations)
                .ifPresent(monitor ->
                        timers.every(TimeUnit.SECONDS.toNanos(1), monitor::collectIfNeeded));
        var _ = member.loops().startAgent(timers);

        // Consensus stops after the client listeners, which first wait for the calls in progress.
        parts.onClose("proposals", consensus);

        extensions.start(running);
        parts.onClose("client listeners", clients);
        StatusEndpoints probes = new StatusEndpoints(services.state(), metrics, watchdog, log);
        probes.setClientsAwaitWarmUp(warmUp::delaysClients);
        clients.serveMetrics(probes);
        new LifecycleLog(config, log).logServing(engine.membership().localId());
        parts.onClose(
                "leadership",
                new LeadershipTransferOnStop(
                        member.successorFinder(), config.raft().requestTimeoutNanos(), clock, log));
        // The log of a joining member does not mention the others yet.
        transport.join(engine.existingMembers());
        consensus.begin();
        lifecycle.running().complete(consensus.startedAlone());
        var _ =
                services.threads()
                        .timer()
                        .scheduleWithFixedDelay(
                                () -> consensus.expireRequests(clock.monotonicNanos()),
                                EXPIRY_CHECK_SECONDS,
                                EXPIRY_CHECK_SECONDS,
                                TimeUnit.SECONDS);
        reportDiskStalls(services, consensus);
        shortenFirstElection(engine, consensus, transport, services.threads().timer());
        parts.onClose(
                "extensions",
                () ->
                        extensions.stopping(
                                /* isSignalled= */ !lifecycle.isRestartRequested()
                                        && !lifecycle.stopped().isDone()));
        // Keyspaces claim their inherited sockets in the background, so wait before closing the
        // rest. A socket stays unclaimed if its keyspace was deleted meanwhile.
        var _ =
                services.threads()
                        .timer()
                        .schedule(
                                ports.table()::closeUnclaimed,
                                UNCLAIMED_SOCKET_TIMEOUT_SECONDS,
                                TimeUnit.SECONDS);
        return assembly.openedMember();
    }

    /**
     * The reporter does not run with the periodic tasks, because some of those wait for the disk.
     */
    private void reportDiskStalls(ServiceContext main, Consensus consensus) {
        DiskStallReporter reporter =
                new DiskStallReporter(
                        consensus.member(),
                        main.state().otherStores(),
                        consensus.slowSyncs(),
                        new DiskStallReporter.Location(
                                context.dir().wal().toAbsolutePath().toString(),
                                checked.storage().logDevice()),
                        clock,
                        log);
        reporter.registerLocation(metrics);
        var _ =
                main.threads()
                        .timer()
                        .scheduleWithFixedDelay(
                                reporter::logChanges,
                                DiskStallReporter.INTERVAL_NANOS,
                                DiskStallReporter.INTERVAL_NANOS,
                                TimeUnit.NANOSECONDS);
    }

    private WarmUpWait warmUpWait(ServiceContext main) {
        Executor delayedExecutor =
                task -> {
                    Runnable inBackground = () -> main.threads().background().execute(task);
                    var _ =
                            main.threads()
                                    .timer()
                                    .schedule(
                                            inBackground,
                                            WarmUpWait.PAUSE_MILLIS,
                                            TimeUnit.MILLISECONDS);
                };
        return new WarmUpWait(
                main.state().member(), config.warmUpWaitNanos(), delayedExecutor, clock, log);
    }

    private Fairness fairness(ServiceContext main) {
        return new Fairness(
                new Fairness.Settings(
                        config.clients().isFair(),
                        config.clients().limits(),
                        cores(),
                        config.raft().requestTimeoutNanos(),
                        ProcessAssembly::machineLoad),
                main.threads().timer(),
                clock,
                metrics);
    }

    /**
     * The CPU load from 0 to 1, or a negative number if it is unknown. In a container, the JDK
     * measures it against the container's limit.
     */
    private static double machineLoad() {
        try {
            return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
                    .getCpuLoad();
        } catch (RuntimeException | InternalError _) {
            // The JDK fails on some layouts of cgroups, which must not end the scheduler's timer.
            return -1;
        }
    }

    private void shortenFirstElection(
            OpenedStorage engine,
            Consensus consensus,
            NettyPeerTransport transport,
            ScheduledExecutorService timer) {
        int ticks = config.raft().electionTicks();
        if (consensus.startedAlone()) {
            // A single member elects itself without waiting.
            log.info(
                    "started as single-node; fast-forwarding election ticks",
                    "local-member-id",
                    MemberIds.text(engine.membership().localId()),
                    "election-ticks",
                    ticks,
                    "election-timeout",
                    GoDuration.format(config.raft().electionMillis() * 1_000_000));
            return;
        }
        if (!config.raft().advancesInitialTicks()) {
            log.info("skipping initial election tick advance", "election-ticks", ticks);
            return;
        }
        log.info("starting initial election tick advance", "election-ticks", ticks);
        new InitialTickAdvance(
                        ticks,
                        () ->
                                (int)
                                        engine.membership().view().members().keySet().stream()
                                                .filter(id ->
                                                        transport
                                                                .connectedSinceNanos(id)
                                                                .isPresent())
                                                .count(),
                        consensus.raftLoop()::skipTicks,
                        log)
                .start(timer);
    }

    private void onRemovedFromCluster() {
        if (extensions.onRemoved()) {
            lifecycle.requestRestart(/* isRepair= */ false);
            return;
        }
        log.warn(
                "server error",
                "error",
                "the member has been permanently removed from the cluster");
        log.warn("data-dir used by this member must be removed");
        lifecycle.end(/* exitCode= */ 0);
    }

    /** Begins to serve clients, or stops the member if that fails. */
    private void serveClients(
            RootUserBootstrap rootBootstrap,
            ClientPort clients,
            ServiceContext services,
            DiskWatchdog watchdog) {
        // Authentication would stay on if the take-over failed. Waiting lets in nobody new, because
        // the old process has served without it.
        boolean isAuthDeferred = rootBootstrap.isDue() && services.state().member().isProvisional();
        try {
            if (isAuthDeferred) {
                rootBootstrap.enableAuthAfterTakeOver(lifecycle::fail);
            } else {
                // With --root-password-file, this switches authentication on first.
                rootBootstrap.ensureAuthEnabled();
            }
            clients.serve(services, watchdog, lifecycle::beforeServing);
            lifecycle.markServing(sockets);
        } catch (StartException | RuntimeException | Error e) {
            log.error("clients cannot be served", e);
            log.fatal("listener failed", "error", String.valueOf(e.getMessage()));
            lifecycle.fail(e);
        }
    }

    private static int cores() {
        return Runtime.getRuntime().availableProcessors();
    }

    /** What the extensions see of the running member. */
    private record RunningMemberView(
            OpenedMember opened,
            ServiceContext services,
            PeerTransport transport,
            PeerPort peerPort,
            ClientPort clients,
            Iterable<EventExecutor> eventLoops,
            Loops loops,
            DirectoryFence fence,
            Lifecycle lifecycle,
            Extensions extensions)
            implements RunningMember {
        @Override
        public MemberExtension forKeyspace(KeyspaceHost keyspace) {
            return extensions.forKeyspace(keyspace);
        }

        @Override
        public PeerHttp http() {
            return new PeerHttp(peerPort.dialer());
        }

        @Override
        public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {
            peerPort.add(route, endpoint);
        }

        @Override
        public void serve(
                MethodDescriptor<StringValue, StringValue> method,
                UnaryHandler.Method<StringValue> handler) {
            clients.add(method, handler);
        }

        @Override
        public void serveStream(
                MethodDescriptor<StringValue, ?> method,
                ServerStreamHandler.Method<StringValue> handler) {
            clients.addStream(method, handler);
        }

        @Override
        public Runnable startAgent(Agent agent) {
            return loops.startAgent(agent);
        }

        @Override
        public void startAgain(boolean isRepair) {
            lifecycle.requestRestart(isRepair);
        }

        @Override
        public void fail(Throwable cause) {
            lifecycle.fail(cause);
        }
    }
}

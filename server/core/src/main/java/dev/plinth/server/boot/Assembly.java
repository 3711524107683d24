package dev.plinth.server.boot;

import com.google.protobuf.StringValue;
import dev.plinth.server.boot.engine.DamageSetup;
import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.Loops;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.MemberMetrics;
import dev.plinth.server.boot.engine.PromotionMetrics;
import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.formation.FirstElection;
import dev.plinth.server.boot.process.LifeLog;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.clients.api.OwnLeases;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.RootUser;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.endpoints.ForwardedPromotions;
import dev.plinth.server.replication.peer.endpoints.HashEndpoint;
import dev.plinth.server.replication.peer.endpoints.LeaderLeases;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.PromotionEndpoint;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.reads.SlowReadLog;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.replication.reconfiguration.LeadershipOnStop;
import dev.plinth.server.replication.reconfiguration.Succession;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.shared.agent.Agent;
import dev.plinth.server.shared.agent.Timers;
import dev.plinth.server.shared.config.GoDuration;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.lifecycle.RunningParts;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.observe.FixedMetrics;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.server.shared.observe.ProcessMetrics;
import dev.plinth.server.shared.threads.CallThreads;
import dev.plinth.server.shared.threads.Scheduling;
import dev.plinth.server.shared.threads.ThreadPools;
import dev.plinth.server.shared.tls.CertificateMetrics;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.PasswordFile;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates and starts the parts of a member. Adds every part that must be stopped to the {@link
 * RunningParts} as soon as it runs. This is the only place that knows all parts of the core; the
 * rest are {@link Extensions}.
 */
final class Assembly {
    /** How often to look for requests that have waited too long. */
    private static final long EXPIRY_SECONDS = 1;

    private final Surroundings around;
    private final ServerConfig config;
    private final Log log;
    private final Metrics metrics;
    private final Clock clock;

    private final DataDir dir;
    private final Lifecycle lifecycle;
    private final RunningParts parts;
    private final SocketLoops sockets;
    private final PeerPort peerPort;
    private final Extensions extensions;
    private final SecureRandom random = new SecureRandom();

    Assembly(
            Surroundings around,
            Lifecycle lifecycle,
            RunningParts parts,
            SocketLoops sockets,
            PeerPort peerPort,
            Extensions extensions) {
        this.config = around.config();
        this.log = around.log();
        this.metrics = around.metrics();
        this.clock = around.clock();

        this.dir = around.dir();
        this.lifecycle = lifecycle;
        this.parts = parts;
        this.around = around;
        this.sockets = sockets;
        this.peerPort = peerPort;
        this.extensions = extensions;
    }

    /** Starts everything. Clients are served once the cluster knows this member. */
    void start(Engine opened) throws StartException {
        ThreadPools pools = new ThreadPools(parts, cores());
        Passwords passwords = new Passwords(config.auth().bcryptCost(), random, pools.passwords());
        ExecutorService transfers = pools.transfers();
        MemberCore core =
                MemberCore.wire(
                        around,
                        opened,
                        Runtime.getRuntime().maxMemory(),
                        random,
                        passwords,
                        transfers,
                        this::removedFromCluster);
        // Raft deletes entries that it no longer needs. The parts below would keep all of them.
        Engine engine = opened.withoutEntries();
        Consensus consensus = core.consensus();
        OpenedMember files = OpenedMember.of(around, engine, core, parts);
        extensions.opened(files);
        NettyPeerTransport transport =
                peerPort.transport(
                        engine.membership(),
                        engine.version().current(),
                        consensus.receiver(),
                        core.states(),
                        consensus.raftLoop().commitTimes(),
                        transfers);
        AuthStore auth = core.auth();
        tellMetrics(engine, consensus, core.quota());
        String clusterVersion = engine.membership().view().version();
        log.info(
                "starting etcd server",
                "local-member-id",
                MemberIds.text(engine.membership().localId()),
                "local-server-version",
                consensus.member().serverVersion(),
                "cluster-id",
                MemberIds.text(consensus.member().clusterId()),
                "cluster-version",
                clusterVersion == null ? "to_be_decided" : clusterVersion);
        RemoteCluster remote = new RemoteCluster(PeerHttp.keepingConnections(peerPort.dialer()));
        CorruptionSchedule corruption =
                new CorruptionSchedule(config, consensus.member(), engine.store(), remote, log);
        boolean isRestart = engine.peers().isEmpty() && engine.existing().isEmpty();
        corruption.checkStart(isRestart);
        // The pools end after the loops, which still pass tasks to them.
        CallThreads threads = pools.calls();

        Succession succession =
                new Succession(
                        consensus.member(),
                        id -> transport.connectedSinceNanos(id).isPresent(),
                        extensions::fitToLead);
        Consumer<Timers> damageWatch =
                new DamageSetup(around)
                        .watch(
                                engine,
                                core,
                                succession,
                                () -> lifecycle.startAgain(/* isRepair= */ true));
        Loops loops = new Loops(clock, metrics, lifecycle, parts, cores());
        loops.start(engine, consensus, transport, sockets.group());
        parts.onClose("peers", transport);
        ClientPort clients =
                ClientPort.open(
                        config,
                        sockets,
                        () -> Instant.ofEpochMilli(clock.wallMillis()),
                        random,
                        log);
        CertificateMetrics.register(
                metrics,
                Stream.concat(clients.security().sides(), peerPort.security().sides()).toList(),
                () -> Instant.ofEpochMilli(clock.wallMillis()));
        OwnLeases ownLeases =
                new OwnLeases(
                        consensus.member(),
                        engine.lessor(),
                        (int) config.requests().requestBytesMax(),
                        threads.background(),
                        clock);
        ClusterActions cluster =
                clusterActions(engine, consensus.member(), transport, ownLeases, threads);
        ServiceContext services =
                core.services(around, engine, cluster, threads, passwords, random);

        RunningMember running =
                new Running(files, services, transport, peerPort, clients, loops, lifecycle);
        extensions.attach(running);
        peerPort.serve(
                parts,
                consensus.member(),
                transport,
                core.received(),
                ownLeases,
                new PromotionEndpoint(
                        consensus.member(),
                        cluster.members(),
                        // While authentication is off, checkAdmin accepts everyone.
                        token ->
                                auth.checkAdmin(
                                        auth.isEnabled() ? auth.caller(token) : Caller.NOBODY)),
                new HashEndpoint(
                        consensus.member(), engine.store()::hashKv, threads.computations()));
        DiskWatchdog watchdog = watchdog(engine.found().log());
        RootUser root = new RootUser(consensus.member(), auth, passwords, rootPassword(), log);
        Timers timers =
                new PeriodicTasks(around, engine, core.received(), services, remote)
                        .timers(
                                auth,
                                corruption,
                                () -> {
                                    extensions.announced();
                                    ready(root, clients, services, watchdog);
                                });

        damageWatch.accept(timers);
        if (lifecycle.ownsProcess()) {
            Scheduling.compilers(core.recorder().operations()::count, log)
                    .forEach(compiler -> timers.until(TimeUnit.SECONDS.toNanos(1), compiler::turn));
        }
        SlowReadLog slowReads =
                new SlowReadLog(
                        consensus::slowReadIndexes,
                        consensus::failedReadIndexes,
                        config.raft().requestTimeoutNanos(),
                        log);
        timers.every(TimeUnit.SECONDS.toNanos(1), slowReads::turn);
        var _ = loops.startOne(timers);

        // Stops after the client listeners, which first wait for the calls in progress.
        parts.onClose("proposals", consensus);

        extensions.start(running);
        parts.onClose("client listeners", clients);
        clients.serveMetrics(new StatusEndpoints(services.state(), metrics, watchdog, log));
        new LifeLog(config, log).serving(engine.membership().localId());
        parts.onClose(
                "leadership",
                new LeadershipOnStop(succession, config.raft().requestTimeoutNanos(), clock, log));
        // The log of a joining member does not mention the others yet.
        transport.join(engine.existing());
        consensus.begin();
        var _ =
                threads.timer()
                        .scheduleWithFixedDelay(
                                () -> consensus.expire(clock.monotonicNanos()),
                                EXPIRY_SECONDS,
                                EXPIRY_SECONDS,
                                TimeUnit.SECONDS);
        shortenFirstElection(engine, consensus, transport, threads.timer());
        parts.onClose(
                "extensions",
                () ->
                        extensions.stopping(
                                !lifecycle.isToStartAgain() && !lifecycle.stopped().isDone()));
    }

    private @Nullable String rootPassword() throws StartException {
        Path file = config.auth().rootPasswordFile();
        return file == null ? null : PasswordFile.read("root-password-file", file);
    }

    private void shortenFirstElection(
            Engine engine,
            Consensus consensus,
            NettyPeerTransport transport,
            ScheduledExecutorService timer) {
        int ticks = config.raft().electionTicks();
        if (consensus.startedAlone()) {
            // It elects itself without waiting.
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
        new FirstElection(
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

    private void removedFromCluster() {
        if (extensions.removed()) {
            lifecycle.startAgain(/* isRepair= */ false);
            return;
        }
        log.warn(
                "server error",
                "error",
                "the member has been permanently removed from the cluster");
        log.warn("data-dir used by this member must be removed");
        lifecycle.end(0);
    }

    private void tellMetrics(Engine engine, Consensus consensus, BackendQuota quota) {
        FixedMetrics.register(metrics, config);
        ProcessMetrics.register(metrics);
        MemberMetrics sources = new MemberMetrics(metrics);
        sources.log(engine.found().log(), consensus::logMemoryBytes);
        sources.database(engine.backend(), engine.store(), quota);
        sources.disks(dir.snap(), dir.wal());
        sources.consensus(consensus);
        LocalMember local = consensus.member();
        sources.member(local, () -> local.leaderId() == local.memberId());
        sources.replica(() -> config.steward().isReplica() && local.isLearner());
    }

    /**
     * Reports the log's disk as stalled if a sync takes longer than the request timeout, because no
     * request that needs the log can succeed then.
     */
    private DiskWatchdog watchdog(EntryLog entryLog) {
        long limitNanos = config.raft().requestTimeoutNanos();
        return () -> {
            long runningNanos =
                    entryLog instanceof WalEntryLog log ? log.wal().commitRunningNanos() : 0;
            return runningNanos < limitNanos
                    ? null
                    : "the log's sync on %s has been running for %s"
                            .formatted(dir.wal(), GoDuration.format(runningNanos));
        };
    }

    private ClusterActions clusterActions(
            Engine engine,
            ConsensusMember local,
            NettyPeerTransport transport,
            OwnLeases ownLeases,
            CallThreads threads) {
        RemoteCluster remote = new RemoteCluster(new PeerHttp(peerPort.dialer()));
        long timeoutNanos = config.raft().requestTimeoutNanos();
        return new ClusterActions(
                new ClusterOperations(
                        local,
                        engine.membership()::view,
                        transport,
                        new ForwardedPromotions(local, peerPort.dialer(), timeoutNanos, clock),
                        new PromotionMetrics(metrics),
                        new ClusterOperations.Settings(config.cluster().isStrictReconfig(), clock)),
                new LeaderLeases(local, ownLeases, peerPort.dialer(), timeoutNanos, clock),
                new Downgrades(local, log),
                new Upgrades(
                        local,
                        other -> remote.highestVersion(other.peerUrls(), Upgrades.ASK_NANOS),
                        threads.background(),
                        log));
    }

    private void ready(
            RootUser root, ClientPort clients, ServiceContext services, DiskWatchdog watchdog) {
        try {
            root.require();
            clients.serve(services, watchdog, lifecycle::beforeServing);
            lifecycle.served(sockets);
        } catch (StartException | RuntimeException | Error e) {
            log.error("clients cannot be served", e);
            log.fatal("listener failed", "error", String.valueOf(e.getMessage()));
            lifecycle.fail(e);
        }
    }

    private static int cores() {
        return Runtime.getRuntime().availableProcessors();
    }

    private record Running(
            OpenedMember opened,
            ServiceContext services,
            PeerTransport transport,
            PeerPort peerPort,
            ClientPort clients,
            Loops loops,
            Lifecycle lifecycle)
            implements RunningMember {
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
        public Runnable run(Agent agent) {
            return loops.startOne(agent);
        }

        @Override
        public void startAgain(boolean isRepair) {
            lifecycle.startAgain(isRepair);
        }

        @Override
        public void fail(Throwable cause) {
            lifecycle.fail(cause);
        }
    }
}

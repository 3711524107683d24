package dev.plinth.server.boot;

import dev.plinth.server.boot.discovery.DnsNameService;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorageOpener;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.extension.StartingMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.InitialMembers;
import dev.plinth.server.boot.formation.JoinedCluster;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.boot.process.LifecycleLog;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.boot.takeover.InheritedState.ClosedFiles;
import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.WalMetrics;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.server.tls.PeerSecurity;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The second phase of a start, after {@link CheckedStart}. Decides whether this is a new, a joining
 * or a restarted member, and opens its files. Then passes everything to {@link ProcessAssembly},
 * which creates the loops.
 */
public final class Bootstrap {
    private final CheckedStart checked;
    private final ServerConfig config;
    private final Log log;
    private final Lifecycle lifecycle;

    private final Extensions extensions;

    private final StartContext context;
    private final Disk disk;
    private final Clock clock;
    private final Metrics metrics = new Metrics();

    Bootstrap(
            CheckedStart checked, Clock clock, Log log, Lifecycle lifecycle, StartContext context) {
        this.checked = checked;
        this.extensions = checked.extensions();
        this.context = context;
        this.disk = context.disk();
        this.config = checked.config();
        this.clock = clock;
        this.log = log;
        this.lifecycle = lifecycle;
    }

    /**
     * Starts the member. Clients are served soon after this returns, once the cluster knows the
     * member.
     *
     * @throws StartException with the message for the operator
     */
    RunningParts start() throws StartException {
        DataDir dir =
                new DataDir(disk, config.identity().dataDir(), config.identity().walDir(), log);
        boolean wasUsedBefore = dir.wasUsedBefore();
        log.info(
                wasUsedBefore
                        ? "server has already been initialized"
                        : "Initialize and start etcd server",
                "data-dir",
                dir.root().toString(),
                "dir-type",
                wasUsedBefore ? "member" : "empty");
        new LifecycleLog(config, log).logListeners();
        try {
            return start(dir, /* damage= */ null);
        } catch (StartException | RuntimeException e) {
            if (!config.steward().repairsItself() || !DamageException.isDamage(e)) {
                throw e;
            }
            try {
                // Start again with the damage's description, so that an extension can repair the
                // files. Use a new Bootstrap, because this one's metrics still refer to the
                // components of the failed start.
                return new Bootstrap(checked, clock, log, lifecycle, context)
                        .start(dir, String.valueOf(e.getMessage()));
            } catch (StartException retryFailure) {
                retryFailure.addSuppressed(e);
                throw retryFailure;
            }
        }
    }

    /**
     * Makes one attempt to start the member. If it fails, all that it has started is stopped again.
     *
     * @param damage why the last attempt could not open the files; null for the first attempt
     */
    private RunningParts start(DataDir dir, @Nullable String damage) throws StartException {
        RunningParts parts = new RunningParts(log);
        LifecycleLog lifecycleLog = new LifecycleLog(config, log);
        // Parts stop in the reverse order, so this writes the last log line of a shutdown.
        parts.onClose("last line", lifecycleLog::logClosed);
        try {
            SocketLoops sockets =
                    SocketLoops.open(
                            Math.min(4, Runtime.getRuntime().availableProcessors()),
                            config.listeners().reusePort(),
                            ThreadScheduling::withShortSlice);
            parts.onClose("sockets", sockets);
            // During a shutdown, this step runs after the files are closed, so a process that takes
            // over may then open them.
            parts.onClose("successor", context.onFilesClosed()::run);
            SocketTable inheritedSockets = context.inherited().sockets();
            parts.onClose("inherited sockets", inheritedSockets::closeUnclaimed);
            BoundPorts ports = new BoundPorts(config.listeners(), sockets, inheritedSockets);
            parts.onClose("ports", ports);
            ports.bind(dir.root());
            // As in etcd, the ports for metrics open only when the files are open. For now, just
            // check that they can be bound.
            ListenAddresses.checkBindable(
                    inheritedSockets.urlsToBind(config.listeners().metrics()),
                    config.listeners().reusePort());
            checked.storage().register(metrics);
            if (damage == null) {
                lifecycleLog.logSettings(/* isRestart= */ dir.hasWal());
            }
            PeerSecurity security =
                    dir.hasWal()
                            ? checked.peerSecurity()
                            : checked.peerSecurity().forNewMember(config);
            PeerPort peerPort = new PeerPort(config, sockets, ports, security, metrics, clock, log);
            // In a take-over, this waits until the old process has closed its files.
            ClosedFiles predecessorFiles = context.inherited().filesClosedWait().await();
            LeftoverForceFlag forceFlag = new LeftoverForceFlag(config, disk, dir, log);
            forceFlag.check(new PeerHttp(peerPort.dialer()));
            StartPlan plan =
                    extensions.plan(new StartingMemberView(disk, dir, damage, peerPort, ports));
            // Null means a restart: the member has a log, and no extension plans another cluster.
            ClusterPlan cluster =
                    plan.cluster() != null || dir.hasWal() ? plan.cluster() : planCluster(peerPort);
            dir.prepare();
            MemberContext memberContext =
                    new MemberContext(
                            effectiveConfig(config, plan.forcesNewCluster(), cluster == null),
                            dir,
                            disk,
                            clock,
                            metrics,
                            log,
                            context.isProvisional());
            if (memberContext.config().cluster().forceNewCluster()) {
                markForcedStart(dir);
            }
            OpenedMember member =
                    openAndStart(
                            memberContext,
                            cluster,
                            predecessorFiles,
                            sockets,
                            ports,
                            peerPort,
                            parts);
            forceFlag.remember();
            // This is added last, so it writes the first log line of a shutdown.
            parts.onClose("first line", lifecycleLog::logClosing);
            context.onStarted().accept(member, sockets);
            return parts;
        } catch (StartException | RuntimeException | Error e) {
            parts.close();
            throw e;
        }
    }

    /** Lets the next start finish the keyspaces' part, if this one ends after the main store's. */
    private void markForcedStart(DataDir dir) throws StartException {
        try {
            MarkFile.ofForcedStart(disk, dir).set("--force-new-cluster");
        } catch (IOException e) {
            throw new StartException("cannot force a new cluster: " + e.getMessage(), e);
        }
    }

    /**
     * Returns the settings for this start. {@code --force-new-cluster} has an effect only on a
     * restart.
     *
     * @param planForcesNewCluster whether an extension's plan asks for the same as that flag
     */
    static ServerConfig effectiveConfig(
            ServerConfig flags, boolean planForcesNewCluster, boolean isRestart) {
        if (!isRestart) {
            return flags.withoutForcedCluster();
        }
        return planForcesNewCluster ? flags.withForcedCluster() : flags;
    }

    /** Finds the members of the cluster that a member without a log founds or joins. */
    private ClusterPlan planCluster(PeerPort peerPort) throws StartException {
        // Close incoming peer connections meanwhile, or members that start together would wait for
        // each other's responses.
        peerPort.rejectConnections();
        RemoteCluster remote = new RemoteCluster(new PeerHttp(peerPort.dialer()));
        ServerConfig discoveredConfig =
                new InitialMembers(
                                config,
                                DnsNameService.ofSystem(),
                                RouteResolver.of(System.getenv()),
                                log)
                        .discover();
        return config.cluster().isExisting()
                ? new JoinedCluster(discoveredConfig).plan(remote)
                : new NewCluster(discoveredConfig).plan(remote);
    }

    /**
     * Opens the files, and starts the member on them.
     *
     * @param plan the cluster to found or join; null for a restart
     */
    private OpenedMember openAndStart(
            MemberContext memberContext,
            @Nullable ClusterPlan plan,
            ClosedFiles predecessorFiles,
            SocketLoops sockets,
            BoundPorts ports,
            PeerPort peerPort,
            RunningParts parts)
            throws StartException {
        // The old process's way of writing the log; null unless this is a take-over.
        WritePath inheritedWritePath = predecessorFiles.writePath();
        EngineOptions options = context.options();
        if (inheritedWritePath != null) {
            // The old process has just used the database, so its pages are cached.
            options =
                    new EngineOptions(
                            options.wal().withWritePath(inheritedWritePath),
                            options.database().withPopulate(false),
                            options.backend(),
                            options.memoryBytes(),
                            options.forceCheckpointSnapshotCountMax());
        }
        OpenedStorage engine =
                new StorageOpener(
                                memberContext.config(),
                                options.forMemory(
                                        MemoryPlan.ofProcess(), MemberCore::systemMemoryBytes),
                                disk,
                                clock,
                                new WalMetrics(metrics),
                                log)
                        .open(memberContext.dir(), plan, predecessorFiles.log(), parts);
        if (plan == null && isEmpty(engine)) {
            // Old releases left such a log when the first start of a new cluster failed.
            log.warn(
                    "the log is empty; if this member does not join an existing cluster, remove"
                            + " its data directory and start it again",
                    "data-dir",
                    memberContext.dir().root().toString());
        }
        // To open the store, all keys were sorted. That has left garbage in the old generation,
        // which otherwise would not be collected for a long time. After a take-over there is no
        // such garbage, because the old process has saved the key index.
        if (inheritedWritePath == null) {
            System.gc();
        }
        return new ProcessAssembly(
                        memberContext, lifecycle, parts, sockets, ports, peerPort, checked)
                .start(engine);
    }

    private static boolean isEmpty(OpenedStorage engine) {
        OpenedLog openedLog = engine.openedLog();
        return openedLog.snapshotIndex() == 0
                && openedLog.state().isEmpty()
                && openedLog.entries().isEmpty()
                && engine.backend().get().consistentIndex() == 0;
    }

    /** What the extensions see of the member before its files are open. */
    private record StartingMemberView(
            Disk disk, DataDir dir, @Nullable String damage, PeerPort port, BoundPorts ports)
            implements StartingMember {
        @Override
        public PeerHttp http() {
            return new PeerHttp(port.dialer());
        }

        @Override
        public Listening listen(List<ListenUrl> urls, PeerRouter.Endpoint endpoint)
                throws StartException {
            // An extension may wait long for a repair, or until the cluster adds this member, so
            // clients should try another member.
            ports.client().forEach(BoundPorts.Port::rejectConnections);
            ports.clientHttp().forEach(BoundPorts.Port::rejectConnections);
            return port.listenBeforeStart(urls, endpoint);
        }
    }
}

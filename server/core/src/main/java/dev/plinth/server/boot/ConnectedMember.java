package dev.plinth.server.boot;

import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.engine.DamageSetup;
import dev.plinth.server.boot.engine.Loops;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.MemberMetrics;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.PromotionMetrics;
import dev.plinth.server.clients.api.lease.LocalLeases;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.peer.endpoints.ForwardedPromotions;
import dev.plinth.server.replication.peer.endpoints.HashEndpoint;
import dev.plinth.server.replication.peer.endpoints.LeaseForwarder;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.reads.SlowReadLog;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.replication.reconfiguration.SuccessorFinder;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.QuotaSwitchMonitor;
import dev.plinth.server.replication.versions.RefusedEntryGuard;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.state.storage.DirectoryFence;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.walio.io.Clock;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * A member whose loops run and whose services exist, but which listens on no port. {@link
 * MemberAssembly#startLoops} creates it. The caller then starts its timers and serves it to clients
 * and peers.
 */
public final class ConnectedMember {
    /**
     * What this member needs to work with the other members.
     *
     * @param dialer for all requests besides raft's messages
     * @param fitToLead finds the members that may become the next leader; see {@link
     *     dev.plinth.server.boot.extension.MemberExtension#membersFitToLead}
     */
    public record Peers(
            PeerTransport transport,
            PeerDialer dialer,
            Supplier<CompletionStage<Set<Long>>> fitToLead) {}

    private final OpenedStorage engine;
    private final SuccessorFinder successorFinder;
    private final DirectoryFence fence;
    private final QuotaSwitchMonitor quotaSwitch;
    private final Loops loops;
    private final LocalLeases localLeases;
    private final ClusterCalls membershipCalls;
    private ServiceContext services;
    private final PeriodicTasks periodic;
    private final Timers timers;

    /**
     * Starts the loops, and creates the services and the periodic tasks.
     *
     * @param restrictForClients limits what clients can do to the membership
     * @param startAgain restarts the member, if a damaged database requires that
     */
    ConnectedMember(
            MemberAssembly assembly,
            Peers peers,
            UnaryOperator<ClusterCalls> restrictForClients,
            Runnable startAgain)
            throws StartException {
        MemberContext context = assembly.context;
        ServerConfig config = context.config();
        Clock clock = context.clock();
        Log log = context.log();
        long timeoutNanos = config.raft().requestTimeoutNanos();
        engine = assembly.engine();
        MemberCore core = assembly.core();
        Consensus consensus = core.consensus();
        ConsensusMember localMember = consensus.member();
        PeerTransport transport = peers.transport();

        RemoteCluster remote = new RemoteCluster(PeerHttp.keepingConnections(peers.dialer()));
        CorruptionCheckScheduler corruption =
                new CorruptionCheckScheduler(config, localMember, engine, remote, log);
        // A member that founds a cluster has initial peers, and one that joins has existing
        // members.
        boolean isRestart = engine.initialPeers().isEmpty() && engine.existingMembers().isEmpty();
        corruption.checkAtStart(isRestart);

        // Create the pools before the loops, so that they stop after the loops, which pass tasks to
        // them.
        CallThreads threads = assembly.threads.calls().get();
        successorFinder =
                new SuccessorFinder(
                        localMember, transport, engine.alarms()::mayBeCorrupt, peers.fitToLead());
        Consumer<Timers> addDamageTasks =
                new DamageSetup(context).createTasks(engine, core, successorFinder, startAgain);
        fence =
                new DirectoryFence(
                        MarkFile.blockingOlderPrograms(context.disk(), context.dir()),
                        threads.background(),
                        log);
        // It closes after the loops, whose last snapshot may end the need for its file.
        assembly.openedMember().parts().onClose("directory fence", fence);
        quotaSwitch = monitorQuotas(assembly, transport, fence);
        loops =
                new Loops(
                        clock,
                        context.metrics(),
                        assembly.threads.agents(),
                        assembly.openedMember().parts());
        loops.start(engine, consensus, transport, assembly.threads.eventLoops());

        localLeases =
                new LocalLeases(
                        localMember,
                        engine.lessor(),
                        (int) config.requests().requestBytesMax(),
                        threads.background(),
                        threads.reads(),
                        clock);
        membershipCalls =
                new ClusterOperations(
                        localMember,
                        engine.membership()::view,
                        transport,
                        new ForwardedPromotions(localMember, peers.dialer(), timeoutNanos, clock),
                        new PromotionMetrics(context.metrics()),
                        new ClusterOperations.Settings(config.cluster().isStrictReconfig(), clock));
        RemoteCluster remoteForUpgrades = new RemoteCluster(new PeerHttp(peers.dialer()));
        ClusterActions cluster =
                new ClusterActions(
                        restrictForClients.apply(membershipCalls),
                        new LeaseForwarder(
                                localMember,
                                localLeases,
                                peers.dialer(),
                                threads.reads(),
                                timeoutNanos,
                                clock),
                        new Downgrades(localMember, log),
                        new Upgrades(
                                localMember,
                                other ->
                                        remoteForUpgrades.highestVersion(
                                                other.peerUrls(), Upgrades.ASK_TIMEOUT_NANOS),
                                threads.background(),
                                log));
        services =
                core.newServiceContext(
                        context, engine, cluster, threads, assembly.passwords, assembly.random);

        MemberMetrics metrics = new MemberMetrics(context.metrics());
        metrics.registerRefusalGauges(services.state());
        metrics.registerDiskStalls(
                services.state(), () -> consensus.slowSyncs().share(clock.monotonicNanos()));
        periodic = new PeriodicTasks(context, engine, core.receivedSnapshots(), services, remote);
        timers = periodic.createTimers(consensus, core.auth(), corruption);
        addDamageTasks.accept(timers);
        SlowReadLog slowReads =
                new SlowReadLog(
                        consensus::slowReadIndexes,
                        consensus::failedReadIndexes,
                        timeoutNanos,
                        log);
        timers.every(TimeUnit.SECONDS.toNanos(1), slowReads::logNewWarnings);
    }

    private static QuotaSwitchMonitor monitorQuotas(
            MemberAssembly assembly, PeerTransport transport, DirectoryFence fence) {
        OpenedStorage engine = assembly.engine();
        Consensus consensus = assembly.core().consensus();
        Log log = assembly.context.log();
        RefusedEntryGuard guard =
                new RefusedEntryGuard(
                        engine.alarms().quotaSwitch(),
                        transport.programs(),
                        consensus::dropAppliedEntries,
                        consensus::durableSnapshotIndex,
                        fence,
                        log);
        if (assembly.policy.mayBeOpenedByEtcd()) {
            guard.begin(
                    /* hasQuotas= */ !engine.store().quotas().isEmpty(),
                    engine.backend().get().consistentIndex());
        }
        return new QuotaSwitchMonitor(
                consensus.member(),
                engine.alarms().quotaSwitch(),
                engine.store().quotas(),
                transport.programs(),
                id -> transport.connectedSinceNanos(id).isPresent(),
                guard,
                log);
    }

    DirectoryFence fence() {
        return fence;
    }

    public ServiceContext services() {
        return services;
    }

    /**
     * Puts this store's calls under the process's fair scheduler, with the name of the keyspace, or
     * {@link Fairness#MAIN} for the main store. Call this before the calls are served.
     */
    public void joinFairScheduler(Fairness fairness, String keyspace, RunningParts parts) {
        services = services.withScheduler(fairness, keyspace);
        parts.onClose("share", services.scheduler());
    }

    /** The calls that change the membership, without the limits that apply to clients. */
    public ClusterCalls membershipCalls() {
        return membershipCalls;
    }

    public Loops loops() {
        return loops;
    }

    /**
     * The periodic tasks that the main store and keyspaces have alike. They are not started, so the
     * caller can add its own.
     */
    public Timers timers() {
        return timers;
    }

    /** Serves the requests for leases that other members forward. */
    public LeaseCalls localLeases() {
        return localLeases;
    }

    public HashEndpoint hashEndpoint() {
        return new HashEndpoint(
                services.state().member(),
                engine.store()::hashKv,
                services.threads().computations());
    }

    SuccessorFinder successorFinder() {
        return successorFinder;
    }

    /**
     * Adds the periodic tasks that only the main store has.
     *
     * @param onReady runs once, when the cluster knows the member
     */
    void addMainTasks(Runnable onReady) {
        periodic.addMainTasks(timers, quotaSwitch, onReady);
    }
}

package dev.plinth.keyspaces.replica;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.ConnectedMember;
import dev.plinth.server.boot.MemberAssembly;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.peer.endpoints.LeaseEndpoint;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.FillerAgent;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs this member's {@link Replica} of one keyspace. It builds the replica like a member, with a
 * {@link MemberAssembly}, but on the threads and peer connections that all keyspaces share. It adds
 * what only replicas do, such as stopping for damage or a full disk.
 *
 * <p>A replica is <em>announced</em> once it has made itself known to its raft group.
 */
final class RunningReplica implements Replica {
    static final String NO_ROOM =
            "the disk is almost full, and other members still accept puts for this keyspace; free some space on it, or enlarge it";

    private static final long DAMAGE_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final ReplicaLifecycle lifecycle;
    private final RunningParts parts;
    private final List<ListenUrl> advertisedUrls;
    private final List<ListenUrl> listenUrls;
    private final List<MemberExtension> extensions;
    private final OpenedMember openedMember;
    private final GroupSettingsPublisher settingsPublisher;
    private final ConnectedMember member;
    private final DiskWatchdog watchdog;
    private final ReplicaNetwork.Attachment network;
    private final PeerTransport transport;
    private final BooleanSupplier isOutvoted;
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            extensionCalls = new LinkedHashMap<>();
    private final AtomicBoolean isAnnouncedToExtensions = new AtomicBoolean();
    private volatile boolean isActive;
    private volatile boolean isKnownToGroup;
    private volatile boolean leavesRepairToExtension;
    private volatile boolean lacksRoom;
    private volatile @Nullable StopReason pendingStopReason;
    private volatile @Nullable String stopDelayReason;

    /** The replica as the member's extensions see it. */
    private final class Host implements KeyspaceHost {
        private final String name;

        Host(String name) {
            this.name = name;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public void every(long intervalNanos, Runnable task) {
            member.timers().every(intervalNanos, task);
        }

        @Override
        public void leaveRepairToExtension() {
            leavesRepairToExtension = true;
        }
    }

    /**
     * Starts the replica.
     *
     * @param parts the components to close when the replica stops, which already include the
     *     storage. The caller closes them if this fails
     */
    RunningReplica(
            ReplicaContext shared,
            SharedWatchdog sharedWatchdog,
            Keyspace keyspace,
            MemberContext context,
            StorePolicy policy,
            OpenedStorage storage,
            ReplicaLifecycle lifecycle,
            RunningParts parts)
            throws StartException {
        this.lifecycle = lifecycle;
        this.parts = parts;
        advertisedUrls = shared.main().config().cluster().advertiseClient();
        listenUrls = shared.main().config().listeners().client();
        isActive = keyspace.state() == Keyspace.State.ACTIVE;
        extensions = extensions(shared.extensions(), context);
        MemberExtension adapter = shared.memberExtensionAdapter().apply(new Host(keyspace.name()));
        if (adapter != null) {
            extensions.add(adapter);
        }
        MemberThreads threads = shared.threads().open(parts, lifecycle::agentFailed, context.log());
        BackendSlot backend = storage.backend();
        // A defragmentation must stop before the tasks are cancelled, because an interrupt does not
        // end it.
        parts.onClose("defragmentation", () -> backend.get().stopDefragmentation());
        MemberAssembly assembly =
                new MemberAssembly(
                        context,
                        policy,
                        storage,
                        threads,
                        shared.random(),
                        parts,
                        () ->
                                lifecycle.markStopped(
                                        StopReason.Kind.REMOVED, "its group has removed it"));
        openedMember = assembly.openedMember();
        sharedWatchdog.watchKeyspace(openedMember);
        watchdog = assembly.watchdog().or(() -> sharedWatchdog);
        Consensus consensus = openedMember.consensus();
        lifecycle.refuseRequestsWith(consensus::close);
        for (MemberExtension each : extensions) {
            each.opened(openedMember);
        }

        settingsPublisher =
                new GroupSettingsPublisher(
                        consensus.member(),
                        context,
                        assembly.core().origin(),
                        shared::mainClusterVersion,
                        this::onAnnounced);
        AgentRunner.Driver publisherDriver =
                threads.agents().newDriver(settingsPublisher, AgentRunner.Work.UPKEEP);
        settingsPublisher.wakeWith(publisherDriver::wake);
        settingsPublisher.setClientUrls(
                ClientUrls.of(keyspace.address(), advertisedUrls, listenUrls));
        consensus.onStatus(this::onGroupChanged);
        openedMember.membership().onChange(this::onGroupChanged);
        startFiller(threads.agents());

        network = shared.network().attach(context, assembly.engine(), assembly.core(), parts);
        transport = network.transport();
        isOutvoted = ReplicaOrigin.connect(assembly.core().origin(), openedMember, transport);
        member =
                assembly.startLoops(
                        new ConnectedMember.Peers(
                                transport,
                                network.dialer(),
                                () -> CompletableFuture.completedStage(Set.of())),
                        ReadOnlyMembers::new,
                        () ->
                                lifecycle.markStopped(
                                        StopReason.Kind.DAMAGED,
                                        "a damaged page keeps it from installing its leader's snapshot"));
        Fairness fairness = shared.fairness();
        if (fairness != null) {
            member.joinFairScheduler(fairness, keyspace.name(), parts);
        }
        ReplicaHost host =
                new ReplicaHost(openedMember, member, network, extensionCalls, lifecycle);
        for (MemberExtension each : extensions) {
            each.attach(host);
        }
        servePeers();
        parts.onClose("proposals", consensus);
        for (MemberExtension each : extensions) {
            each.start(host);
        }
        startTimers(threads.agents());
        if (context.config().raft().advancesInitialTicks()) {
            consensus.shortenFirstElection();
        }
        consensus.begin();
        publisherDriver.start();
        parts.onClose(settingsPublisher.name(), publisherDriver);
        for (MemberExtension each : extensions) {
            parts.onClose("extension", () -> each.stopping(/* isSignalled= */ false));
        }
    }

    private static List<MemberExtension> extensions(
            List<ExtensionProvider> providers, MemberContext context) throws StartException {
        List<MemberExtension> made = new ArrayList<>();
        for (ExtensionProvider provider : providers) {
            try {
                MemberExtension extension =
                        provider.create(context.config(), null, context.clock(), context.log());
                if (extension != null) {
                    made.add(extension);
                }
            } catch (ConfigException e) {
                throw new StartException(String.valueOf(e.getMessage()), e);
            }
        }
        return made;
    }

    /** Starts the agent that fills the log's next segment with zeros in advance. */
    private void startFiller(AgentRunner agents) {
        WriteAheadLog wal = openedMember.wal();
        if (wal != null) {
            FillerAgent filler = new FillerAgent(wal);
            AgentRunner.Driver driver = agents.newDriver(filler, AgentRunner.Work.COMMIT);
            filler.setWakeUp(driver::wake);
            driver.start();
            parts.onClose(filler.name(), driver);
        }
    }

    /**
     * Serves the other replicas' requests for leases and hashes. There is no route for promotions,
     * because only the leader decides on them.
     */
    private void servePeers() {
        LeaseEndpoint leases =
                new LeaseEndpoint(openedMember.consensus().member(), member.localLeases());
        network.serve(PeerRoute.LEASES, leases);
        network.serve(PeerRoute.LEASES_INTERNAL, leases);
        network.serve(PeerRoute.HASH, member.hashEndpoint());
    }

    private void startTimers(AgentRunner agents) {
        Timers timers = member.timers();
        Clock clock = openedMember.context().clock();
        timers.every(
                TimeUnit.SECONDS.toNanos(1),
                () -> openedMember.consensus().expireRequests(clock.monotonicNanos()));
        timers.every(DAMAGE_CHECK_NANOS, this::checkDamageAndRoom);
        AgentRunner.Driver driver = agents.newDriver(timers, AgentRunner.Work.UPKEEP);
        timers.quiesceWhenIdle(clusterId(), driver::wake);
        driver.start();
        parts.onClose(timers.name(), driver);
    }

    /**
     * Tells the controller if the replica should stop. The replica must not stop by itself: that
     * could cost the group its quorum, which a repair needs too. So it serves what it can until the
     * other replicas have a quorum without it. It stops at once only if the disk is about to be
     * full, because a full disk would stop all stores of this member.
     */
    private void checkDamageAndRoom() {
        if (isOutvoted.getAsBoolean()) {
            // It is part of no quorum, so its stop costs nothing.
            lifecycle.markStopped(StopReason.Kind.OTHER_ORIGIN, ReplicaOrigin.OUTVOTED);
            return;
        }
        // A replica must apply every entry, so only stopping it keeps it from filling the disk.
        DiskQuota disk = services().memory().quotas().disk();
        lacksRoom = disk.mustStop();
        if (lacksRoom && disk.isCritical()) {
            disk.keepStopped();
            lifecycle.markStopped(StopReason.Kind.FAILED, NO_ROOM);
            return;
        }
        StopReason found = findStopReason();
        // A damaged replica may never apply the entry that announces it. Wake the publisher, so
        // that it announces the replica without waiting for that.
        if (found != null && found.kind() == StopReason.Kind.DAMAGED) {
            settingsPublisher.wake();
        }
        if (!Objects.equals(found, pendingStopReason)) {
            stopDelayReason = null;
            pendingStopReason = found;
            lifecycle.notifyController();
        }
    }

    private @Nullable StopReason findStopReason() {
        String damage = openedMember.consensus().member().damage();
        if (damage != null) {
            return new StopReason(StopReason.Kind.DAMAGED, damage);
        }
        if (!leavesRepairToExtension && hasDamagedPage()) {
            return new StopReason(StopReason.Kind.DAMAGED, "a page of its database is damaged");
        }
        return lacksRoom ? new StopReason(StopReason.Kind.FAILED, NO_ROOM) : null;
    }

    @Override
    public @Nullable StopReason pendingStopReason() {
        return pendingStopReason;
    }

    @Override
    public void stopIfStillNeeded() {
        StopReason found = findStopReason();
        if (found == null) {
            return;
        }
        if (found.kind() == StopReason.Kind.FAILED) {
            services().memory().quotas().disk().keepStopped();
        }
        lifecycle.markStopped(found.kind(), found.reason());
    }

    @Override
    public void noteStopDelayed(String reason) {
        StopReason wanted = pendingStopReason;
        if (wanted != null && !reason.equals(stopDelayReason)) {
            stopDelayReason = reason;
            lifecycle
                    .log()
                    .warn(
                            "the replica should stop, but its keyspace needs it",
                            "cause",
                            wanted.reason(),
                            "reason",
                            reason);
        }
    }

    @Override
    public @Nullable String describeStopDelay() {
        String reason = stopDelayReason;
        return reason == null || pendingStopReason == null
                ? null
                : "its replica should stop, but the keyspace needs it: " + reason;
    }

    @Override
    public boolean isStalled() {
        return openedMember.consensus().member().damage() != null;
    }

    @Override
    public boolean isInContact(long replicaId) {
        return replicaId == id() || transport.connectedSinceNanos(replicaId).isPresent();
    }

    /** Proposes a log entry without effect, to test which replicas can store entries. */
    @Override
    public void probe() {
        // The result is not needed: the members' reports show which replicas have stored the probe.
        // That works even if this replica applies no entries.
        var _ = new InternalProposer(openedMember.consensus().member()).probe();
    }

    private void onGroupChanged() {
        settingsPublisher.wake();
        lifecycle.notifyController();
    }

    private void onAnnounced() {
        isKnownToGroup = true;
        announceToExtensionsIfActive();
        lifecycle.markAnnounced();
    }

    /**
     * Announces the replica to its extensions, but only once the keyspace is active. A creation may
     * still be given up, and during a restore the old group still serves.
     */
    private void announceToExtensionsIfActive() {
        if (isKnownToGroup && isActive && !isAnnouncedToExtensions.getAndSet(true)) {
            extensions.forEach(MemberExtension::announced);
        }
    }

    void mainVersionChanged() {
        settingsPublisher.wake();
    }

    @Override
    public long clusterId() {
        return openedMember.membership().clusterId();
    }

    @Override
    public long id() {
        return openedMember.membership().localId();
    }

    @Override
    public OpenedMember opened() {
        return openedMember;
    }

    @Override
    public ServiceContext services() {
        return member.services();
    }

    @Override
    public ClusterCalls clusterCalls() {
        return member.membershipCalls();
    }

    @Override
    public Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            extensionCalls() {
        return Collections.unmodifiableMap(extensionCalls);
    }

    @Override
    public DiskWatchdog watchdog() {
        return watchdog;
    }

    @Override
    public boolean hasDamagedPage() {
        return openedMember.pageDamage().pageCount() > 0;
    }

    @Override
    public boolean isAnnounced() {
        return lifecycle.isAnnounced();
    }

    @Override
    public boolean isElecting() {
        List<Long> voters = openedMember.membership().view().confState().voters();
        return openedMember.consensus().member().leaderId() == 0
                && Quorum.isMajority(voters, this::isInContact);
    }

    @Override
    public void setAwaited(boolean isAwaited) {
        network.setAwaited(isAwaited);
    }

    @Override
    public @Nullable StopReason stopReason() {
        return lifecycle.stopReason();
    }

    @Override
    public void update(Keyspace keyspace) {
        isActive = keyspace.state() == Keyspace.State.ACTIVE;
        announceToExtensionsIfActive();
        openedMember.quota().limitTo(keyspace.quotaBytes());
        settingsPublisher.setClientUrls(
                ClientUrls.of(keyspace.address(), advertisedUrls, listenUrls));
    }

    @Override
    public void close() {
        lifecycle.markClosing();
        parts.close();
    }
}

package dev.plinth.keyspaces.replica;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.ConnectedMember;
import dev.plinth.server.boot.MemberAssembly;
import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberThreads;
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
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link Replica}. It builds the replica like a member, with a {@link MemberAssembly},
 * but on the shared threads and links. It adds what only replicas do, such as stopping for damage
 * or a full disk.
 */
final class RunningReplica implements Replica {
    static final String NO_ROOM =
            "the disk is almost full, and other members still accept puts for this keyspace; free some space on it, or enlarge it";

    private static final long DAMAGE_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final ReplicaLifecycle life;
    private final RunningParts parts;
    private final List<ListenUrl> advertised;
    private final List<ListenUrl> listening;
    private final List<MemberExtension> extensions;
    private final OpenedMember opened;
    private final GroupSettings settings;
    private final ConnectedMember member;
    private final DiskWatchdog watchdog;
    private final ReplicaNetwork.Attachment network;
    private final PeerTransport transport;
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            addedCalls = new LinkedHashMap<>();
    private final AtomicBoolean areExtensionsTold = new AtomicBoolean();
    private volatile boolean isActive;
    private volatile boolean isKnownToGroup;
    private volatile boolean leavesRepairToExtension;
    private volatile boolean lacksRoom;
    private volatile @Nullable End wantedEnd;
    private volatile @Nullable String endDelay;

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
     * @param parts already closes the engine. The caller closes it if this fails
     */
    RunningReplica(
            ReplicaContext shared,
            SharedWatchdog disk,
            Keyspace keyspace,
            MemberContext context,
            StorePolicy policy,
            Engine engine,
            ReplicaLifecycle life,
            RunningParts parts)
            throws StartException {
        this.life = life;
        this.parts = parts;
        advertised = shared.main().config().cluster().advertiseClient();
        listening = shared.main().config().listeners().client();
        isActive = keyspace.state() == Keyspace.State.ACTIVE;
        extensions = extensions(shared.extensions(), context);
        MemberExtension features = shared.features().apply(new Host(keyspace.name()));
        if (features != null) {
            extensions.add(features);
        }
        MemberThreads threads = shared.threads().open(parts, life::agentFailed, context.log());
        BackendSlot backend = engine.backend();
        // A defragmentation must stop before the tasks are cancelled, because an interrupt does not
        // end it.
        parts.onClose("defragmentation", () -> backend.get().stopDefragmentation());
        MemberAssembly wired =
                new MemberAssembly(
                        context,
                        policy,
                        engine,
                        threads,
                        shared.random(),
                        parts,
                        () -> life.end(End.Kind.REMOVED, "its group has removed it"));
        opened = wired.files();
        disk.watch(opened);
        watchdog = wired.watchdog().or(disk);
        Consensus consensus = opened.consensus();
        life.refuseRequestsWith(consensus::close);
        for (MemberExtension each : extensions) {
            each.opened(opened);
        }

        settings = new GroupSettings(consensus.member(), context, shared::version, this::announced);
        AgentRunner.Driver publisher = threads.agents().drive(settings, AgentRunner.Work.UPKEEP);
        settings.wakeWith(publisher::wake);
        settings.publish(ClientUrls.of(keyspace.address(), advertised, listening));
        consensus.onStatus(this::changed);
        opened.membership().onChange(this::changed);
        startFiller(threads.agents());

        network = shared.network().attach(context, wired.engine(), wired.core(), parts);
        transport = network.transport();
        member =
                wired.connect(
                        new ConnectedMember.Peers(
                                transport,
                                network.dialer(),
                                () -> CompletableFuture.completedStage(Set.of())),
                        ReadOnlyMembers::new,
                        () ->
                                life.end(
                                        End.Kind.DAMAGED,
                                        "a damaged page keeps it from installing its leader's snapshot"));
        Fairness fairness = shared.fairness();
        if (fairness != null) {
            member.share(fairness, keyspace.name(), parts);
        }
        ReplicaHost host = new ReplicaHost(opened, member, network, addedCalls, life);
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
        publisher.start();
        parts.onClose(settings.name(), publisher);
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

    private void startFiller(AgentRunner agents) {
        WriteAheadLog wal = opened.wal();
        if (wal != null) {
            FillerAgent filler = new FillerAgent(wal);
            AgentRunner.Driver driver = agents.drive(filler, AgentRunner.Work.COMMIT);
            filler.onWork(driver::wake);
            driver.start();
            parts.onClose(filler.name(), driver);
        }
    }

    /**
     * Serves the other replicas' requests for leases and hashes. There is no route for promotions,
     * because only the leader decides on them.
     */
    private void servePeers() {
        LeaseEndpoint leases = new LeaseEndpoint(opened.consensus().member(), member.localLeases());
        network.serve(PeerRoute.LEASES, leases);
        network.serve(PeerRoute.LEASES_INTERNAL, leases);
        network.serve(PeerRoute.HASH, member.hashEndpoint());
    }

    private void startTimers(AgentRunner agents) {
        Timers timers = member.timers();
        Clock clock = opened.around().clock();
        timers.every(
                TimeUnit.SECONDS.toNanos(1),
                () -> opened.consensus().expire(clock.monotonicNanos()));
        timers.every(DAMAGE_CHECK_NANOS, this::checkDamageAndRoom);
        AgentRunner.Driver driver = agents.drive(timers, AgentRunner.Work.UPKEEP);
        timers.quiesceWhenIdle(clusterId(), driver::wake);
        driver.start();
        parts.onClose(timers.name(), driver);
    }

    /**
     * Tells the controller if the replica should stop. It must not stop by itself: that could cost
     * the group its quorum, which a repair needs too. So until the other replicas have a quorum,
     * this one serves what it can, like a damaged member. The exception is a disk that is about to
     * be full, because that would stop all stores of this member.
     */
    private void checkDamageAndRoom() {
        // A replica must apply every entry, so only its end keeps it from filling the disk.
        DiskQuota disk = services().memory().quotas().disk();
        lacksRoom = disk.mustStop();
        if (lacksRoom && disk.isCritical()) {
            disk.keepStopped();
            life.end(End.Kind.FAILED, NO_ROOM);
            return;
        }
        End found = findReasonToEnd();
        if (found != null && found.kind() == End.Kind.DAMAGED) {
            settings.wake();
        }
        if (!Objects.equals(found, wantedEnd)) {
            endDelay = null;
            wantedEnd = found;
            life.changed();
        }
    }

    private @Nullable End findReasonToEnd() {
        String stall = opened.consensus().member().damage();
        if (stall != null) {
            return new End(End.Kind.DAMAGED, stall);
        }
        if (!leavesRepairToExtension && hasDamagedPage()) {
            return new End(End.Kind.DAMAGED, "a page of its database is damaged");
        }
        return lacksRoom ? new End(End.Kind.FAILED, NO_ROOM) : null;
    }

    @Override
    public @Nullable End wantedEnd() {
        return wantedEnd;
    }

    @Override
    public void endAsWanted() {
        End found = findReasonToEnd();
        if (found == null) {
            return;
        }
        if (found.kind() == End.Kind.FAILED) {
            services().memory().quotas().disk().keepStopped();
        }
        life.end(found.kind(), found.reason());
    }

    @Override
    public void delayEnd(String reason) {
        End wanted = wantedEnd;
        if (wanted != null && !reason.equals(endDelay)) {
            endDelay = reason;
            life.log()
                    .warn(
                            "the replica should stop, but its keyspace needs it",
                            "cause",
                            wanted.reason(),
                            "reason",
                            reason);
        }
    }

    @Override
    public @Nullable String endDelay() {
        String reason = endDelay;
        return reason == null || wantedEnd == null
                ? null
                : "its replica should stop, but the keyspace needs it: " + reason;
    }

    @Override
    public boolean isStalled() {
        return opened.consensus().member().damage() != null;
    }

    @Override
    public boolean isInContact(long replicaId) {
        return replicaId == id() || transport.connectedSinceNanos(replicaId).isPresent();
    }

    @Override
    public void probe() {
        // The members' reports show the result, also to a replica that applies nothing.
        var _ = new InternalProposer(opened.consensus().member()).probe();
    }

    private void changed() {
        settings.wake();
        life.changed();
    }

    private void announced() {
        isKnownToGroup = true;
        tellExtensions();
        life.announced();
    }

    /**
     * Announces the replica to its extensions, but only once the keyspace is active. A creation may
     * still be given up, and during a restore the old group still serves.
     */
    private void tellExtensions() {
        if (isKnownToGroup && isActive && !areExtensionsTold.getAndSet(true)) {
            extensions.forEach(MemberExtension::announced);
        }
    }

    void mainVersionChanged() {
        settings.wake();
    }

    @Override
    public long clusterId() {
        return opened.membership().clusterId();
    }

    @Override
    public long id() {
        return opened.membership().localId();
    }

    @Override
    public OpenedMember opened() {
        return opened;
    }

    @Override
    public ServiceContext services() {
        return member.services();
    }

    @Override
    public ClusterCalls members() {
        return member.members();
    }

    @Override
    public Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            addedCalls() {
        return Collections.unmodifiableMap(addedCalls);
    }

    @Override
    public DiskWatchdog watchdog() {
        return watchdog;
    }

    @Override
    public boolean hasDamagedPage() {
        return opened.pageDamage().pages() > 0;
    }

    @Override
    public boolean isAnnounced() {
        return life.isAnnounced();
    }

    @Override
    public boolean isElecting() {
        List<Long> voters = opened.membership().view().confState().voters();
        return opened.consensus().member().leaderId() == 0
                && Quorum.isMajority(voters, this::isInContact);
    }

    @Override
    public void setAwaited(boolean isAwaited) {
        network.setAwaited(isAwaited);
    }

    @Override
    public @Nullable End end() {
        return life.end();
    }

    @Override
    public void update(Keyspace keyspace) {
        isActive = keyspace.state() == Keyspace.State.ACTIVE;
        tellExtensions();
        opened.quota().limitTo(keyspace.quotaBytes());
        settings.publish(ClientUrls.of(keyspace.address(), advertised, listening));
    }

    @Override
    public void close() {
        life.closing();
        parts.close();
    }
}

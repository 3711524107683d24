package dev.plinth.server.sim.steward;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.raft.Message;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.steward.Steward;
import dev.plinth.steward.StewardAssembly;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.statefulset.Pod;
import dev.plinth.steward.statefulset.PodShutdownGuard;
import dev.plinth.walio.io.sim.PowerLossException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A pod of a StatefulSet with all of the steward's features on. It does what a server's process
 * does around its member, and what the kubelet does around that process.
 */
final class SimulatedPod implements SimulatedMember.Supervisor {
    private static final long TURN_NANOS_MIN = 5 * SimulationOptions.MILLI;
    private static final long GRACE_NANOS = 60 * SimulationOptions.SECOND;
    private static final long RESTART_NANOS_MAX = 6 * SimulationOptions.SECOND;

    /** Only the steward sees this quota, so it defragments although no write is ever refused. */
    private static final long QUOTA_BYTES = 48 << 10;

    final SimulatedMember slot;
    final String name;
    final HangingDisk disk;
    private final StewardSimulation world;
    private final Timeline time;
    private final RandomGenerator random;
    private final Log log;

    private boolean isFilled;

    /** Null while no process runs. */
    private @Nullable StewardAssembly process;

    /** Changes whenever a process ends, or begins with its next member. */
    private int epoch;

    private @Nullable StewardRoutes routes;
    private @Nullable PodShutdownGuard shutdownGuard;
    private @Nullable Joiner joiner;
    private boolean hasFailedToOpen;
    private boolean isStartingAgain;
    private boolean isDeleted;
    private long restartAt;
    private long startedAt;
    private @Nullable BackendQuota quota;

    /** Whether this process has heard that the cluster has removed its member for a repair. */
    private boolean isRemoved;

    /** The member on the volume; 0 if it is empty. */
    long volumeId;

    /** The last member that has completed a start in this pod. */
    private long startedId;

    /** Whether its files were changed, whether it has noticed or not. */
    boolean isInjured;

    /** Whether the member knew of a leader in its steward's last complete turn. */
    boolean hasSeenLeader;

    SimulatedPod(StewardSimulation world, SimulatedMember slot, HangingDisk disk, String name) {
        this.disk = disk;
        this.world = world;
        this.time = world.time;
        this.slot = slot;
        this.name = name;
        this.random = SimulationOptions.generator(world.options.seed(), 700 + slot.index());
        this.log = world.log(name);
        slot.superviseBy(this);
        slot.onStart(this::attach);
    }

    static String url(String name) {
        return "http://" + name + ".db:2380";
    }

    boolean isReplica() {
        return name.contains("replica");
    }

    boolean isRunning() {
        return process != null;
    }

    /** Whether its process has got the signal, and still runs. */
    boolean isDeleted() {
        return isDeleted;
    }

    int epoch() {
        return epoch;
    }

    /** Null while nothing listens at the peer URL. */
    @Nullable StewardRoutes routes() {
        return routes;
    }

    /** Whether the running member has met damage. */
    boolean knowsOfDamage() {
        return slot.up().member().damage() != null
                || slot.up().opened().pageDamage().pageCount() > 0;
    }

    /** Whether its report gives a reason for a step that it holds back. */
    boolean saysWhyItWaits() {
        String report =
                Objects.requireNonNull(routes).respond(PeerRoute.STATE, "", "").join().text();
        return report.contains("\"waits\":[\"");
    }

    /** Proposes a request about alarms at the running member. It may be lost. */
    void alarm(AlarmRequest.AlarmAction action, AlarmType type, long memberId) {
        AlarmRequest request =
                AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(type)
                        .setMemberID(memberId)
                        .build();
        slot.call(
                slot.life(),
                () ->
                        new InternalProposer(slot.up().member())
                                .propose(InternalRaftRequest.ALARM_FIELD_NUMBER, request, _ -> {}));
    }

    /** Another member's list has arrived. */
    void gotMembers(List<ClusterMember> members) {
        if (!world.isStatefulSet
                && joiner != null
                && world.cluster().removedIds().contains(volumeId)
                && members.stream().noneMatch(each -> each.peerUrls().contains(url(name)))) {
            isRemoved = true;
        }
    }

    /** Takes away the quota that the running member's steward sees, or brings it back. */
    void giveRoom(boolean hasRoom) {
        isFilled = false;
        if (quota != null) {
            quota.limitTo(hasRoom ? -1 : QUOTA_BYTES);
        }
    }

    /** Makes the database look full until its next defragmentation, if that would free enough. */
    void fill() {
        giveRoom(true);
        if (quota != null && slot.isUp()) {
            Backend backend = slot.up().backend();
            isFilled = backend.sizeInUseBytes() < backend.sizeBytes() * 3 / 4;
            quota.limitTo(isFilled ? backend.sizeBytes() : -1);
        }
    }

    // --- the kubelet ---

    /** Starts or deletes the pod, as the size of its set demands. */
    void follow(boolean isWanted) {
        if (!isWanted) {
            delete();
        } else if (!isRunning() && time.now() >= restartAt) {
            slot.enroll(true);
            slot.start();
        }
    }

    /** Sends the signal, and kills the process at the end of its grace period. */
    void delete() {
        if (isDeleted || !isRunning() || shutdownGuard == null) {
            if (!isDeleted) {
                kill(SimulatedMember.End.KILL);
                slot.enroll(false);
            }
            return;
        }
        isDeleted = true;
        time.tell(() -> name + ": deleted");
        var _ =
                shutdownGuard
                        .requestShutdown()
                        .thenRun(() -> {
                            world.steps.stops(this);
                            later(0, () -> kill(SimulatedMember.End.STOP));
                        });
        later(GRACE_NANOS, () -> kill(SimulatedMember.End.KILL));
    }

    /** Ends the process, also if it has no member. */
    void kill(SimulatedMember.End end) {
        if (slot.isUp()) {
            slot.end(end);
        } else if (isRunning()) {
            slot.endWithoutMember(end);
        }
    }

    /** Cuts the power for a while. */
    void stayDown(long nanos) {
        time.tell(() -> name + ": loses power");
        kill(SimulatedMember.End.POWER_LOSS);
        slot.enroll(false);
        restartAt = Math.max(restartAt, time.now() + nanos);
    }

    void loseVolume() {
        time.tell(() -> name + ": loses its volume");
        kill(SimulatedMember.End.POWER_LOSS);
        slot.replaceDisk();
        volumeId = 0;
        isInjured = false;
    }

    /** Runs an action later, unless this member or this attempt to get one has ended by then. */
    private void later(long nanos, Runnable action) {
        int own = epoch;
        time.after(
                nanos,
                () -> {
                    if (own == epoch) {
                        action.run();
                    }
                });
    }

    // --- the process ---

    @Override
    public void start() {
        if (isRunning()) {
            return;
        }
        try {
            Pod pod =
                    world.isStatefulSet
                            ? new Pod(slot.config(), world.api, task -> soon(task::run), log)
                            : null;
            process = new StewardAssembly(slot.config(), pod, slot.clock(), random, log);
        } catch (ConfigException e) {
            throw new Violation("start", e);
        }
        arrive(null);
    }

    private void soon(SimulatedNetwork.Work work) {
        later(random.nextLong(5 * SimulationOptions.MILLI), () -> slot.call(slot.life(), work));
    }

    private StewardAssembly process() {
        return Objects.requireNonNull(process);
    }

    private void arrive(@Nullable String damage) {
        epoch++;
        hasFailedToOpen = damage != null;
        slot.disk().makeDurableDirectory(slot.config().identity().dataDir());
        DataDir dir = new DataDir(slot.disk(), slot.config().identity().dataDir(), null, log);
        orExit(() -> {
            // A crash during a member's first start can leave no log. Later, that would be a fault.
            if (world.isStatefulSet && volumeId != startedId && !dir.hasWal()) {
                volumeId = 0;
            }
            joiner = process().joiner(slot.disk(), dir, world.peers.of(this), damage);
            if (joiner == null && volumeId == 0 && !world.isStatefulSet) {
                open(new StartPlan(new NewCluster(slot.config()).planFromFlags(), false));
            } else if (joiner == null) {
                open(process().planWithExistingFiles());
            } else {
                routes = process().routes(joiner);
                awaitPlan();
            }
        });
    }

    private void awaitPlan() throws StartException, IOException {
        StartPlan plan = Objects.requireNonNull(joiner).turn();
        if (plan == null) {
            var _ =
                    joiner.nextTurn(this::after)
                            .whenComplete((_, _) -> later(0, () -> orExit(this::awaitPlan)));
        } else {
            open(plan);
        }
    }

    private CompletableFuture<?> after(long nanos) {
        CompletableFuture<Void> passed = new CompletableFuture<>();
        // The pod's clock may be slower than the timeline.
        later(Math.max(TURN_NANOS_MIN, nanos), () -> passed.complete(null));
        return passed;
    }

    private interface Start {
        void run() throws StartException, IOException;
    }

    private void orExit(Start start) {
        try {
            start.run();
        } catch (StartException | IOException | PowerLossException e) {
            time.tell(() -> name + ": exits: " + e.getMessage());
            if (isRemoved && e instanceof StartException refusal && refusal.getCause() == null) {
                world.steps.violated("stranded", name + " exits in the middle of its repair");
            }
            kill(SimulatedMember.End.POWER_LOSS);
        }
    }

    private void open(StartPlan plan) {
        epoch++;
        joiner = null;
        routes = null;
        ClusterPlan cluster = plan.cluster();
        if (cluster != null) {
            world.steps.replacesFiles(this, cluster);
            volumeId = cluster.identity().memberId();
            isRemoved = false;
            isInjured = false;
        } else if (isRemoved) {
            world.steps.violated("stranded", name + " gives up in the middle of its repair");
        }
        slot.open(cluster);
    }

    @Override
    public boolean failedToOpen(Exception failure) {
        if (!isInjured || !DamageException.isDamage(failure)) {
            return false;
        }
        // A server closes what it has opened.
        isStartingAgain = !hasFailedToOpen;
        String damage = String.valueOf(failure.getMessage());
        time.tell(() -> name + ": cannot open its files: " + damage);
        slot.endWithoutMember(SimulatedMember.End.KILL);
        if (isRunning()) {
            arrive(damage);
        }
        return true;
    }

    private void attach() {
        WholeMember member = slot.up();
        OpenedMember real = member.opened();
        world.wrongKeys.attach(this);
        quota = new BackendQuota(QUOTA_BYTES, () -> real.backend().get().sizeBytes());
        OpenedMember opened =
                new OpenedMember(
                        real.context(),
                        real.backend(),
                        real.pageDamage(),
                        real.wal(),
                        real.store(),
                        real.alarms(),
                        quota,
                        real.membership(),
                        real.consensus(),
                        real.applier(),
                        real.changeRegistry(),
                        real.origin(),
                        real.parts());
        startedAt = time.now();
        startedId = volumeId;

        StewardAssembly.Components components;
        try {
            process().onFilesOpened(opened);
            components = process().components(opened, new Host(member), world.peers.of(this));
        } catch (StartException e) {
            throw new Violation("start", e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        routes = components.routes();
        shutdownGuard = components.shutdownGuard();
        Steward steward = components.steward();
        member.keepUp(this::startAgain, steward::eligibleSuccessors);
        steward.wakeWith(() -> soon(() -> turn(steward)));
        keepTurning(steward);
        keepTurning(Objects.requireNonNull(components.scrub()));
    }

    private void turn(Agent agent) {
        boolean hasLeader = slot.up().member().leaderId() != 0;
        var _ = agent.doWork();
        if (agent instanceof Steward) {
            hasSeenLeader = hasLeader;
        }
    }

    private void keepTurning(Agent agent) {
        later(
                Math.max(TURN_NANOS_MIN, agent.idleNanosMax()),
                () ->
                        slot.call(
                                slot.life(),
                                () -> {
                                    turn(agent);
                                    keepTurning(agent);
                                }));
    }

    private void startAgain() {
        later(
                0,
                () -> {
                    isStartingAgain = true;
                    slot.end(SimulatedMember.End.STOP);
                    later(
                            0,
                            () -> {
                                if (isRunning()) {
                                    arrive(null);
                                }
                            });
                });
    }

    @Override
    public void removed() {
        if (process().onRemoved()) {
            isRemoved = !world.isStatefulSet;
            startAgain();
        } else {
            // The exit code is 0, so a service manager does not start it again.
            later(0, () -> stayDown(TimeUnit.DAYS.toNanos(1)));
        }
    }

    @Override
    public void ended() {
        epoch++;
        disk.end();
        routes = null;
        shutdownGuard = null;
        joiner = null;
        if (!isStartingAgain || isDeleted) {
            process = null;
            isRemoved = false;
            restartAt = time.now() + random.nextLong(RESTART_NANOS_MAX);
            slot.enroll(!isDeleted);
        }
        isStartingAgain = false;
        isDeleted = false;
        world.peers.closeConnections(this);
    }

    /** Shows each change to the {@link StepCheck} on its way to the member. */
    private final class Host implements StewardAssembly.Host, PeerTransport {
        private final WholeMember member;

        Host(WholeMember member) {
            this.member = member;
        }

        @Override
        public PeerTransport transport() {
            return this;
        }

        @Override
        public ClusterCalls cluster() {
            return world.steps.around(SimulatedPod.this, member.cluster());
        }

        @Override
        public Executor computations() {
            return task -> soon(task::run);
        }

        @Override
        public void defragment(long patienceNanos) {
            world.steps.defragments(SimulatedPod.this);
            var _ = member.backend().defragment();
            if (isFilled) {
                giveRoom(true);
            }
        }

        @Override
        public void startAgain(boolean isRepair) {
            if (isRepair) {
                world.steps.restarts(SimulatedPod.this);
            }
            SimulatedPod.this.startAgain();
        }

        @Override
        public void fail(Throwable cause) {
            world.steps.violated("one cluster", name + " fails: " + cause.getMessage());
        }

        /**
         * A connection outlives its process, here for as long as no other member takes its place.
         */
        @Override
        public OptionalLong connectedSinceNanos(long memberId) {
            for (SimulatedPod other : world.pods) {
                if (other.slot.memberId() == memberId
                        && other != SimulatedPod.this
                        && !world.peers.isCut(SimulatedPod.this, other)) {
                    long age = time.now() - Math.max(startedAt, other.startedAt);
                    return OptionalLong.of(slot.clock().monotonicNanos() - age);
                }
            }
            return OptionalLong.empty();
        }

        @Override
        public Set<Long> removedIds() {
            return member.transport().removedIds();
        }

        @Override
        public void send(List<Message> messages) {
            throw new UnsupportedOperationException("a steward sends no raft messages");
        }

        @Override
        public void setMembers(ClusterView view) {
            throw new UnsupportedOperationException("a steward connects no members");
        }
    }
}

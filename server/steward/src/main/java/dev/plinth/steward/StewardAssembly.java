package dev.plinth.steward;

import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.StewardConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.RejoinMark;
import dev.plinth.steward.autopilot.Autopilot;
import dev.plinth.steward.autopilot.AutopilotInterval;
import dev.plinth.steward.autopilot.AutopilotOverview;
import dev.plinth.steward.repair.FoundDamage;
import dev.plinth.steward.repair.Rejoin;
import dev.plinth.steward.repair.Repairs;
import dev.plinth.steward.repair.ReplicaRepair;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.rules.BackoffReconciler;
import dev.plinth.steward.rules.DiskTurns;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.statefulset.Pod;
import dev.plinth.steward.statefulset.PodJoiner;
import dev.plinth.steward.statefulset.PodShutdownGuard;
import dev.plinth.steward.statefulset.StatefulSetReconciler;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Builds the steward, the controller that repairs and maintains a member. One instance of this
 * class lasts as long as the process. The process may run several members one after the other,
 * because a repair replaces the member. This class has neither sockets nor threads. For each
 * member, the starting thread calls {@link #joiner}, {@link #onFilesOpened} and {@link
 * #components}, in this order.
 */
public final class StewardAssembly {
    private static final long TURN_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int TURNS_PER_INTERVAL = 5;

    /**
     * If the main store's maintenance has to wait for the disk, no keyspace gets the disk for this
     * many autopilot intervals. The main store's autopilot tries again after one interval.
     */
    private static final int RESERVED_INTERVALS = 3;

    /** What the steward needs of a running member, beside its files and loops. */
    public interface Host extends Pod.MemberLifecycle {
        PeerTransport transport();

        ClusterCalls cluster();

        /** Runs work that takes long. */
        Executor computations();

        /**
         * Defragments the database, and blocks meanwhile. The work slows down for clients' writes
         * during the first quarter of {@code timeBudgetNanos}.
         */
        void defragment(long timeBudgetNanos) throws RefusedException;
    }

    /**
     * The steward's parts for one member or replica.
     *
     * @param steward has no reconciler if no flag asks for one, and then needs no turns
     * @param scrub null without {@code --auto-repair}
     * @param shutdownGuard null unless this is a pod
     */
    public record Components(
            Steward steward,
            StewardRoutes routes,
            AutopilotOverview overview,
            @Nullable Scrub scrub,
            @Nullable PodShutdownGuard shutdownGuard) {}

    private final ServerConfig config;
    private final @Nullable Pod pod;
    private final Clock clock;
    private final RandomGenerator random;
    private final Log log;
    // With these, the member's stores take turns in using the disk for maintenance and for scrubs.
    private final DiskTurns maintenanceTurns;
    private final DiskTurns scrubTurns;

    private volatile @Nullable OpenedMember mainStore;

    /** How many starts in a row have asked for a repair of the present files. */
    private volatile int repairAttempts;

    /** Whether the cluster has removed the running member after its request for a repair. */
    private volatile boolean isRemovedForRepair;

    /** Whether this process has asked for a repair of the member that it runs. */
    private volatile boolean hasAskedForRepair;

    /**
     * @param pod null without {@code --stateful-set}
     * @param random makes new member IDs, so it must not give the same numbers in another process
     */
    public StewardAssembly(
            ServerConfig config, @Nullable Pod pod, Clock clock, RandomGenerator random, Log log) {
        this.config = config;
        this.pod = pod;
        this.clock = clock;
        this.random = random;
        this.log = log;
        this.maintenanceTurns =
                new DiskTurns(
                        clock, RESERVED_INTERVALS * config.steward().autopilotIntervalNanos());
        this.scrubTurns = new DiskTurns(clock, /* reservationNanos= */ 0);
    }

    /**
     * Returns the {@link Joiner} that gets a new member ID from the cluster, for a pod without a
     * member or for a repair; null if the process starts with the files that it has.
     *
     * @param damage why the files could not be opened; null if the process has not tried to open
     *     them yet
     */
    public @Nullable Joiner joiner(Disk disk, DataDir dir, Peers peers, @Nullable String damage)
            throws StartException, IOException {
        boolean wasRemoved = isRemovedForRepair;
        isRemovedForRepair = false;
        if (pod != null && pod.needsToJoin(dir)) {
            hasAskedForRepair = false;
            return new PodJoiner(pod, peers, disk, dir, clock, random);
        }
        if (!config.steward().repairsItself()) {
            return null;
        }
        // A mark is a file that keeps a fact across restarts: that damage was found, or that a
        // repair has begun.
        MarkFile damageMark = MarkFile.ofDamage(disk, dir);
        boolean hasRepairBegun = new RejoinMark(disk, dir).isSet();
        String reason = damage;
        StartPlan planIfRefused = null;
        if (reason == null && !dir.hasWal() && hasRepairBegun) {
            reason = "an earlier repair did not end";
        } else if (reason == null && dir.hasWal() && damageMark.isSet()) {
            reason = damageMark.text();
            // If the repair is refused, the member can run on these files again, unless an earlier
            // repair has begun to move them aside or has removed the member.
            planIfRefused = hasRepairBegun || wasRemoved ? null : planWithExistingFiles();
        } else if (reason == null && wasRemoved) {
            // A request for a repair has taken effect late. Meanwhile, a clean scrub has cleared
            // the damage mark.
            reason = "an earlier request for a repair has removed this member";
        }
        repairAttempts = reason == null ? 0 : repairAttempts + 1;
        hasAskedForRepair |= reason != null;
        if (reason == null) {
            return null;
        }
        List<String> others = pod == null ? NewCluster.otherUrls(config) : pod.otherUrls();
        return new Rejoin(
                new Rejoin.Cause(reason, planIfRefused, wasRemoved),
                others,
                peers,
                config,
                disk,
                dir,
                clock,
                random,
                log);
    }

    /** The routes of a process that has no member yet. */
    public StewardRoutes routes(Joiner joiner) {
        return new StewardRoutes(joiner::report, podUrl(), /* repairs= */ null);
    }

    public StartPlan planWithExistingFiles() {
        return new StartPlan(/* cluster= */ null, pod != null && pod.isRecovering());
    }

    /** Call this when the member's files are open, and before it talks to others. */
    public void onFilesOpened(OpenedMember member) throws StartException, IOException {
        mainStore = member;
        if (pod != null) {
            pod.onFilesOpened(member.context().disk(), member.context().dir(), member.membership());
        }
    }

    /** Creates the steward's parts for the main store. */
    public Components components(OpenedMember member, Host host, Peers peers) throws IOException {
        MemberContext context = member.context();
        StewardConfig settings = config.steward();
        FoundDamage damage = new FoundDamage(MarkFile.ofDamage(context.disk(), context.dir()), log);
        RejoinMark rejoinMark = new RejoinMark(context.disk(), context.dir());
        Controls controls =
                new MemberControls(member, host, damage, /* isMainPaused= */ () -> false);
        AutopilotInterval interval = new AutopilotInterval(settings.autopilotIntervalNanos());

        Autopilot autopilot =
                settings.hasAutopilot()
                        ? new Autopilot(
                                interval,
                                settings.leaderPriority(),
                                settings.becomesVoter(),
                                context.metrics(),
                                log)
                        : null;
        // The rejoin mark means that a repair has created this member, so the request for a repair
        // is fulfilled.
        hasAskedForRepair &= !rejoinMark.isSet();
        if (autopilot != null && rejoinMark.isSet()) {
            autopilot.countRepair();
        }
        repairAttempts = damage.isKnown() ? repairAttempts : 0;
        Repairs repairs =
                config.steward().repairsItself() || rejoinMark.isSet()
                        ? new Repairs(
                                config,
                                controls::localState,
                                controls::probe,
                                controls::confirmQuorum,
                                id -> controls.dependents().isLeaving(id),
                                damage,
                                rejoinMark,
                                MarkFile.ofOwedRepairs(context.disk(), context.dir()),
                                repairAttempts,
                                log)
                        : null;
        PodShutdownGuard shutdownGuard = pod == null ? null : new PodShutdownGuard(pod);
        List<Reconciler> reconcilers =
                Stream.of(
                                shutdownGuard,
                                repairs,
                                pod == null ? null : new StatefulSetReconciler(pod, host),
                                autopilot == null
                                        ? null
                                        : withDiskTurn(
                                                autopilot, maintenanceTurns.ofMainStore(), member))
                        .filter(Objects::nonNull)
                        .toList();

        Steward steward = steward(controls, peers, reconcilers);
        Supplier<Report> reports = reports(controls, steward, autopilot);
        return new Components(
                steward,
                new StewardRoutes(reports, podUrl(), repairs),
                new AutopilotOverview(controls::localState, reports, peers),
                config.steward().repairsItself() ? new Scrub(member, damage) : null,
                shutdownGuard);
    }

    /**
     * Creates the steward's parts for the replica of a keyspace. Any thread, after {@link
     * #onFilesOpened}.
     */
    public KeyspaceSteward keyspaceSteward(OpenedMember replica, Host host, Peers peers)
            throws IOException {
        MemberContext context = replica.context();
        StewardConfig settings = config.steward();
        OpenedMember main = Objects.requireNonNull(mainStore);
        FoundDamage damage =
                new FoundDamage(MarkFile.ofDamage(context.disk(), context.dir()), context.log());
        Controls controls =
                new MemberControls(
                        replica, host, damage, () -> main.alarms().autopilotPausedSince() != null);
        long intervalNanos = settings.autopilotIntervalNanos();
        List<BackoffReconciler> reconcilers = new ArrayList<>();
        Scrub scrub = null;
        if (settings.repairsItself()) {
            scrub = new Scrub(replica, damage, scrubTurns.ofKeyspace());
            reconcilers.add(
                    new BackoffReconciler(new ReplicaRepair(damage, context.log()), intervalNanos));
        }
        Autopilot autopilot = null;
        if (settings.hasAutopilot()) {
            autopilot =
                    Autopilot.ofKeyspace(
                            new AutopilotInterval(intervalNanos), context.metrics(), context.log());
            reconcilers.add(
                    new BackoffReconciler(
                            withDiskTurn(autopilot, maintenanceTurns.ofKeyspace(), replica),
                            intervalNanos));
        }
        Steward steward = steward(controls, peers, List.copyOf(reconcilers));
        Supplier<Report> reports = reports(controls, steward, autopilot);
        AutopilotOverview overview = new AutopilotOverview(controls::localState, reports, peers);
        return new KeyspaceSteward(
                new Components(
                        steward,
                        new StewardRoutes(reports, /* podUrl= */ null, /* repairs= */ null),
                        overview,
                        scrub,
                        /* shutdownGuard= */ null),
                reconcilers,
                intervalNanos);
    }

    /**
     * Makes a reconciler's long steps wait until no other store of the member is at work on the
     * disk.
     */
    private static Reconciler withDiskTurn(
            Reconciler reconciler, DiskTurns.Turn turn, OpenedMember store) {
        store.parts().onClose("turn for chores", turn::release);
        return turn.wrap(reconciler);
    }

    private Steward steward(Controls controls, Peers peers, List<Reconciler> reconcilers) {
        Steward.Times times =
                new Steward.Times(
                        Math.min(
                                TURN_NANOS_MAX,
                                config.steward().autopilotIntervalNanos() / TURNS_PER_INTERVAL),
                        TimeUnit.MILLISECONDS.toNanos(config.raft().electionMillis()),
                        config.raft().requestTimeoutNanos());
        return new Steward(controls, peers, reconcilers, times, clock);
    }

    private static Supplier<Report> reports(
            Controls controls, Steward steward, @Nullable Autopilot autopilot) {
        return () -> {
            LocalState here = controls.localState();
            return here.ownReport()
                    .with(steward.flags(), autopilot == null ? null : autopilot.report(here))
                    .withStoredIndexesAndWaitReasons(here.storedIndexes(), steward.waitReasons());
        };
    }

    /**
     * Notes that the cluster has removed the member. Returns true if the process should keep
     * running and wait for a new member ID.
     */
    public boolean onRemoved() {
        if (pod != null) {
            pod.onRemoved();
        }
        // A request for a repair may take effect after the member has given up on it.
        isRemovedForRepair = hasAskedForRepair;
        return pod != null || isRemovedForRepair;
    }

    private @Nullable String podUrl() {
        return pod == null ? null : pod.url();
    }
}

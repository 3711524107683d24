package dev.plinth.lab.torture;

import dev.plinth.client.CallOptions;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.torture.automation.AutopilotCheck;
import dev.plinth.lab.torture.automation.BackupCheck;
import dev.plinth.lab.torture.availability.AvailabilityProber;
import dev.plinth.lab.torture.availability.Connectivity;
import dev.plinth.lab.torture.availability.Probe;
import dev.plinth.lab.torture.cluster.ActiveKeyspace;
import dev.plinth.lab.torture.cluster.AutomationSettings;
import dev.plinth.lab.torture.cluster.BackupFolder;
import dev.plinth.lab.torture.cluster.MemberProgram;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.faults.FaultRunner;
import dev.plinth.lab.torture.faults.Flood;
import dev.plinth.lab.torture.faults.LatencyJitter;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.Violations;
import dev.plinth.lab.torture.keyspaces.KeyspaceRound;
import dev.plinth.lab.torture.traffic.MaintenanceTraffic;
import dev.plinth.lab.torture.traffic.Traffic;
import dev.plinth.lab.torture.traffic.TrafficContext;
import dev.plinth.lab.torture.traffic.TrafficKind;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One round of {@code plinth torture}. It starts a new cluster, runs the traffic and the faults of
 * its {@link RoundPlan}, waits until the cluster has recovered, and checks what the clients saw.
 */
final class TortureRound {
    /** This many clients keep a read in progress through each member at nearly any moment. */
    private static final int CLIENTS_PER_MEMBER = 8;

    private static final int CLIENTS_MIN = 8;

    /**
     * How many further clients run the round's traffic, and switch to another member after each
     * call.
     */
    private static final int ROAMING_CLIENTS = 6;

    /**
     * How many clients run the {@code CrossMemberTraffic}, which checks that one member serves what
     * another has just acknowledged.
     */
    private static final int CROSS_MEMBER_CLIENTS = 4;

    /** A keyspace has fewer clients, so that several fit on a small machine. */
    private static final int KEYSPACE_CLIENTS_PER_MEMBER = 2;

    /** How often the memory check reads a member's metrics. */
    private static final long SAMPLE_MILLIS = 500;

    /**
     * How often the memory check reads the metrics with {@code --rate}. Reading more often would
     * cost more CPU time than such a light load does.
     */
    private static final long PACED_SAMPLE_MILLIS = 10_000;

    private final RoundPlan plan;
    private final Features features;
    private final Path folder;
    private final Duration length;
    private final ProcessReaper reaper;
    private final Consumer<String> progress;
    private final Violations violations = new Violations();
    private final FaultLog faultLog = new FaultLog();

    /** The runs of all stores. The main store comes first. */
    private final List<StoreRun> stores = new ArrayList<>();

    private final List<StoreRun.Statistics> storeStatistics = new ArrayList<>();
    private final SplittableRandom random;
    private List<String> voters = List.of();
    private List<Probe> probes = List.of();
    private volatile long startNanos = System.nanoTime();
    private volatile boolean isStopping;

    /** An exception that shows a bug in this tool, not in a member; null if there was none. */
    private volatile @Nullable RuntimeException toolBug;

    /**
     * The outcome of a round.
     *
     * @param lateWrites number of writes that took effect after their client had been told that the
     *     outcome is unknown
     * @param lateWriteNanosMax the longest delay of such a write; the true one may be longer
     */
    record Result(
            RoundPlan plan,
            List<Operation> operations,
            long revisions,
            List<FaultLog.Disturbance> disturbances,
            Violations violations,
            int lateWrites,
            long lateWriteNanosMax,
            List<Probe> probes,
            Connectivity connectivity) {}

    /**
     * The optional features that the user has turned on.
     *
     * @param backupTool the path of {@code plinth}, with which the backup is restored; null for no
     *     backup
     * @param keyspaces null for none
     * @param delayMax the longest delay that {@link LatencyJitter} adds to a link between members.
     *     Zero turns off the slowdown of both links and disks
     * @param limitsDisks whether the speed of the disks changes too
     * @param rate steps per second of all clients of a store together; 0 for no limit
     */
    record Features(
            boolean hasAutopilot,
            @Nullable String backupTool,
            @Nullable KeyspaceSettings keyspaces,
            Duration delayMax,
            boolean limitsDisks,
            int rate) {}

    /**
     * The settings for the keyspaces that last for the whole round, and get traffic like the main
     * store.
     *
     * @param trafficKinds assigned to the keyspaces round-robin, beginning after the main store's
     *     kind
     * @param launcher the path of {@code plinth}
     */
    record KeyspaceSettings(int count, List<TrafficKind> trafficKinds, String launcher) {}

    TortureRound(
            RoundPlan plan,
            Features features,
            Path folder,
            Duration length,
            ProcessReaper reaper,
            Consumer<String> progress) {
        this.plan = plan;
        this.features = features;
        this.folder = folder;
        this.length = length;
        this.reaper = reaper;
        this.progress = progress;
        this.random = new SplittableRandom(plan.trafficSeed());
    }

    /**
     * Runs the round.
     *
     * @throws IOException if the cluster does not start
     */
    Result run(List<MemberProgram> programs) throws IOException, InterruptedException {
        KeyspaceSettings keyspaceSettings = features.keyspaces();
        AutomationSettings automation =
                new AutomationSettings(
                        features.hasAutopilot(),
                        features.backupTool() == null ? null : new BackupFolder(folder));
        try (TortureCluster cluster =
                new TortureCluster(
                        folder,
                        programs,
                        plan.replicas(),
                        keyspaceSettings == null ? 0 : keyspaceSettings.count(),
                        plan.limits(),
                        automation,
                        plan.smallDiskMember(),
                        plan.freezesDisks(),
                        plan.isSecure(),
                        features.limitsDisks() && programs.size() > 1,
                        reaper,
                        this::reportExit)) {
            voters = cluster.voters().stream().map(TortureMember::name).toList();
            if (keyspaceSettings == null) {
                var _ =
                        runAndCheck(
                                cluster,
                                /* keyspaces= */ null,
                                /* longLivedKeyspaces= */ List.of());
            } else {
                runWithKeyspaces(cluster, keyspaceSettings);
            }
        }
        RuntimeException failed = toolBug;
        if (failed != null) {
            throw new IOException("a client of this tool failed: " + failed, failed);
        }
        return result();
    }

    private long now() {
        return System.nanoTime() - startNanos;
    }

    private void runWithKeyspaces(TortureCluster cluster, KeyspaceSettings settings)
            throws IOException, InterruptedException {
        try (KeyspaceRound keyspaces =
                new KeyspaceRound(
                        settings.count(), cluster.members(), folder, violations, this::now)) {
            // The check for leaks deletes the keyspaces, which would destroy the evidence of a
            // violation.
            if (runAndCheck(cluster, keyspaces, keyspaces.createLongLived())
                    && violations.count() == 0) {
                keyspaces.checkLeaks();
            }
            keyspaces.checkLogs(faultLog);
            if (violations.count() > 0) {
                keyspaces.keepEvidence();
            }
            progress.accept("          keyspaces: " + keyspaces.summary());
        }
    }

    /**
     * Runs the traffic and the faults, and then all checks. Returns whether the cluster has
     * recovered.
     *
     * @param longLivedKeyspaces the keyspaces that get traffic for the whole round
     */
    private boolean runAndCheck(
            TortureCluster cluster,
            @Nullable KeyspaceRound keyspaces,
            List<ActiveKeyspace> longLivedKeyspaces)
            throws IOException, InterruptedException {
        startNanos = System.nanoTime();
        StoreRun.Shared shared =
                new StoreRun.Shared(
                        plan.limits(),
                        faultLog,
                        this::now,
                        new AtomicInteger(),
                        features.rate(),
                        e -> toolBug = e);
        List<StoreAccess> accesses =
                cluster.members().stream().map(TortureMember::mainStore).toList();
        StoreRun main = new StoreRun(accesses, plan.trafficKind(), shared, violations, random);
        stores.add(main);
        boolean hasRecovered;
        try (BackupCheck backup = backupCheck(main.context(), cluster.automation());
                AvailabilityProber prober =
                        new AvailabilityProber(cluster.voters(), this::now, shared.onBug())) {
            int clients = Math.max(CLIENTS_MIN, CLIENTS_PER_MEMBER * accesses.size());
            startMemoryChecks(
                    cluster,
                    main.traffic(),
                    /* callerCount= */ main.start(
                            new StoreRun.ClientCounts(
                                    clients, ROAMING_CLIENTS, CROSS_MEMBER_CLIENTS)));
            if (keyspaces != null) {
                startKeyspaces(keyspaces, longLivedKeyspaces, shared);
            }
            // Starting the clients can take seconds, which must not shift the schedule.
            long begin = now();
            prober.start(begin, begin + length.toNanos());
            injectFaults(cluster, longLivedKeyspaces, begin);
            isStopping = true;
            stores.forEach(StoreRun::stop);
            if (keyspaces != null) {
                keyspaces.stop();
            }
            probes = prober.finish();
            hasRecovered = awaitRecoveryAndCheck(cluster, keyspaces);
            if (hasRecovered) {
                checkAutomation(main.context(), backup);
            }
        } finally {
            isStopping = true;
            stores.forEach(StoreRun::close);
            // Close the connections to the keyspaces. Each TortureMember closes its connection to
            // the main store.
            stores.stream()
                    .skip(1)
                    .forEach(each -> each.context().members().forEach(StoreAccess::close));
        }
        for (StoreRun store : stores) {
            // Writes may be refused for lack of space without a fault: in the main store because of
            // the autopilot's small quota, and in keyspaces because they refuse writes before a
            // small disk is full.
            storeStatistics.add(
                    store.checkHistory(
                            store == main
                                    ? features.hasAutopilot()
                                    : plan.smallDiskMember() != TortureCluster.NONE));
        }
        return hasRecovered;
    }

    private void startKeyspaces(
            KeyspaceRound keyspaces,
            List<ActiveKeyspace> longLivedKeyspaces,
            StoreRun.Shared shared) {
        KeyspaceSettings settings = Objects.requireNonNull(features.keyspaces());
        List<TrafficKind> trafficKinds = settings.trafficKinds();
        for (ActiveKeyspace keyspace : longLivedKeyspaces) {
            List<StoreAccess> accesses =
                    keyspace.members().stream()
                            .map(each -> each.openStoreAccess(keyspace.port()))
                            .toList();
            TrafficKind trafficKind =
                    trafficKinds.get(
                            (trafficKinds.indexOf(plan.trafficKind()) + stores.size())
                                    % trafficKinds.size());
            progress.accept(
                    "          keyspace %s: %s".formatted(keyspace.name(), trafficKind.cliName()));
            StoreRun store =
                    new StoreRun(
                            accesses,
                            trafficKind,
                            shared,
                            violations.inKeyspace(keyspace.name()),
                            random.split());
            stores.add(store);
            var _ =
                    store.start(
                            new StoreRun.ClientCounts(
                                    KEYSPACE_CLIENTS_PER_MEMBER * accesses.size(),
                                    /* roamers= */ 2,
                                    /* crossMember= */ 1));
        }
        keyspaces.start(settings.launcher(), reaper, random.split(), shared.onBug());
    }

    /**
     * Injects the faults, and returns when the round's time is up and all are undone.
     *
     * @param begin when the schedule starts, on the round's clock
     */
    private void injectFaults(TortureCluster cluster, List<ActiveKeyspace> keyspaces, long begin)
            throws IOException, InterruptedException {
        long end = begin + length.toNanos();
        List<MaintenanceTraffic> maintenance =
                stores.stream()
                        .map(each ->
                                each.startMaintenance(/* defragments= */ !features.hasAutopilot()))
                        .toList();
        try (LatencyJitter _ = new LatencyJitter(cluster, features.delayMax(), random.split())) {
            FaultRunner faults =
                    new FaultRunner(
                            cluster, keyspaces, faultLog, violations, this::now, progress, end);
            if (stores.stream().anyMatch(each -> each.traffic().overloads())) {
                faults.expectOverload();
            }
            faults.run(plan.faults(), begin);
            long left = end - now();
            if (left > 0) {
                Thread.sleep(Duration.ofNanos(left));
            }
            stores.forEach(each -> each.traffic().endOverload());
            faults.awaitEnd();
        } finally {
            maintenance.forEach(MaintenanceTraffic::close);
        }
    }

    private @Nullable BackupCheck backupCheck(
            TrafficContext context, AutomationSettings automation) {
        BackupFolder backup = automation.backup();
        String tool = features.backupTool();
        return backup == null || tool == null
                ? null
                : new BackupCheck(context, backup, tool, reaper, folder, random.split());
    }

    private void checkAutomation(TrafficContext context, @Nullable BackupCheck backup)
            throws IOException, InterruptedException {
        if (features.hasAutopilot()) {
            progress.accept(
                    "          autopilot: " + new AutopilotCheck(context).checkNoOverlaps(voters));
        }
        if (backup != null) {
            progress.accept("          backup: " + backup.check());
        }
    }

    private void reportExit(TortureMember member, String log) {
        violations.addAt(now(), "a member does not exit on its own", member + " did: " + log);
    }

    private void startMemoryChecks(TortureCluster cluster, Traffic traffic, int callerCount) {
        for (TortureMember member : cluster.members()) {
            MemoryCheck check =
                    new MemoryCheck(
                            plan.limits().catchUpMebibytes(),
                            Math.max(
                                    traffic.entryBytesMax(),
                                    features.hasAutopilot() ? Flood.VALUE_BYTES : 0),
                            callerCount,
                            text ->
                                    violations.addAt(
                                            now(),
                                            "memory stays within its limits",
                                            member + ": " + text));
            var _ = Thread.ofVirtual().start(() -> sampleMemory(member, check));
        }
    }

    private void sampleMemory(TortureMember member, MemoryCheck check) {
        try {
            while (!isStopping) {
                Thread.sleep(features.rate() > 0 ? PACED_SAMPLE_MILLIS : SAMPLE_MILLIS);
                try {
                    check.sample(member.metrics());
                } catch (IOException _) {
                    // The member is down.
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Waits until the stores serve again after the faults, and checks them. Returns whether all
     * have recovered, and their watchers have reported all changes.
     */
    private boolean awaitRecoveryAndCheck(TortureCluster cluster, @Nullable KeyspaceRound keyspaces)
            throws InterruptedException {
        boolean hasRecovered = true;
        for (StoreRun store : stores) {
            hasRecovered &= store.awaitRecovery();
        }
        if (!hasRecovered) {
            return false;
        }
        TrafficContext main = stores.getFirst().context();
        if (features.hasAutopilot()) {
            new AutopilotCheck(main).awaitWritable();
        }
        boolean isComplete = keyspaces == null || keyspaces.checkFinalState();
        for (StoreRun store : stores) {
            // Leaders move without a fault if the autopilot is on, and because the members spread
            // the leaders of keyspaces.
            isComplete &= store.checkFinalState(features.hasAutopilot() || keyspaces != null);
        }
        checkReadReplicasStayLearners(cluster, main);
        return isComplete;
    }

    private static void checkReadReplicasStayLearners(
            TortureCluster cluster, TrafficContext context) {
        for (TortureMember replica : cluster.replicas()) {
            PlinthClient client =
                    replica.client()
                            .with(CallOptions.DEFAULT.withDeadline(StoreRun.RECOVERY_TIMEOUT));
            if (!client.maintenance().status().isLearner()) {
                context.reportViolation("a replica is not promoted", replica + " has a vote");
            }
        }
    }

    private Result result() {
        return new Result(
                plan,
                storeStatistics.stream().flatMap(each -> each.operations().stream()).toList(),
                storeStatistics.stream().mapToLong(StoreRun.Statistics::revisions).sum(),
                faultLog.all(),
                violations,
                storeStatistics.stream().mapToInt(StoreRun.Statistics::lateWrites).sum(),
                storeStatistics.stream()
                        .mapToLong(StoreRun.Statistics::lateWriteNanosMax)
                        .max()
                        .orElse(0),
                probes,
                new Connectivity(voters, faultLog.all()));
    }
}

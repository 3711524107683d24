package dev.plinth.lab.torture;

import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.RetryPolicy;
import dev.plinth.lab.torture.cluster.BackupFolder;
import dev.plinth.lab.torture.cluster.MemberProgram;
import dev.plinth.lab.torture.cluster.ProcessGuardian;
import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.cluster.Upkeep;
import dev.plinth.lab.torture.faults.ErrorCheck;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.faults.FaultRunner;
import dev.plinth.lab.torture.faults.Flood;
import dev.plinth.lab.torture.faults.Unevenness;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.StoreCheck;
import dev.plinth.lab.torture.history.Violations;
import dev.plinth.lab.torture.traffic.ChangeWatcher;
import dev.plinth.lab.torture.traffic.HandoverTraffic;
import dev.plinth.lab.torture.traffic.Housekeeper;
import dev.plinth.lab.torture.traffic.Itinerary;
import dev.plinth.lab.torture.traffic.LeaseTraffic;
import dev.plinth.lab.torture.traffic.RecordingClient;
import dev.plinth.lab.torture.traffic.Traffic;
import dev.plinth.lab.torture.traffic.TrafficContext;
import dev.plinth.lab.torture.upkeep.AutopilotCheck;
import dev.plinth.lab.torture.upkeep.BackupCheck;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Runs one cluster with traffic and faults, and judges the result. */
final class TortureRound {
    /** Enough to have a read in progress through each member at nearly any moment. */
    private static final int CLIENTS_PER_MEMBER = 8;

    private static final int CLIENTS_MIN = 8;

    /** Further clients of the round's traffic, which change members after each call. */
    private static final int ROAMERS = 6;

    private static final int HANDOVER_CLIENTS = 4;

    /** Deadline for half of the clients, which give up early as most programs do. */
    private static final Duration CALL_LIMIT = Duration.ofSeconds(2);

    /**
     * Deadline for the other half, longer than a member's own timeout, so that they get late
     * responses.
     */
    private static final Duration PATIENT_LIMIT = Duration.ofSeconds(20);

    /** A client may take two minutes to reconnect to a server that was down for long. */
    private static final Duration QUIET_LIMIT = Duration.ofMinutes(3);

    private static final long AFTER_FAILURE_MILLIS = 20;
    private static final long SAMPLE_MILLIS = 500;

    private final RoundPlan plan;
    private final Features features;
    private final Path folder;
    private final Duration length;
    private final ProcessGuardian guardian;
    private final Consumer<String> progress;
    private final Violations violations = new Violations();
    private final FaultLog disturbances = new FaultLog();
    private final ChangeLog log = new ChangeLog(violations);
    private final List<RecordingClient> callers = new ArrayList<>();
    private final List<PlinthClient> clients = new ArrayList<>();
    private final SplittableRandom random;
    private volatile boolean isStopping;

    /** A bug in this program, not in a member. */
    private volatile @Nullable RuntimeException failure;

    /**
     * The outcome of a round.
     *
     * @param lateWrites number of writes that took effect after their client had been told that the
     *     outcome is unknown
     * @param latestNanos the longest delay of such a write; the true one may be longer
     */
    record Result(
            RoundPlan plan,
            List<Operation> operations,
            long revisions,
            List<FaultLog.Disturbance> disturbances,
            Violations violations,
            int lateWrites,
            long latestNanos) {}

    /**
     * What the user has turned on.
     *
     * @param backupTool the launcher that restores the backup; null for no backup
     * @param delayMax of a link between members; zero for even links and disks
     * @param limitsDisks whether disks are uneven too
     */
    record Features(
            boolean hasAutopilot,
            @Nullable String backupTool,
            Duration delayMax,
            boolean limitsDisks) {}

    TortureRound(
            RoundPlan plan,
            Features features,
            Path folder,
            Duration length,
            ProcessGuardian guardian,
            Consumer<String> progress) {
        this.plan = plan;
        this.features = features;
        this.folder = folder;
        this.length = length;
        this.guardian = guardian;
        this.progress = progress;
        this.random = new SplittableRandom(plan.trafficSeed());
    }

    /**
     * Runs the round.
     *
     * @throws IOException if the cluster does not start
     */
    Result run(List<MemberProgram> programs) throws IOException, InterruptedException {
        Deaths deaths = new Deaths();
        Upkeep upkeep =
                new Upkeep(
                        features.hasAutopilot(),
                        features.backupTool() == null ? null : new BackupFolder(folder));
        try (TortureCluster cluster =
                new TortureCluster(
                        folder,
                        programs,
                        plan.replicas(),
                        plan.limits(),
                        upkeep,
                        plan.smallDisk(),
                        plan.isSecure(),
                        features.limitsDisks() && programs.size() > 1,
                        guardian,
                        deaths::died)) {
            long start = System.nanoTime();
            LongSupplier clock = () -> System.nanoTime() - start;
            deaths.clock = clock;
            List<ChangeWatcher> historians = new ArrayList<>();
            TrafficContext stage =
                    new TrafficContext(
                            cluster.members(),
                            plan.limits(),
                            log,
                            violations,
                            disturbances,
                            clock,
                            (member, client) -> caller(member, client, clock));
            try (Traffic traffic = plan.shape().traffic(stage);
                    BackupCheck backup = backupCheck(stage, upkeep)) {
                for (TortureMember member : cluster.members()) {
                    historians.add(new ChangeWatcher(member, log, violations, clock));
                }
                // Leases must hold under any load.
                Traffic leases = new LeaseTraffic(stage, LeaseTraffic.Habit.STEADY);
                List<Thread> threads = startThreads(cluster, traffic, leases, stage);
                disturb(cluster, traffic, clock);
                isStopping = true;
                for (Thread thread : threads) {
                    thread.join();
                }
                if (settle(cluster, List.of(traffic, leases), stage)) {
                    traffic.check();
                    leases.check();
                    checkUpkeep(stage, backup);
                }
            } finally {
                isStopping = true;
                historians.forEach(ChangeWatcher::close);
                clients.forEach(PlinthClient::close);
            }
        }
        RuntimeException failed = failure;
        if (failed != null) {
            throw new IOException("a client of this tool failed: " + failed, failed);
        }
        return judge();
    }

    /** Injects the faults, and returns when the round's time is up and all are undone. */
    private void disturb(TortureCluster cluster, Traffic traffic, LongSupplier clock)
            throws IOException, InterruptedException {
        boolean defragments = !features.hasAutopilot();
        try (Housekeeper _ = new Housekeeper(cluster.members(), log, defragments, random.split());
                Unevenness _ = new Unevenness(cluster, features.delayMax(), random.split())) {
            FaultRunner faults =
                    new FaultRunner(
                            cluster, disturbances, violations, clock, progress, length.toNanos());
            faults.run(plan.faults());
            long left = length.toNanos() - clock.getAsLong();
            if (left > 0) {
                Thread.sleep(Duration.ofNanos(left));
            }
            traffic.endOverload();
            faults.awaitEnd();
        }
    }

    private @Nullable BackupCheck backupCheck(TrafficContext stage, Upkeep upkeep) {
        BackupFolder backup = upkeep.backup();
        String tool = features.backupTool();
        return backup == null || tool == null
                ? null
                : new BackupCheck(stage, backup, tool, guardian, folder, random.split());
    }

    private void checkUpkeep(TrafficContext stage, @Nullable BackupCheck backup)
            throws IOException, InterruptedException {
        if (features.hasAutopilot()) {
            progress.accept("          autopilot: " + new AutopilotCheck(stage).checkTurns());
        }
        if (backup != null) {
            progress.accept("          backup: " + backup.check());
        }
    }

    /** Reports members that exit on their own. */
    private final class Deaths {
        private volatile LongSupplier clock = () -> 0;

        void died(TortureMember member, String log) {
            violations.addAt(
                    clock.getAsLong(),
                    "a member does not exit on its own",
                    member + " did: " + log);
        }
    }

    private List<Thread> startThreads(
            TortureCluster cluster, Traffic traffic, Traffic leases, TrafficContext stage) {
        LongSupplier clock = stage.clock();
        int size = cluster.members().size();
        List<Thread> threads =
                startCallers(
                        cluster, traffic, Math.max(CLIENTS_MIN, CLIENTS_PER_MEMBER * size), clock);
        threads.addAll(startCallers(cluster, leases, size, clock));
        if (size > 1) {
            List<Itinerary.Stop> stops = new ArrayList<>();
            for (TortureMember member : cluster.members()) {
                stops.add(new Itinerary.Stop(member.name(), connect(member, CALL_LIMIT)));
            }
            threads.addAll(startRoamers(stops, traffic, ROAMERS, clock));
            threads.addAll(
                    startRoamers(stops, new HandoverTraffic(stage), HANDOVER_CLIENTS, clock));
        }
        int callerCount = threads.size();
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
                                            clock.getAsLong(),
                                            "memory stays within its limits",
                                            member + ": " + text));
            threads.add(Thread.ofVirtual().start(() -> watchMemory(member, check)));
        }
        return threads;
    }

    private List<Thread> startCallers(
            TortureCluster cluster, Traffic traffic, int count, LongSupplier clock) {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            TortureMember member = cluster.members().get(i % cluster.members().size());
            PlinthClient client =
                    connect(
                            member,
                            i / cluster.members().size() % 2 == 0 ? CALL_LIMIT : PATIENT_LIMIT);
            RecordingClient caller = caller(member, client, clock);
            threads.add(Thread.ofVirtual().start(() -> call(caller, traffic)));
        }
        return threads;
    }

    private List<Thread> startRoamers(
            List<Itinerary.Stop> stops, Traffic traffic, int count, LongSupplier clock) {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            RecordingClient caller = caller(stops, clock);
            threads.add(Thread.ofVirtual().start(() -> call(caller, traffic)));
        }
        return threads;
    }

    private PlinthClient connect(TortureMember member, Duration deadline) {
        PlinthClient client =
                member.clientBuilder().retry(RetryPolicy.NONE).defaultDeadline(deadline).build();
        clients.add(client);
        return client;
    }

    private RecordingClient caller(TortureMember member, PlinthClient client, LongSupplier clock) {
        return caller(List.of(new Itinerary.Stop(member.name(), client)), clock);
    }

    private synchronized RecordingClient caller(List<Itinerary.Stop> stops, LongSupplier clock) {
        RecordingClient caller =
                new RecordingClient(
                        callers.size() + 1, new Itinerary(stops), random.split(), clock);
        callers.add(caller);
        return caller;
    }

    private void watchMemory(TortureMember member, MemoryCheck check) {
        try {
            while (!isStopping) {
                Thread.sleep(SAMPLE_MILLIS);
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

    private void call(RecordingClient caller, Traffic traffic) {
        try {
            while (!isStopping) {
                if (!traffic.step(caller)) {
                    Thread.sleep(AFTER_FAILURE_MILLIS);
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            failure = e;
        }
    }

    /**
     * Waits until all members serve and all their watchers are up to date, then compares the
     * members' data.
     *
     * @return whether the change log is complete
     */
    private boolean settle(TortureCluster cluster, List<Traffic> all, TrafficContext stage)
            throws InterruptedException {
        LongSupplier clock = stage.clock();
        for (TortureMember member : cluster.members()) {
            if (!member.awaitServing(QUIET_LIMIT)) {
                violations.addAt(
                        clock.getAsLong(),
                        "every member comes back",
                        "%s does not serve although all faults are over; its log ends with\n%s"
                                .formatted(member, member.endOfLog()));
                return false;
            }
        }
        if (features.hasAutopilot()) {
            new AutopilotCheck(stage).awaitRoom();
        }
        TortureMember first = cluster.members().getFirst();
        for (Traffic each : all) {
            each.settle(caller(first, first.client(), clock));
        }
        // Read everything once more, through each member.
        long last = 0;
        for (TortureMember member : cluster.members()) {
            PlinthClient client =
                    member.client().with(CallOptions.DEFAULT.withDeadline(QUIET_LIMIT));
            RecordingClient caller = caller(member, client, clock);
            // An autopilot may move the leader at any time, which can fail one read.
            if (caller.list("").isEmpty()
                    && (!features.hasAutopilot() || caller.list("").isEmpty())) {
                violations.add(
                        "every member comes back",
                        "it did not answer although all faults were over",
                        caller.history().getLast());
                return false;
            }
            last = Math.max(last, caller.history().getLast().revision());
        }
        boolean isComplete = true;
        for (TortureMember member : cluster.members()) {
            if (!log.await(member.name(), last, QUIET_LIMIT.toMillis())) {
                violations.addAt(
                        clock.getAsLong(),
                        "a watch reports every change once, in order",
                        String.format(
                                Locale.ROOT,
                                "the watcher at %s reported changes up to revision %d; the store is at %d",
                                member,
                                log.position(member.name()),
                                last));
                isComplete = false;
            }
        }
        compareHashes(cluster, last, clock);
        checkReplicas(cluster, stage);
        return isComplete;
    }

    private static void checkReplicas(TortureCluster cluster, TrafficContext stage) {
        for (TortureMember replica : cluster.replicas()) {
            PlinthClient client =
                    replica.client().with(CallOptions.DEFAULT.withDeadline(QUIET_LIMIT));
            if (!client.maintenance().status().isLearner()) {
                stage.broken("a replica is not promoted", replica + " has a vote");
            }
        }
    }

    private void compareHashes(TortureCluster cluster, long revision, LongSupplier clock) {
        List<String> hashes = new ArrayList<>();
        for (TortureMember member : cluster.members()) {
            try {
                int hash =
                        member.client()
                                .with(CallOptions.DEFAULT.withDeadline(QUIET_LIMIT))
                                .maintenance()
                                .hash(revision);
                hashes.add(Integer.toUnsignedString(hash));
            } catch (EtcdException e) {
                hashes.add(String.valueOf(e.getMessage()));
            }
        }
        if (hashes.stream().distinct().count() != 1) {
            violations.addAt(
                    clock.getAsLong(),
                    "all members have the same data",
                    String.format(Locale.ROOT, "hashes at revision %d: %s", revision, hashes));
        }
    }

    private Result judge() {
        List<Operation> operations = new ArrayList<>();
        callers.forEach(caller -> operations.addAll(caller.history()));
        StoreCheck check = new StoreCheck(log, operations, violations);
        check.run();
        new ErrorCheck(disturbances, violations, features.hasAutopilot()).run(operations);
        return new Result(
                plan,
                operations,
                log.last(),
                disturbances.all(),
                violations,
                check.lateWrites(),
                check.latestNanos());
    }
}

package dev.plinth.server.sim.keyspaces;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.sim.Nemesis;
import dev.plinth.server.sim.Operator;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.campaign.Outcome;
import dev.plinth.server.state.apply.BackendQuota;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One run of whole members with keyspaces, first with faults, then without. The main stores, the
 * catalog, the controllers, the replicas, the links, the following of members, the stewards and the
 * backups are the production code. Each store has the clients and the checks of the simulation of a
 * single one. The {@link Plan} says what else a seed runs.
 */
public final class KeyspaceSimulation {
    private static final int SLOWDOWN = 3;
    private static final long STEP_NANOS = 250 * SimulationOptions.MILLI;

    /** A creation whose founder has left is only given up after a minute. */
    private static final long LIMIT_NANOS = 180 * SimulationOptions.SECOND;

    /** Long enough for the spreading of leaders, which waits for members that have just started. */
    private static final long SPREADING_NANOS = 45 * SimulationOptions.SECOND;

    /** Long enough for the check of the backups to see it. */
    private static final long OUTAGE_NANOS = 2500 * SimulationOptions.MILLI;

    /** The first put wakes the replicas' timers, and the others show what these have done. */
    private static final int HUNG_DISK_PUTS = 3;

    private static final long HUNG_DISK_PAUSE_NANOS = 3 * SimulationOptions.SECOND;

    /** What has happened in a run. */
    record Totals(
            long hash, long simulatedSeconds, int answered, SortedMap<String, Integer> counts) {}

    private final World world;
    private final Timeline time;
    private final Nemesis nemesis;
    private final ReplicaNemesis replicaNemesis;
    private final Operator memberOperator;
    private final KeyspaceOperator operator;
    private final HealthCheck health;
    private final DoctorCheck doctor;
    private final KeyspaceBackupCheck backupCheck;

    /**
     * @param trace receives the readable trace; null for none
     */
    KeyspaceSimulation(long seed, @Nullable Consumer<String> trace) {
        SimulationOptions options = SimulationOptions.draw(seed).slowedDown(SLOWDOWN);
        world = new World(options, trace);
        time = world.time;
        time.tell(options::toString);
        time.tell(world.plan::toString);
        nemesis = new Nemesis(time, options, world.machines, world.network, () -> {});
        replicaNemesis = new ReplicaNemesis(world);
        memberOperator =
                new Operator(time, options, world.machines, world.main.committed.quorums());
        operator = new KeyspaceOperator(world, replicaNemesis);
        health = new HealthCheck(world);
        doctor = new DoctorCheck(world);
        backupCheck = new KeyspaceBackupCheck(world);
    }

    /** Runs one seed for a campaign. */
    public static Outcome run(long seed, @Nullable Consumer<String> trace) {
        KeyspaceSimulation simulation = new KeyspaceSimulation(seed, trace);
        Totals totals = simulation.run();
        return new Outcome(simulation.time.now(), totals);
    }

    /** The first violation among {@code count} seeds, with its seed, or an empty string. */
    public static String firstViolation(long first, int count) {
        for (long seed = first; seed < first + count; seed++) {
            try {
                var _ = new KeyspaceSimulation(seed, null).run();
            } catch (Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    /** Runs to the end, or throws the first {@link Violation}. */
    Totals run() {
        try {
            runWithFaults();
            recover();
            if (world.plan.replacesMember() && world.injuries.hurtMember()) {
                recover();
            }
            checkReports();
            checkIsolation();
            switch (world.plan.trial()) {
                case FLOOD -> flood();
                case LOST_MEMBER -> loseMember();
                case IDLE_DAMAGE -> {}
            }
            if (world.options.seed() % 4 == 0) {
                pass(SPREADING_NANOS);
            }
            awaitQuiescence();
            disturbQuiescence();
            world.active().stream()
                    .filter(Tenant::canLoseReplica)
                    .findFirst()
                    .ifPresent(tenant -> hangDisks(new HungDiskTrial(world, operator, tenant)));
            world.processes().forEach(world.access::requireSame);
            world.processes().forEach(DiskCheck::requireAllCharged);
            world.main.check(true);
            var _ = world.backups.check(world.main.newModel());
            world.tenants().forEach(this::check);
            int answered = world.tenants().stream().mapToInt(each -> each.store.answered()).sum();
            world.members().removedIds().forEach(_ -> world.count("member removed"));
            return new Totals(
                    time.hash(), time.now() / SimulationOptions.SECOND, answered, world.counts());
        } finally {
            for (SimulatedMember machine : world.machines) {
                machine.end(End.POWER_LOSS);
            }
        }
    }

    private void runWithFaults() {
        for (SimulatedMember machine : world.machines) {
            machine.start();
        }
        world.main.start(() -> true);
        // Most runs get keyspaces before their members change.
        boolean hasHeadStart = world.options.seed() % 5 != 0;
        if (!world.plan.replacesMember()) {
            memberOperator.startAfter((hasHeadStart ? 8 : 1) * world.options.electionNanos());
        }
        if (hasHeadStart) {
            await("the main store accepts a write", () -> acceptsWrite(world.main));
            operator.create("k0", null);
            operator.create("k1", null);
            pass(world.options.electionNanos());
        }
        operator.start();
        nemesis.start();
        replicaNemesis.start();
        if (world.plan.replacesMember()) {
            world.injuries.start();
        }
        health.start();
        doctor.start();
        if (world.plan.hasBackup()) {
            backupCheck.start();
        }
        pass(world.options.faultNanos());
        time.tell(() -> "no more faults");
        world.calm();

        replicaNemesis.stop();
        nemesis.stop();

        memberOperator.stop();
        operator.stop();
    }

    /** Afterwards, nothing that the operators have asked for can still take effect. */
    private void recover() {
        await(
                "all keyspaces have the cluster's members and accept writes",
                () -> {
                    operator.tidy();
                    // A call that has timed out is only decided when a later entry is applied.
                    return isSettled()
                            && succeeds(world.main.alarm(AlarmRequest.AlarmAction.GET, 0))
                            && world.active().stream().allMatch(this::hasRecovered)
                            && isSettled();
                });
    }

    private boolean hasRecovered(Tenant tenant) {
        return tenant.hasDefaultQuota() && acceptsWrite(tenant.store);
    }

    private boolean isSettled() {
        return memberOperator.isSettled()
                && memberOperator.isIdle()
                && operator.isIdle()
                && world.present().stream().allMatch(each -> each.isUp() && each.isAwake())
                && world.injuries.areHealed()
                && !(world.plan.replacesMember() && hasLearners())
                && world.catalog().leavingMembers().isEmpty()
                && world.keyspaces(Keyspace.State.CREATING).isEmpty()
                && world.active().stream().allMatch(Tenant::isWhole);
    }

    private boolean hasLearners() {
        return !world.members().confState().learners().isEmpty();
    }

    private boolean acceptsWrite(CheckedStore store) {
        return succeeds(store.put());
    }

    private boolean succeeds(CompletableFuture<Boolean> write) {
        long limit = time.now() + 2 * world.options.electionNanos();
        while (!write.isDone() && time.now() < limit) {
            pass(10 * SimulationOptions.MILLI);
        }
        return write.getNow(false);
    }

    /** Compares what all stores report with what they do, while one member's disk is short. */
    private void checkReports() {
        SimulatedMember tight = world.present().getFirst();
        world.shortenDisk(tight, SmallEngines.SHORT_DISK_BYTES / 100);
        pass(STEP_NANOS);
        doctor.askAll();
        health.probeAll();
        await("all probes end", health::isIdle);
        world.shortenDisk(tight, null);
    }

    /** The main store and one keyspace run out of space, and that one fails on every member. */
    private void checkIsolation() {
        List<Tenant> active = world.active();
        if (active.size() < 2) {
            return;
        }
        Tenant victim = active.getFirst();
        time.tell(() -> victim + " and the main store are in trouble");
        await(
                "two stores are full",
                () -> {
                    operator.update(victim, KeyspaceOperator.TINY_QUOTA);
                    var _ = world.main.alarm(AlarmRequest.AlarmAction.ACTIVATE, 1);
                    return !victim.isActive()
                            || (!acceptsWrite(victim.store)
                                    && !victim.store.alarms().isEmpty()
                                    && !world.main.alarms().isEmpty());
                });
        checkReports();
        world.present().forEach(machine -> ReplicaNemesis.failSync(machine, victim));
        var _ = acceptsWrite(victim.store);
        for (Tenant other : active.subList(1, active.size())) {
            // The operator does nothing meanwhile, so the trouble lasts.
            await(other + " accepts a write beside " + victim, () -> acceptsWrite(other.store));
        }
        world.count("isolation");
        world.present().forEach(machine -> machine.disk().faults().forgetPlans());
        recover();
    }

    /** A tenant with a small quota writes several times as much to its log. */
    private void flood() {
        if (world.active().isEmpty()) {
            return;
        }
        Tenant tenant = world.active().getFirst();
        await(
                tenant + " has a small quota",
                () -> {
                    operator.update(tenant, DiskCheck.FLOOD_QUOTA);
                    pass(STEP_NANOS);
                    return !tenant.isActive()
                            || (world.catalog().keyspaces().stream()
                                            .anyMatch(each ->
                                                    each.quotaBytes() == DiskCheck.FLOOD_QUOTA)
                                    && tenant.followsQuota());
                });
        for (int i = 0; i < DiskCheck.FLOOD_ENTRIES && tenant.isActive(); i++) {
            await(
                    tenant + " takes a transaction",
                    () -> !tenant.isActive() || succeeds(tenant.store.txn(DiskCheck.IDLE_TXN)));
            // By then, the files from before the quota are gone.
            if (i > DiskCheck.FLOOD_ENTRIES / 2) {
                DiskCheck.requireLogWithinQuota(tenant);
            }
        }
        world.count("flood");
        recover();
    }

    /**
     * A member is gone for good, and a keyspace loses its majority. The operator only wants to
     * remove that member, and does what the refusals say.
     */
    private void loseMember() {
        List<Long> voters = world.members().confState().voters();
        if (voters.size() < 3 || world.active().isEmpty()) {
            return;
        }
        Tenant tenant = world.active().getFirst();
        List<SimulatedMember> machines =
                world.present().stream().filter(each -> voters.contains(each.memberId())).toList();
        SimulatedMember lost = machines.getFirst();
        time.tell(() -> "member " + lost.index() + ": is gone for good");
        lost.enroll(false);
        lost.end(End.POWER_LOSS);
        machines.subList(1, (voters.size() + 1) / 2)
                .forEach(each -> replicaNemesis.destroy(each, tenant));
        operator.advice.lostForGood(lost.memberId(), tenant);
        await(
                "the lost member is removed",
                () -> {
                    operator.remove(lost.memberId());
                    return !world.members().members().containsKey(lost.memberId());
                });
        world.count("member lost");
        recover();
    }

    /**
     * Things happen to quiescent keyspaces. No client wakes them, but all must be well when they
     * next quiesce.
     */
    private void disturbQuiescence() {
        if (world.active().isEmpty()) {
            return;
        }
        time.tell(() -> "all keyspaces rest");
        if (world.plan.hasBackup()) {
            world.backups.hitAllKeyspaces(OUTAGE_NANOS);
        }
        if (world.plan.trial() == Plan.Trial.IDLE_DAMAGE && world.injuries.hurtReplica()) {
            world.count("idle damage");
        }
        operator.update(world.active().getLast(), BackendQuota.DEFAULT_BYTES / 2);
        pass(STEP_NANOS);
        await(
                "resting keyspaces follow their quotas",
                () -> world.active().stream().allMatch(Tenant::followsQuota));
        awaitQuiescence();
    }

    /**
     * A keyspace must accept puts as long as a majority of its voters have disks that work. Once
     * all disks work, a repair that had to wait must happen although no client writes.
     */
    private void hangDisks(HungDiskTrial trial) {
        trial.begin();
        for (int i = 0; i < HUNG_DISK_PUTS; i++) {
            pass(HUNG_DISK_PAUSE_NANOS);
            await(
                    "progress",
                    trial.tenant + " accepts a write while a minority of its disks hangs",
                    () -> acceptsWrite(trial.tenant.store));
        }
        trial.healDisks();
        await(trial.tenant + " is repaired once its disks work", trial::finishRepair);
        world.count("hung disk");
        awaitQuiescence();
    }

    private void awaitQuiescence() {
        await(
                "all stores are in step and backed up, all keyspaces rest, and files whose time has come are gone",
                () -> {
                    operator.tidy();
                    world.main.stop();
                    world.tenants().forEach(each -> each.store.stop());
                    return isSettled()
                            && world.main.isQuiet()
                            && world.active().stream()
                                    .allMatch(each -> each.store.isQuiet() && each.isQuiescent())
                            && world.tenants().stream().noneMatch(this::isOverdue)
                            && (!world.plan.hasBackup() || backupCheck.isUpToDate())
                            && world.backups.isUpToDate();
                });
    }

    private boolean isOverdue(Tenant tenant) {
        Keyspace keyspace = world.catalog().byClusterId(tenant.clusterId);
        // A record may have to stay, so that its clients do not reach another store.
        if (keyspace == null
                || (keyspace.isExpired() && world.catalog().access().needsRecordOf(keyspace))) {
            return world.processes().stream()
                    .anyMatch(process ->
                            process.disk.exists(ReplicaNemesis.directory(process.machine, tenant))
                                    && !process.reportsInherited(tenant));
        }
        return keyspace.state() == Keyspace.State.DELETED
                && keyspace.keepUntilMillis()
                        < world.machines[0].clock().wallMillis() + TimeUnit.MINUTES.toMillis(1);
    }

    private void check(Tenant tenant) {
        try {
            tenant.store.check(tenant.isActive());
            backupCheck.compareWithLog(tenant);
        } catch (Violation e) {
            throw new Violation(e.property() + " in " + tenant, e);
        }
    }

    private void pass(long nanos) {
        time.passUntil(time.now() + nanos);
    }

    private void await(String what, BooleanSupplier condition) {
        await("liveness", what, condition);
    }

    private void await(String check, String what, BooleanSupplier condition) {
        long limit = time.now() + LIMIT_NANOS;
        while (!condition.getAsBoolean()) {
            if (time.now() > limit) {
                tellState();
                throw new Violation(check, "not within three minutes: " + what);
            }
            pass(STEP_NANOS);
        }
    }

    private void tellState() {
        time.tell(() ->
                world.members().confState() + ", leaving " + world.catalog().leavingMembers());
        time.tell(() ->
                "settled %s, healed %s, main store quiet %s and backed up %s, keyspaces backed up %s, overdue %s"
                        .formatted(
                                isSettled(),
                                world.injuries.areHealed(),
                                world.main.isQuiet(),
                                world.backups.isUpToDate(),
                                backupCheck.isUpToDate(),
                                world.tenants().stream().filter(this::isOverdue).toList()));
        world.present().forEach(machine -> time.tell(machine::state));
        for (Keyspace keyspace : world.catalog().keyspaces()) {
            Tenant tenant = world.tenant(keyspace.clusterId());
            time.tell(() ->
                    "%s is %s, whole %s, quiet %s, resting %s, alarms %s"
                            .formatted(
                                    tenant,
                                    keyspace.state(),
                                    tenant.isWhole(),
                                    tenant.store.isQuiet(),
                                    tenant.isQuiescent(),
                                    tenant.store.alarms()));
            tenant.present().forEach(slot -> time.tell(slot::state));
        }
    }
}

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
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One run of whole members with keyspaces, first with faults, then without. The main stores, the
 * catalog, the keepers, the replicas, the links and the following of members are the production
 * code. Each store has the clients and the checks of the simulation of a single one.
 */
public final class KeyspaceSimulation {
    private static final int SLOWDOWN = 3;
    private static final long STEP_NANOS = 250 * SimulationOptions.MILLI;

    /** A creation whose founder has left is only given up after a minute. */
    private static final long LIMIT_NANOS = 180 * SimulationOptions.SECOND;

    /** Long enough for the spreading of leaders, which waits for members that have just started. */
    private static final long SPREADING_NANOS = 45 * SimulationOptions.SECOND;

    /** What has happened in a run. */
    record Totals(
            long hash, long simulatedSeconds, int answered, SortedMap<String, Integer> counts) {}

    private final World world;
    private final Timeline time;
    private final Nemesis nemesis;
    private final ReplicaNemesis replicaNemesis;
    private final Operator memberOperator;
    private final KeyspaceOperator operator;

    /**
     * @param trace receives the readable trace; null for none
     */
    KeyspaceSimulation(long seed, @Nullable Consumer<String> trace) {
        SimulationOptions options = SimulationOptions.draw(seed).slowedDown(SLOWDOWN);
        world = new World(options, trace);
        time = world.time;
        time.tell(options::toString);
        nemesis = new Nemesis(time, options, world.machines, world.network, () -> {});
        replicaNemesis = new ReplicaNemesis(world);
        memberOperator =
                new Operator(time, options, world.machines, world.main.committed.quorums());
        operator = new KeyspaceOperator(world, replicaNemesis);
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
            checkIsolation();
            if (world.options.seed() % 4 == 0) {
                pass(SPREADING_NANOS);
            }
            comeToRest();
            world.main.check(true);
            world.tenants().forEach(this::check);
            int answered = world.tenants().stream().mapToInt(each -> each.store.answered()).sum();
            world.members().removed().forEach(_ -> world.count("member removed"));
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
        memberOperator.startAfter((hasHeadStart ? 8 : 1) * world.options.electionNanos());
        if (hasHeadStart) {
            await("the main store accepts a write", () -> acceptsWrite(world.main));
            operator.create("k0", null);
            operator.create("k1", null);
            pass(world.options.electionNanos());
        }
        operator.start();
        nemesis.start();
        replicaNemesis.start();
        pass(world.options.faultNanos());
        time.tell(() -> "no more faults");
        replicaNemesis.stop();
        nemesis.stop();
        world.wires.heal();
        memberOperator.stop();
        operator.stop();
    }

    private void recover() {
        await(
                "all keyspaces have the cluster's members and accept writes",
                () -> {
                    operator.tidy();
                    return isSettled()
                            && world.active().stream().allMatch(each -> acceptsWrite(each.store));
                });
    }

    private boolean isSettled() {
        return memberOperator.isSettled()
                && world.present().stream().allMatch(SimulatedMember::isUp)
                && world.catalog().leaving().isEmpty()
                && world.keyspaces(Keyspace.State.CREATING).isEmpty()
                && world.active().stream().allMatch(Tenant::isWhole);
    }

    private boolean acceptsWrite(CheckedStore store) {
        CompletableFuture<Boolean> put = store.put();
        long limit = time.now() + 2 * world.options.electionNanos();
        while (!put.isDone() && time.now() < limit) {
            pass(10 * SimulationOptions.MILLI);
        }
        return put.getNow(false);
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
        world.present().forEach(machine -> ReplicaNemesis.failSync(machine, victim));
        var _ = acceptsWrite(victim.store);
        for (Tenant other : active.subList(1, active.size())) {
            // The operator does nothing meanwhile, so the trouble lasts.
            await(
                    other + " accepts a write beside " + victim,
                    () -> !other.isActive() || acceptsWrite(other.store));
        }
        world.count("isolation");
        world.present().forEach(machine -> machine.disk().faults().forgetPlans());
        recover();
    }

    private void comeToRest() {
        await(
                "all stores are in step, all keyspaces rest, and files whose time has come are gone",
                () -> {
                    operator.tidy();
                    world.main.stop();
                    world.tenants().forEach(each -> each.store.stop());
                    return isSettled()
                            && world.main.isQuiet()
                            && world.active().stream()
                                    .allMatch(each -> each.store.isQuiet() && each.isResting())
                            && world.tenants().stream().noneMatch(this::isOverdue);
                });
    }

    private boolean isOverdue(Tenant tenant) {
        Keyspace keyspace = world.catalog().byClusterId(tenant.clusterId);
        if (keyspace == null) {
            return world.present().stream()
                    .anyMatch(machine ->
                            machine.disk().exists(ReplicaNemesis.directory(machine, tenant)));
        }
        return keyspace.state() == Keyspace.State.DELETED
                && keyspace.keepUntilMillis()
                        < world.machines[0].clock().wallMillis() + TimeUnit.MINUTES.toMillis(1);
    }

    private void check(Tenant tenant) {
        try {
            tenant.store.check(tenant.isActive());
        } catch (Violation e) {
            throw new Violation(e.property() + " in " + tenant, e);
        }
    }

    private void pass(long nanos) {
        time.passUntil(time.now() + nanos);
    }

    private void await(String what, BooleanSupplier condition) {
        long limit = time.now() + LIMIT_NANOS;
        while (!condition.getAsBoolean()) {
            if (time.now() > limit) {
                tellState();
                throw new Violation("liveness", "not within three minutes: " + what);
            }
            pass(STEP_NANOS);
        }
    }

    private void tellState() {
        time.tell(() -> world.members().confState() + ", leaving " + world.catalog().leaving());
        world.present().forEach(machine -> time.tell(machine::state));
        for (Keyspace keyspace : world.catalog().keyspaces()) {
            Tenant tenant = world.tenant(keyspace.clusterId());
            time.tell(() -> tenant + " is " + keyspace.state());
            tenant.present().forEach(slot -> time.tell(slot::state));
        }
    }
}

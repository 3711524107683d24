package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.Violation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Consumer;

/** All members are lost, and are restored from the backup or from a snapshot file. */
final class Disaster extends Procedure {
    enum Slip {
        NONE,
        SKIPPED,
        REPEATED,
        /** Some or all members start with empty directories. */
        NOT_RESTORED,
        /** The restore of some members fails, because of a wrong key or source. */
        RESTORE_FAILS,
        INTERRUPTED,
        /** One member's restore has another flag or file. */
        FLAG_DIFFERS,
        /** A majority runs before the last member is restored. */
        STARTED_EARLY,
        /** Some machines boot later, with the directories of the lost cluster. */
        OLD_DIRECTORY,
        /** All members are restored twice, but some keep their directories of the first time. */
        FIRST_ATTEMPT_RETURNS
    }

    private static final int CALLS_MAX = 40;

    private final boolean mayUseSnapshot;
    private Restorer restorer;
    private boolean hasMovedAside;
    private boolean hasStartedOver;
    private boolean mustCloseMainStore;

    /** A state that the operator may go back to. */
    record Past(
            SortedMap<String, SortedSet<String>> keys,
            long millis,
            long revision,
            String snapshot) {
        static Past of(Cluster cluster) {
            Machine machine = cluster.world.pick(cluster.voters());
            String snapshot = Restorer.saveSnapshot(cluster, machine);
            cluster.world.pass(100 * MILLI);
            Past past =
                    new Past(
                            cluster.copyRequired(),
                            machine.clock.wallMillis(),
                            machine.process().main().store().currentRevision(),
                            snapshot);
            cluster.world.pass(100 * MILLI);
            return past;
        }
    }

    Disaster(Cluster cluster, boolean mayUseSnapshot) {
        super(cluster);
        this.mayUseSnapshot = mayUseSnapshot;
    }

    @Override
    void run(boolean hasSlip) {
        // Moments between two histories cannot be restored. An idle keyspace begins its next
        // history only with a write, so make sure that the operator's moment is in one.
        cluster.write(1);
        var _ = world.ledger.awaitBackup(cluster);
        run(hasSlip, Past.of(cluster));
    }

    /**
     * @param past a state within the retention, to which the operator may choose to go back
     */
    void run(boolean hasSlip, Past past) {
        // The cluster ID alone keeps out a member of an older release, so try that more often.
        boolean prefersOldDirectory =
                hasSlip
                        && cluster.machines.getFirst().runsOlderRelease
                        && world.random.nextBoolean();
        Slip slip =
                prefersOldDirectory ? announce(Slip.OLD_DIRECTORY) : draw(Slip.values(), hasSlip);
        lose(past);
        List<Machine> some = world.someOf(cluster.machines);
        switch (slip) {
            case NONE -> restorer.restoreAll();
            case SKIPPED, REPEATED -> performSteps(slip);
            case NOT_RESTORED -> restoreAllBut(some, this::moveAside, "does not restore");
            case RESTORE_FAILS -> restoreAllBut(some, this::failToRestore, "fails to restore");
            case INTERRUPTED -> restoreAllBut(some, this::interrupt, "interrupts the restore of");
            case FLAG_DIFFERS ->
                    restoreAllBut(
                            List.of(some.getFirst()),
                            machine -> restoreDifferently(machine, past),
                            "gives other flags to the restore of");
            case STARTED_EARLY -> startEarly();
            case OLD_DIRECTORY -> returnLate(some, "leaves the old directories of");
            case FIRST_ATTEMPT_RETURNS -> {
                restorer.restoreAll();
                cluster.writeAnywhere();
                world.pass(world.random.nextLong(2 * SECOND));
                cluster.machines.forEach(Machine::stop);
                returnLate(some, "restores again, except for");
            }
        }
        finish();
        requireOwnKeys();
    }

    /** Loses all members, and chooses the source of the restore. */
    private void lose(Past past) {
        cluster.write(1 + world.random.nextInt(3));
        if (!world.ledger.awaitBackup(cluster)) {
            throw new Violation("backup", "the cluster does not report its newest state");
        }
        boolean usesSnapshot = mayUseSnapshot && world.random.nextInt(3) == 0;
        boolean goesBack = world.random.nextInt(3) == 0;
        Past state = goesBack || !usesSnapshot ? past : Past.of(cluster);
        cluster.writeAnywhere();
        cluster.machines.forEach(Machine::losePower);
        world.ledger.keepLastState(cluster);
        world.skip(world.pick(List.of(SECOND, 5 * World.MINUTE, 2 * World.HOUR)));
        cluster.machines.removeAll(cluster.learners);
        cluster.learners.clear();
        cluster.machines.forEach(cluster::configure);

        restorer =
                new Restorer(
                        cluster,
                        usesSnapshot ? state.snapshot() : null,
                        world.ledger.seenHistories(cluster));
        mustCloseMainStore = !usesSnapshot && cluster.stores().contains(Cluster.KEYSPACE);
        if (usesSnapshot || goesBack) {
            cluster.require(state.keys());
        }
        if (usesSnapshot) {
            chooseToken();
        } else if (goesBack && world.random.nextBoolean()) {
            restorer.flags.put("to-time", Instant.ofEpochMilli(state.millis()).toString());
        } else if (goesBack && !state.keys().containsKey(Cluster.KEYSPACE)) {
            restorer.flags.put("to-revision", Long.toString(state.revision()));
            if (world.ledger.hasHadTwice(cluster, state.revision())) {
                world.slip("names a revision that a restore without a bump has repeated");
            }
        }
    }

    /**
     * Only a new token keeps out an old member that knows no origins, because a plain snapshot's
     * restore has the IDs that etcd computes. The manual asks for one.
     */
    private void chooseToken() {
        boolean isNeeded = cluster.machines.stream().anyMatch(each -> each.runsOlderRelease);
        String usual = cluster.usualFlags.get("initial-cluster-token");
        restorer.flags.put(
                "initial-cluster-token",
                isNeeded || world.random.nextInt(3) == 0 ? "token" + world.nextNumber() : usual);
    }

    private void performSteps(Slip slip) {
        perform(steps(), ofSteps(slip));
        if (!hasMovedAside) {
            // A sole member runs on its old directory again, and its retention applies.
            world.ledger.resumeRetention();
        }
    }

    private List<Step> steps() {
        List<Step> steps = new ArrayList<>();
        for (Machine machine : cluster.machines) {
            steps.add(new Step("move aside " + machine, () -> moveAside(machine)));
            steps.add(new Step("restore " + machine, () -> restorer.restore(machine)));
        }
        cluster.machines.forEach(each -> steps.add(new Step("start " + each, each::start)));
        return steps;
    }

    private void moveAside(Machine machine) {
        hasMovedAside = true;
        machine.replaceDirectory(DirectoryCopy.empty());
        machine.runsOlderRelease = false;
    }

    private void restoreProperly(Machine machine) {
        moveAside(machine);
        var _ = restorer.requireRestore(machine);
    }

    private void restoreAllBut(List<Machine> some, Consumer<Machine> instead, String slip) {
        world.slip(slip + " " + some);
        for (Machine machine : cluster.machines) {
            if (some.contains(machine)) {
                instead.accept(machine);
            } else {
                restoreProperly(machine);
            }
        }
        cluster.machines.forEach(Machine::start);
        serveForSomeTime();
    }

    /** The operator does not notice the slip at once, so clients write, and the backup runs. */
    private void serveForSomeTime() {
        cluster.awaitStart(cluster.machines);
        cluster.writeAnywhere();
        var _ = AgreementCheck.run(world);
        world.pass(world.random.nextLong(3 * SECOND));
        if (world.random.nextInt(3) == 0) {
            Aging.run(world, cluster.machines);
        }
    }

    private void failToRestore(Machine machine) {
        moveAside(machine);
        Map<String, String> mistake =
                !restorer.flags.containsKey("from")
                        ? Map.of("file", "missing.db")
                        : restorer.flags.containsKey("key-file")
                                ? Map.of("key-file", world.tools.keyFile(9))
                                : Map.of("from", Tools.bucketUrl("typo"));
        var _ = restorer.run(machine, mistake, Tools.NOT_INTERRUPTED);
        requireRefusedStart(machine);
    }

    private void interrupt(Machine machine) {
        moveAside(machine);
        Tools.Result result = restorer.run(machine, Map.of(), world.random.nextInt(CALLS_MAX));
        // A command that has written nothing is like one that has never run, and the last step of
        // a restore is to remove its marker.
        Set<String> files = machine.copyDirectory().files().keySet();
        boolean hasLog = files.stream().anyMatch(name -> name.matches("member/wal/.*\\.wal"));
        if (result.isInterrupted() && !files.isEmpty() && !hasLog) {
            requireRefusedStart(machine);
        }
    }

    private static void requireRefusedStart(Machine machine) {
        machine.start();
        if (machine.isUp()) {
            throw new Violation("failed step", machine + " starts after its restore has failed");
        }
    }

    private void restoreDifferently(Machine machine, Past past) {
        moveAside(machine);
        List<Map<String, String>> mistakes = new ArrayList<>();
        mistakes.add(Map.of("bump-revision", "1000", "mark-compacted", "true"));
        mistakes.add(Map.of("initial-cluster-token", "another"));
        mistakes.add(Map.of("initial-cluster", Cluster.listOf(List.of(machine))));
        if (!restorer.flags.containsKey("from")) {
            mistakes.add(Map.of("file", past.snapshot()));
        } else if (!restorer.flags.containsKey("to-time")) {
            mistakes.add(Map.of("to-revision", Long.toString(Math.max(1, past.revision() - 1))));
        }
        var _ = restorer.run(machine, world.pick(mistakes), Tools.NOT_INTERRUPTED);
    }

    private void startEarly() {
        Machine last = cluster.machines.getLast();
        world.slip("starts the others before it restores " + last);
        List<Machine> others = cluster.machines.subList(0, cluster.machines.size() - 1);
        others.forEach(this::restoreProperly);
        others.forEach(Machine::start);
        serveForSomeTime();
        restoreProperly(last);
    }

    private void returnLate(List<Machine> late, String slip) {
        world.slip(slip + " " + late);
        List<Machine> others = cluster.machines.stream().filter(m -> !late.contains(m)).toList();
        others.forEach(this::restoreProperly);
        others.forEach(Machine::start);
        if (world.random.nextInt(4) != 0) {
            cluster.awaitStart(others);
            // The new log grows, until it may be as long as the old one.
            for (int i = world.random.nextInt(8); i > 0; i--) {
                cluster.writeAnywhere();
            }
        }
        if (late.size() > others.size()) {
            // The old cluster runs again, and its retention applies.
            world.ledger.resumeRetention();
        }
        late.forEach(Machine::start);
        serveForSomeTime();
    }

    @Override
    public boolean follow(Machine machine) {
        if (!machine.hasExited() || !machine.log().contains("or repeat its command")) {
            return false;
        }
        var _ = restorer.requireRestore(machine);
        return true;
    }

    @Override
    public void startOver() {
        if (hasStartedOver || !world.hasSlipped()) {
            super.startOver();
        }
        hasStartedOver = true;
        world.count("restore repeated");
        restorer.restoreAll();
    }

    private void requireOwnKeys() {
        for (Machine machine : cluster.machines) {
            for (String key : StoreContent.of(machine.process().main()).keys().keySet()) {
                if (!key.startsWith(cluster.site + "/")) {
                    throw new Violation("restore", "it silently takes another cluster's " + key);
                }
            }
            if (mustCloseMainStore
                    && !machine.process().keyspaces().catalog().access().mainAdmitsOnlyListed()) {
                throw new Violation("access", "the restored main store admits the tenants");
            }
        }
    }
}

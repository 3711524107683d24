package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The operator changes a flag, and restarts one member after the other while clients write. */
final class FlagChange extends Procedure {
    enum Slip {
        NONE,
        SKIPPED,
        REPEATED,
        /** All members are restarted at once. */
        ALL_AT_ONCE,
        /** One member's clock is far ahead or behind for a few seconds. */
        CLOCK_JUMPS,
        /** One member starts with a clock that is far ahead, and runs with it for hours. */
        CLOCK_IS_WRONG
    }

    FlagChange(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasSlip) {
        Slip slip = draw(Slip.values(), hasSlip);
        Disaster.Past past = Disaster.Past.of(cluster);
        Map.Entry<String, String> change = world.pick(changes());
        cluster.usualFlags.put(change.getKey(), change.getValue());
        if (change.getKey().equals("backup-key-file")) {
            world.ledger.rotateKeys(Path.of(change.getValue()));
        }
        List<Step> steps = new ArrayList<>();
        for (Machine machine : cluster.machines) {
            steps.add(new Step(change + " at " + machine, () -> restartWith(machine, change)));
        }
        if (slip == Slip.ALL_AT_ONCE) {
            world.slip("stops all members");
            cluster.machines.forEach(Machine::stop);
            cluster.setFlag(change.getKey(), change.getValue());
        } else {
            perform(steps, ofSteps(slip));
        }
        finish();
        if (slip == Slip.CLOCK_JUMPS || slip == Slip.CLOCK_IS_WRONG) {
            jump(slip == Slip.CLOCK_IS_WRONG);
            finish();
            past = Disaster.Past.of(cluster);
        }
        // The doctor warns of a voter whose backup has other settings.
        for (Machine machine : cluster.machines) {
            if (!change.getValue().equals(machine.flags.get(change.getKey()))) {
                restartWith(machine, change);
            }
        }
        if (world.random.nextBoolean()) {
            // Moments between two histories cannot be restored, and a new key may begin one. So may
            // a simulated older release, because it loses its origin at each stop.
            boolean isContinued =
                    !change.getKey().startsWith("backup")
                            && cluster.machines.stream().noneMatch(each -> each.runsOlderRelease);
            var _ = world.ledger.awaitBackup(cluster);
            new Disaster(cluster, /* mayUseSnapshot= */ false)
                    .run(/* hasSlip= */ false, isContinued ? past : Disaster.Past.of(cluster));
        }
    }

    private List<Map.Entry<String, String>> changes() {
        return List.of(
                Map.entry("snapshot-count", "3"),
                Map.entry("quota-backend-bytes", "100000000"),
                Map.entry("initial-cluster-token", "changed"),
                Map.entry("one-round-trip", "false"),
                Map.entry("backup-url", Tools.bucketUrl("moved")),
                Map.entry("backup-key-file", world.tools.keyFile(2, 1)));
    }

    private void restartWith(Machine machine, Map.Entry<String, String> change) {
        machine.stop();
        if (cluster.machines.size() > 1) {
            cluster.write(1);
        }
        machine.flags.put(change.getKey(), change.getValue());
        machine.start();
        cluster.awaitStart(cluster.machines);
    }

    private void jump(boolean isLasting) {
        var _ = world.ledger.awaitBackup(cluster);
        Machine machine = world.pick(cluster.machines);
        long nanos = world.pick(List.of(1L, 100L, 10_000L)) * World.HOUR;
        boolean isAhead = isLasting || world.random.nextBoolean();
        world.slip("the clock of " + machine + " jumps by " + (isAhead ? nanos : -nanos));
        machine.clock.setWallError((isAhead ? nanos : -nanos) / MILLI);
        if (isLasting) {
            // Nothing tells this from a member that was down for so long.
            world.ledger.ageBy(nanos);
            machine.restart();
            world.skip(2 * World.HOUR);
        }
        finish();
        world.pass(3 * SECOND);
        machine.clock.setWallError(0);
        world.skip(2 * World.MINUTE);
        world.pass(2 * SECOND);
    }
}

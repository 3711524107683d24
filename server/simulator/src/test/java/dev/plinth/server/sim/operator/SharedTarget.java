package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.Violation;

/**
 * A second cluster runs at another site, and may write to the first one's backup. It is a trial
 * restore, a clone or an unrelated cluster. In the end, the first one is lost and restored.
 */
final class SharedTarget extends Procedure {
    enum Slip {
        /** A trial restore runs with a backup of its own. */
        NONE,
        /** The trial keeps the original's {@code --backup-url}. */
        TRIAL,
        /** Copies of all machines boot, with their flags. */
        CLONE,
        /** A copy of one machine is started with {@code --force-new-cluster}. */
        FORCED_CLONE,
        /** A new cluster gets the same {@code --backup-url}, and perhaps another key. */
        OTHER_CLUSTER
    }

    SharedTarget(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasSlip) {
        Slip slip = draw(Slip.values(), hasSlip);
        requireBackup();
        boolean isClone = slip == Slip.CLONE || slip == Slip.FORCED_CLONE;
        boolean hasSameUrls = isClone || world.random.nextInt(4) != 0;
        Cluster second = new Cluster(world, "second", hasSameUrls ? 1 : 11, cluster.usualFlags);
        second.plan(slip == Slip.FORCED_CLONE ? 1 : cluster.machines.size());
        // Nothing tells a clone from its original, so it applies its retention to their past.
        if (slip != Slip.CLONE && world.random.nextInt(4) != 0) {
            second.setFlag("backup-retention", "10m");
        }
        if (hasSlip) {
            world.slip("lets a second cluster use the backup's URL");
        }
        switch (slip) {
            case NONE, TRIAL -> restoreTrial(second, hasSlip);
            case CLONE, FORCED_CLONE -> bootClones(second, slip == Slip.FORCED_CLONE);
            case OTHER_CLUSTER -> found(second);
        }
        second.awaitStart(second.machines);
        second.writeAnywhere();
        var _ = world.ledger.awaitBackup(second);
        // Only the original's next heartbeat shows that it has not been lost and replaced.
        world.skip(2 * World.MINUTE);
        world.pass(3 * SECOND);
        if (world.random.nextBoolean()) {
            cluster.write(2);
        }
        if (world.random.nextBoolean()) {
            Aging.run(world, second.machines);
        }
        second.machines.forEach(Machine::stop);
        if (world.random.nextBoolean()) {
            cluster.machines.forEach(Machine::restart);
        }
        finish();
        requireBackup();
        world.ledger.check();
        new Disaster(cluster, /* mayUseSnapshot= */ false).run(/* hasSlip= */ false);
    }

    private void requireBackup() {
        if (!world.ledger.awaitBackup(cluster)) {
            throw new Violation(
                    "backup",
                    "the cluster's own backup has stopped: "
                            + cluster.machines.stream().map(Machine::log).toList());
        }
    }

    private void restoreTrial(Cluster trial, boolean keepsUrl) {
        Restorer restorer = new Restorer(trial, null, world.ledger.seenHistories(cluster));
        if (!keepsUrl) {
            trial.setFlag("backup-url", Tools.bucketUrl("trial"));
        }
        trial.require(cluster.required);
        restorer.restoreAll();
    }

    private void bootClones(Cluster clones, boolean isForced) {
        clones.require(cluster.required);
        for (int i = 0; i < clones.machines.size(); i++) {
            Machine clone = clones.machines.get(i);
            clone.replaceDirectory(cluster.machines.get(i).copyDirectory());
            if (isForced) {
                clone.flags.put("force-new-cluster", "true");
            }
            clone.start();
        }
    }

    private void found(Cluster other) {
        if (world.random.nextBoolean()) {
            other.setFlag("backup-key-file", world.tools.keyFile(7));
        }
        other.machines.forEach(Machine::start);
    }
}

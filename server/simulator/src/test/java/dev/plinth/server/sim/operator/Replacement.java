package dev.plinth.server.sim.operator;

import java.util.ArrayList;
import java.util.List;

/** A member is replaced: either the new one is added first, or the old one has lost its data. */
final class Replacement extends Procedure {
    enum Slip {
        NONE,
        SKIPPED,
        REPEATED,
        /** The member starts with an empty directory, and nothing else is done. */
        WIPED,
        /** The machine is set back to an earlier image. */
        OLD_IMAGE,
        /** After the replacement, the old member's directory comes back. */
        OLD_DIRECTORY
    }

    private String initialCluster = "";

    Replacement(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasSlip) {
        Slip slip = draw(Slip.values(), hasSlip);
        Machine old = world.pick(cluster.machines);
        Machine via = world.pick(cluster.machines.stream().filter(m -> !m.equals(old)).toList());
        DirectoryCopy image = old.copyDirectory();
        cluster.write(1 + world.random.nextInt(4));
        if (slip == Slip.WIPED || slip == Slip.OLD_IMAGE) {
            world.slip("sets back the directory of " + old);
            old.replaceDirectory(slip == Slip.WIPED ? DirectoryCopy.empty() : image);
            if (world.random.nextBoolean()) {
                Cluster.prepareToJoin(old, Cluster.listOf(cluster.machines));
            }
            if (world.random.nextBoolean()) {
                cluster.write(2);
            }
        } else {
            perform(
                    world.random.nextBoolean() ? addFirst(via, old) : removeFirst(via, old),
                    ofSteps(slip));
        }
        if (slip == Slip.OLD_DIRECTORY) {
            world.slip("boots the old image of " + old);
            old.replaceDirectory(image);
            old.start();
        }
        finish();
        if (!cluster.machines.contains(old)) {
            old.stop();
        }
    }

    private List<Step> addFirst(Machine via, Machine old) {
        Machine fresh = cluster.newMachine();
        cluster.machines.set(cluster.machines.indexOf(old), fresh);
        cluster.configure(fresh);
        List<Step> steps = new ArrayList<>(join(via, fresh));
        steps.add(new Step("member remove", () -> cluster.remove(via, old)));
        return steps;
    }

    private List<Step> removeFirst(Machine via, Machine old) {
        old.losePower();
        List<Step> steps = new ArrayList<>();
        steps.add(new Step("member remove", () -> cluster.remove(via, old)));
        steps.add(new Step("move aside", () -> old.replaceDirectory(DirectoryCopy.empty())));
        steps.addAll(join(via, old));
        return steps;
    }

    private List<Step> join(Machine via, Machine fresh) {
        initialCluster = Cluster.listOf(cluster.machines);
        return List.of(
                new Step("member add", () -> initialCluster = cluster.addLearner(via, fresh)),
                new Step("set the flags", () -> Cluster.prepareToJoin(fresh, initialCluster)),
                new Step(
                        "start",
                        () -> {
                            fresh.restart();
                            cluster.awaitStart(List.of(fresh));
                        }),
                new Step("member promote", () -> cluster.promote(via, fresh)));
    }
}

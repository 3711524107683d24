package dev.plinth.server.sim.operator;

import dev.plinth.server.sim.Violation;
import java.util.Arrays;
import java.util.List;

/** A procedure of the manual, which the operator follows with at most one slip. */
abstract class Procedure implements Troubleshooter.Remedies {
    /** The slips that any list of steps allows. */
    enum StepSlip {
        NONE,
        SKIPPED,
        REPEATED
    }

    record Step(String name, Runnable action) {}

    final Cluster cluster;
    final World world;

    Procedure(Cluster cluster) {
        this.cluster = cluster;
        world = cluster.world;
    }

    /** Performs the procedure on a cluster that is in order. */
    abstract void run(boolean hasSlip);

    /**
     * Performs steps. After the slip, the operator goes on whatever they print, as a script does.
     */
    final void perform(List<Step> steps, StepSlip slip) {
        Step chosen = slip == StepSlip.NONE ? null : world.pick(steps);
        for (Step step : steps) {
            if (step.equals(chosen) && slip == StepSlip.SKIPPED) {
                world.slip("skips: " + step.name());
                continue;
            }
            attempt(step);
            if (step.equals(chosen)) {
                world.slip("repeats: " + step.name());
                attempt(step);
            }
        }
    }

    private void attempt(Step step) {
        try {
            step.action().run();
        } catch (Cluster.CommandFailure e) {
            world.tell("operator: ignores " + e.getMessage());
        }
    }

    /** Draws a slip. The first constant stands for none. */
    final <T extends Enum<T>> T draw(T[] slips, boolean hasSlip) {
        return announce(slips[hasSlip ? 1 + world.random.nextInt(slips.length - 1) : 0]);
    }

    /** Notes the slip that this run will make, and returns it. */
    final <T extends Enum<T>> T announce(T slip) {
        world.tell("procedure " + nameOf(slip));
        world.count(nameOf(slip));
        return slip;
    }

    /** The name of a slip, with that of its procedure. */
    static String nameOf(Enum<?> slip) {
        return slip.getDeclaringClass().getEnclosingClass().getSimpleName() + " " + slip;
    }

    /** The slip for {@link #perform} that has the same name, or none. */
    static StepSlip ofSteps(Enum<?> slip) {
        return Arrays.stream(StepSlip.values())
                .filter(each -> each.name().equals(slip.name()))
                .findAny()
                .orElse(StepSlip.NONE);
    }

    final void finish() {
        new Troubleshooter(cluster, this).finish();
    }

    @Override
    public boolean follow(Machine machine) {
        return false;
    }

    @Override
    public void startOver() {
        throw new Violation(
                "advice",
                "no member serves the keys that were acknowledged: "
                        + cluster.machines.stream().map(each -> each + ": " + each.log()).toList());
    }
}

package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.Violation;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A majority is lost. The operator runs {@code util recover}, and then the steps that it prints.
 */
final class LostQuorum extends Procedure {
    enum Slip {
        NONE,
        SKIPPED,
        REPEATED,
        /** The machine loses power during the forced start. */
        INTERRUPTED,
        /** {@code --force-new-cluster} stays in the member's configuration. */
        FLAG_STAYS,
        /** Another member is forced too. */
        FORCED_TWICE,
        /** The lost machines boot with their directories, before they are added again. */
        OLD_DIRECTORY
    }

    private static final Pattern SERVER = Pattern.compile("plinth server FLAGS --data-dir (\\S+)");
    private static final Pattern ADD = Pattern.compile("member add (\\S+)");
    private static final Pattern INITIAL_CLUSTER = Pattern.compile("--initial-cluster '?([^ ']+)");

    private Slip slip = Slip.NONE;
    private Machine forced;
    private Machine added;

    LostQuorum(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasSlip) {
        slip = draw(Slip.values(), hasSlip);
        Machine survivor = world.pick(cluster.machines);
        SortedMap<String, SortedSet<String>> kept = cluster.copyRequired();
        var _ = AgreementCheck.run(world);
        world.pass(100 * MILLI);
        DirectoryCopy behind = world.random.nextInt(3) == 0 ? survivor.copyDirectory() : null;
        if (behind != null && world.random.nextBoolean()) {
            // The survivor never learns of this member, so it cannot refuse it as removed.
            Machine unknown = cluster.newMachine();
            cluster.machines.add(unknown);
            cluster.add(survivor, unknown);
        }
        cluster.write(2);
        var _ = world.ledger.awaitBackup(cluster);
        var _ = AgreementCheck.run(world);
        cluster.machines.forEach(Machine::losePower);
        world.skip(5 * World.MINUTE);

        if (behind != null) {
            survivor.replaceDirectory(behind);
        }

        String advice = recover(survivor);
        if (behind != null) {
            if (!advice.contains("lose what only the backup has")) {
                throw new Violation("failed step", "the advice hides a loss: " + advice);
            }
            cluster.require(kept);
        } else if (advice.contains("only the backup has")) {
            throw new Violation("refusal", "the advice warns of a loss without reason: " + advice);
        }
        perform(steps(advice, survivor), ofSteps(slip));
        if (slip == Slip.FLAG_STAYS) {
            rebootWithFlag();
        }
        finish();
    }

    private void rebootWithFlag() {
        finish();
        world.slip("leaves --force-new-cluster at " + forced);
        SortedMap<String, SortedSet<String>> kept = cluster.copyRequired();
        var _ = AgreementCheck.run(world);
        forced.stop();
        cluster.write(world.random.nextInt(2));
        force(forced);
        if (forced.isUp() && !cluster.hasItsKeys(forced)) {
            if (!forced.log().contains("lost")) {
                throw new Violation("failed step", forced + " loses writes without a warning");
            }
            cluster.require(kept);
        }
    }

    private String recover(Machine survivor) {
        List<String> words =
                List.of(
                        "recover",
                        Tools.dataDirOf(survivor),
                        "--backup-url=" + cluster.usualFlags.get("backup-url"));
        Tools.Result result = world.tools.run(List.of(survivor), words, Tools.NOT_INTERRUPTED);
        if (!result.isSuccess()) {
            throw new Violation("advice", "util recover fails: " + result.output());
        }
        return result.output();
    }

    /** Turns the commands that the advice prints into steps. */
    private List<Step> steps(String advice, Machine survivor) {
        List<Step> steps = new ArrayList<>();
        forced = survivor;
        for (String line : advice.lines().map(String::strip).toList()) {
            Matcher server = SERVER.matcher(line);
            Matcher add = ADD.matcher(line);
            if (server.lookingAt() && line.contains("--force-new-cluster")) {
                steps.add(new Step(line, this::force));
            } else if (server.lookingAt() && server.group(1).equals(Tools.dataDirOf(forced))) {
                steps.add(new Step(line, this::restartWithoutForce));
            } else if (line.startsWith("plinth ctl") && add.find()) {
                Machine machine = named(add.group(1));
                added = machine;
                steps.add(new Step(line, () -> cluster.addLearner(forced, machine)));
                steps.add(
                        new Step(
                                "empty the directory of " + machine,
                                () -> machine.replaceDirectory(DirectoryCopy.empty())));
            } else if (server.lookingAt()) {
                Machine machine = added;
                Matcher list = INITIAL_CLUSTER.matcher(line);
                if (!list.find()) {
                    throw new Violation("advice", "a command lacks the members: " + line);
                }
                steps.add(new Step(line, () -> join(machine, list.group(1))));
            } else if (line.startsWith("plinth ctl") && line.contains("member promote")) {
                Machine machine = added;
                steps.add(new Step("promote " + machine, () -> cluster.promote(forced, machine)));
            }
        }
        if (steps.isEmpty()) {
            throw new Violation("advice", "util recover prints no steps: " + advice);
        }
        for (Machine machine : cluster.machines) {
            if (!advice.contains(machine.url) && !machine.equals(survivor)) {
                // The advice cannot name a member that the survivor has never heard of.
                steps.add(new Step("add " + machine, () -> cluster.add(survivor, machine)));
            }
        }
        return steps;
    }

    private Machine named(String name) {
        return cluster.machines.stream()
                .filter(each -> each.name.equals(name))
                .findAny()
                .orElseThrow();
    }

    private void force() {
        if (slip == Slip.INTERRUPTED && !world.hasSlipped()) {
            world.slip("lets " + forced + " lose power during the forced start");
            forced.flags.put("force-new-cluster", "true");
            forced.start();
            world.pass(world.random.nextLong(world.pick(List.of(MILLI, 20 * MILLI, SECOND))));
            forced.losePower();
        }
        force(forced);
        List<Machine> lost = cluster.machines.stream().filter(m -> !m.equals(forced)).toList();
        if (slip == Slip.FORCED_TWICE) {
            Machine other = world.pick(lost);
            world.slip("forces " + other + " too");
            force(other);
            other.flags.remove("force-new-cluster");
        } else if (slip == Slip.OLD_DIRECTORY) {
            List<Machine> returning = world.someOf(lost);
            world.slip("lets " + returning + " boot");
            returning.forEach(Machine::start);
            cluster.awaitStart(returning);
        }
        if (world.hasSlipped()) {
            cluster.writeAnywhere();
            var _ = AgreementCheck.run(world);
        }
    }

    private void force(Machine machine) {
        machine.flags.put("force-new-cluster", "true");
        machine.restart();
        cluster.awaitStart(List.of(machine));
    }

    private void restartWithoutForce() {
        forced.flags.remove("force-new-cluster");
        forced.restart();
        cluster.awaitStart(List.of(forced));
    }

    private void join(Machine machine, String initialCluster) {
        Cluster.prepareToJoin(machine, initialCluster);
        machine.restart();
        cluster.awaitStart(List.of(machine));
    }

    /** The quorum is still lost, so the operator follows the same procedure again. */
    @Override
    public void startOver() {
        if (!world.hasSlipped()) {
            super.startOver();
        }
        cluster.machines.forEach(Machine::stop);
        slip = Slip.NONE;
        perform(steps(recover(forced), forced), StepSlip.NONE);
    }
}

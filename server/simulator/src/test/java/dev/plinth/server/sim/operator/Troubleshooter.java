package dev.plinth.server.sim.operator;

import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.Comparator;
import java.util.List;

/**
 * Brings a cluster into the state that its operator wants. It acts only on what an operator sees:
 * the members' warnings and errors, their lists of members, and the keys that they serve.
 */
final class Troubleshooter {
    private static final int ROUNDS = 8;

    /** The manual or the message itself says to replace a member that logs one of these. */
    private static final List<String> REPLACE =
            List.of(
                    "has already been bootstrapped",
                    MemberProcess.LOST_ENTRIES,
                    MemberProcess.REMOVED,
                    "cluster ID mismatch",
                    "origin mismatch",
                    "has another origin",
                    "error validating peerURLs",
                    "cannot fetch cluster info");

    /** What the current procedure offers beyond the replacement of a member. */
    interface Remedies {
        /** Follows a message that is specific to the procedure. Returns whether there is one. */
        boolean follow(Machine machine);

        /** Begins again, because no member serves the right keys. */
        void startOver();
    }

    private final Cluster cluster;
    private final World world;
    private final Remedies remedies;

    Troubleshooter(Cluster cluster, Remedies remedies) {
        this.cluster = cluster;
        this.world = cluster.world;
        this.remedies = remedies;
    }

    /** Returns when all members serve the right keys in the right roles, and accept writes. */
    void finish() {
        String trouble = "";
        for (int round = 0; round < ROUNDS; round++) {
            try {
                trouble = repairOne();
                if (trouble.isEmpty()) {
                    cluster.write(1);
                    return;
                }
                world.refused(trouble);
            } catch (Cluster.CommandFailure e) {
                trouble = e.getMessage();
            }
            world.tell("operator: " + trouble);
        }
        throw new Violation("advice", "following the messages does not end: " + trouble);
    }

    /** Deals with the first trouble that it finds, and describes it. Empty if there is none. */
    private String repairOne() {
        cluster.machines.stream().filter(each -> !each.hasExited()).forEach(Machine::start);
        cluster.awaitStart(cluster.machines);
        cluster.writeAnywhere();
        List<Machine> serving = AgreementCheck.run(world);
        for (Machine machine : cluster.machines) {
            if (!serving.contains(machine) && remedies.follow(machine)) {
                return "has followed the message of " + machine;
            }
        }
        Machine anchor =
                cluster.voters().stream()
                        .filter(each -> serving.contains(each) && cluster.hasItsKeys(each))
                        .filter(each -> !each.process().member().isLearner())
                        .max(
                                Comparator.comparingInt(
                                        each -> each.process().member().members().size()))
                        .orElse(null);
        if (anchor == null) {
            remedies.startOver();
            return "no member has served the right keys";
        }
        // The manual says to remove this flag once the member has started with it.
        cluster.machines.forEach(machine -> machine.flags.remove("force-new-cluster"));
        return repairMembers(anchor, serving);
    }

    private String repairMembers(Machine anchor, List<Machine> serving) {
        for (ClusterMember member : anchor.process().member().members()) {
            if (cluster.machines.stream().noneMatch(each -> member.peerUrls().contains(each.url))) {
                cluster.remove(anchor, member.id());
                return "the list has had a member too many";
            }
        }
        for (Machine machine : serving) {
            if (cluster.machines.contains(machine)
                    && machine.log().contains("plinth ctl keyspace repair")
                    && machine.process().store(Cluster.KEYSPACE) == null) {
                cluster.repairKeyspace(machine);
                return "has repaired the keyspace at " + machine;
            }
        }
        // Remove first, because a cluster accepts no member while one is missing.
        List<Machine> ill =
                cluster.machines.stream().filter(each -> !belongs(each, anchor, serving)).toList();
        for (Machine machine : ill) {
            requireExplanation(machine, anchor, serving);
            machine.stop();
            if (Cluster.listed(anchor, machine) != null) {
                cluster.remove(anchor, machine);
            }
        }
        for (Machine machine : cluster.voters()) {
            if (!ill.contains(machine) && Cluster.listed(anchor, machine).isLearner()) {
                cluster.promote(anchor, machine);
                return machine + " has been a learner";
            }
        }
        for (Machine machine : ill) {
            world.count("replacement");
            cluster.add(anchor, machine);
        }
        return ill.isEmpty() ? "" : "has replaced " + ill;
    }

    private boolean belongs(Machine machine, Machine anchor, List<Machine> serving) {
        return machine.equals(anchor)
                || (serving.contains(machine)
                        && anchor.process().links().reaches(machine.process())
                        && cluster.hasItsKeys(machine));
    }

    /** An operator replaces a member only for a reason that a message or the list gives. */
    private void requireExplanation(Machine machine, Machine anchor, List<Machine> serving) {
        ClusterMember listed = Cluster.listed(anchor, machine);
        boolean isAnotherMember =
                listed == null
                        || (machine.isUp() && machine.process().member().memberId() != listed.id());
        boolean isAnotherCluster =
                serving.contains(machine) && Cluster.listed(machine, anchor) == null;
        if (!isAnotherMember
                && !isAnotherCluster
                && REPLACE.stream().noneMatch(machine.log()::contains)) {
            throw new Violation(
                    "advice",
                    "%s does not serve, and the manual has no remedy for its log: %s"
                            .formatted(machine, machine.log()));
        }
    }
}

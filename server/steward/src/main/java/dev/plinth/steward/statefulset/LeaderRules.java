package dev.plinth.steward.statefulset;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Survey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Decides on the leader's next change of the membership, so that each pod of the StatefulSet
 * becomes one voter. A pod that does not respond stays a member, however long that lasts. Members
 * that are not pods of the set are never changed.
 *
 * @param survey the reports that this member has just collected from the others
 */
record LeaderRules(StatefulSetState set, StatefulSetSize size, Survey survey) {

    /**
     * Returns the first step that is wanted and safe. Removals come first, because a pod that
     * leaves only runs for its grace period, and afterwards its vote would be missing.
     */
    Step decide() {
        Safety safety = new Safety(survey);
        List<Step> wanted = new ArrayList<>();
        for (ClusterMember member : otherPodMembers()) {
            if (safety.isLost(member)) {
                wanted.add(new Step.Remove(member, "its pod has lost its data"));
            }
        }
        // Those that are down go first, since that makes it easier to keep the quorum.
        otherPodMembers().stream()
                .filter(member -> !staysInSet(member))
                .sorted(Comparator.comparing(safety::isUp))
                .forEach(member ->
                        wanted.add(new Step.Remove(member, "the StatefulSet was scaled down")));
        // Voters that are still warming up come last, so that a warm one is preferred as the
        // successor.
        List<ClusterMember> warmFirst =
                otherPodMembers().stream()
                        .sorted(
                                Comparator.comparing(
                                        each -> !each.isLearner() && survey.isCold(each.id())))
                        .toList();
        for (ClusterMember member : warmFirst) {
            if (staysInSet(member) && member.isLearner()) {
                wanted.add(new Step.Promote(member));
            } else if (staysInSet(member) && size.excludes(set.names().ownNumber())) {
                // The leader's own pod must leave, so it hands over. The successor will remove it.
                wanted.add(new Step.HandOver(member));
            }
        }
        Step step =
                wanted.stream().filter(safety::allows).findFirst().orElseGet(this::addPodOrWait);
        // If this is a wait although steps are wanted, append why the first of them is unsafe.
        return step instanceof Step.Wait(String reason) && !wanted.isEmpty()
                ? new Step.Wait(
                        (reason.isEmpty() ? "" : reason + ": ")
                                + safety.objection(wanted.getFirst()))
                : step;
    }

    /**
     * Returns the step that adds the next pod that asks to join. While a learner awaits its
     * promotion, it returns a wait instead. Once all voters are in place, {@link ReplicaRules}
     * decides about the read replicas.
     */
    private Step addPodOrWait() {
        for (ClusterMember member : otherPodMembers()) {
            if (member.isLearner()) {
                return new Step.Wait(set.names().name(member) + " is not a voter yet");
            }
        }
        List<Integer> ordinalsInUse = podMembers().stream().map(set.names()::ordinalOf).toList();
        List<Integer> vacant =
                IntStream.range(0, size.wanted())
                        .boxed()
                        .filter(i -> !ordinalsInUse.contains(i))
                        .toList();
        Step add = set.stepToAdd(vacant, survey);
        if (add != null) {
            return add;
        }
        for (ClusterMember member : podMembers()) {
            if (!staysInSet(member)) {
                return new Step.Wait(
                        "without %s, too few voters would be up"
                                .formatted(set.names().name(member)));
            }
        }
        return vacant.isEmpty() && set.replicaPodCount() != null
                ? new ReplicaRules(set, survey).decide()
                : set.stepToWaitFor(vacant);
    }

    private boolean staysInSet(ClusterMember member) {
        return !size.excludes(set.names().ordinalOf(member));
    }

    private List<ClusterMember> podMembers() {
        return survey.here().members().stream()
                .filter(member -> set.names().ordinalOf(member) != PodNames.NO_POD)
                .toList();
    }

    private List<ClusterMember> otherPodMembers() {
        return podMembers().stream()
                .filter(member -> member.id() != survey.here().selfId())
                .toList();
    }
}

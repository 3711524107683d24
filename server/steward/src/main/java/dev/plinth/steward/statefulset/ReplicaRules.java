package dev.plinth.steward.statefulset;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides on the leader's next membership change, so that each pod of the replicas' StatefulSet
 * runs a replica, which is a learner that serves clients. The voters have a StatefulSet of their
 * own. The rules recognize a replica by its URL, so they never mistake it for a pod that should
 * vote, even if it has never responded. They leave a replica alone once an operator has promoted
 * it.
 */
record ReplicaRules(StatefulSetState statefulSets, Survey survey) {
    static final String TOO_MANY_LEARNERS = "--max-learners must leave room for a new voter";

    Step decide() {
        PodNames names = statefulSets.names();
        List<ClusterMember> members = survey.here().members();
        List<Integer> pods = statefulSets.replicaPods().boxed().toList();
        for (ClusterMember member : members) {
            int pod = names.replicaNumberOf(member);
            if (pod == PodNames.NO_POD || !member.isLearner()) {
                continue;
            }
            if (!pods.contains(pod)) {
                return new Step.Remove(member, "the replicas were scaled down");
            }
            if (new Safety(survey).isLost(member)) {
                return new Step.Remove(member, "its pod has lost its data");
            }
        }
        List<Integer> podsWithMember = members.stream().map(names::replicaNumberOf).toList();
        List<Integer> podsWithoutMember =
                pods.stream().filter(pod -> !podsWithMember.contains(pod)).toList();
        Step.AddLearner add = statefulSets.stepToAdd(podsWithoutMember, survey);
        if (add == null) {
            return statefulSets.stepToWaitFor(podsWithoutMember);
        }
        String obstacle = obstacleToAdding();
        return obstacle == null
                ? add
                : new Step.Wait("cannot add " + names.name(add) + ": " + obstacle);
    }

    /**
     * Returns why no replica may be added now; null if one may. All voters' pods must have the same
     * {@code --max-learners}, because releases up to 0.5.0 check their own limit when they apply a
     * change. During an update, members with different limits would disagree about who was added.
     */
    private @Nullable String obstacleToAdding() {
        long learnersMax = survey.here().ownReport().learnersMax();
        for (ClusterMember member : survey.here().others()) {
            if (statefulSets.names().ordinalOf(member) == PodNames.NO_POD) {
                continue;
            }
            Report.Running report = survey.reports().of(member);
            if (report == null) {
                return "no response from " + statefulSets.names().name(member);
            }
            if (report.learnersMax() != learnersMax) {
                return statefulSets.names().name(member)
                        + " has another --max-learners or an older release";
            }
        }
        long learners = survey.here().members().stream().filter(ClusterMember::isLearner).count();
        // After the new replica, one place must stay free, because a new voter begins as a learner.
        return learners + 1 < learnersMax ? null : TOO_MANY_LEARNERS;
    }
}

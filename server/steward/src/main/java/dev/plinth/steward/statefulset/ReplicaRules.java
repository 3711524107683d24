package dev.plinth.steward.statefulset;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides on the leader's next change, so that each pod of the second StatefulSet runs a replica,
 * which is a learner that serves clients. The rules recognize a replica by its URL, so they never
 * mistake it for a pod that should vote, even if it has never responded. They leave a replica alone
 * once an operator has promoted it.
 */
record ReplicaRules(SetState set, Survey survey) {
    static final String NO_ROOM = "--max-learners must leave room for a new voter";

    Step decide() {
        PodNames names = set.names();
        List<ClusterMember> members = survey.here().members();
        List<Integer> pods = set.replicaPods().boxed().toList();
        for (ClusterMember member : members) {
            int pod = names.replicaOf(member);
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
        List<Integer> taken = members.stream().map(names::replicaOf).toList();
        List<Integer> vacant = pods.stream().filter(pod -> !taken.contains(pod)).toList();
        Step.AddLearner add = set.stepToAdd(vacant, survey);
        if (add == null) {
            return set.stepToWaitFor(vacant);
        }
        String obstacle = obstacleToAdding();
        return obstacle == null
                ? add
                : new Step.Wait("cannot add " + names.name(add) + ": " + obstacle);
    }

    /**
     * Returns why no replica may be added now; null if one may. All voters' pods must have the same
     * {@code --max-learners}, because each member checks its own limit of learners when it applies
     * a change. During an update, members with different limits would disagree about who was added.
     */
    private @Nullable String obstacleToAdding() {
        long learnersMax = survey.here().own().learnersMax();
        for (ClusterMember member : survey.here().others()) {
            if (set.names().ordinalOf(member) == PodNames.NO_POD) {
                continue;
            }
            Report.Running report = survey.reports().of(member);
            if (report == null) {
                return "no response from " + set.names().name(member);
            }
            if (report.learnersMax() != learnersMax) {
                return set.names().name(member) + " has another --max-learners or an older release";
            }
        }
        long learners = survey.here().members().stream().filter(ClusterMember::isLearner).count();
        // After the new replica, one place must stay free, because a new voter begins as a learner.
        return learners + 1 < learnersMax ? null : NO_ROOM;
    }
}

package dev.plinth.steward.statefulset;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a member in a StatefulSet does while it has no leader. Usually it waits for one.
 *
 * <p>After the loss of the quorum, acknowledged writes may be gone, so only an operator can choose
 * a member to continue alone. Even then, it continues only if the pods' reports prove that the
 * others can never elect a leader. Otherwise there could be two clusters.
 */
record LeaderlessRules(StatefulSetState statefulSet, Survey survey) {
    sealed interface Verdict {}

    /** This member was removed while it was away. Its pod needs a new member. */
    record Removed() implements Verdict {}

    /**
     * The pod should become the only member. It should also clear {@code recover-from}, the field
     * of the ConfigMap's record with which the operator has chosen this pod.
     */
    record Recover(ClusterRecord record) implements Verdict {}

    /** The member should keep waiting. The reason is empty if the operator needs no hint. */
    record Wait(String reason) implements Verdict {}

    Verdict decide() {
        Report.Running own = survey.here().ownReport();
        for (Report.Running pod : survey.reports().running()) {
            if (pod.isLeader()) {
                boolean isRemoved =
                        pod.clusterId() == own.clusterId()
                                && pod.removedIds().contains(own.memberId());
                return isRemoved ? new Removed() : new Wait("");
            }
        }
        StatefulSetSize size = statefulSet.size();
        ClusterRecord record = statefulSet.record();
        if (size == null || record == null) {
            return new Wait("");
        }
        if (!new Safety(survey).hasLostQuorum(own)) {
            return new Wait(warningAboutDeletedVoter(size));
        }
        if (!record.recoverFrom()
                .equals(statefulSet.names().name(statefulSet.names().ownNumber()))) {
            return new Wait(
                    ("too many voters have lost their data; these pods have some: %s; see \"Lost"
                                    + " volumes\" in docs/operate/helm.md")
                            .formatted(describePodsWithData()));
        }
        String obstacle = obstacleToRecovery(own, size);
        return obstacle == null ? new Recover(record) : new Wait("cannot recover yet: " + obstacle);
    }

    private @Nullable String obstacleToRecovery(Report.Running own, StatefulSetSize size) {
        String silentPods =
                statefulSet.describeSilentPods(
                        Math.max(size.podCountMax(), highestOrdinal(own.members()) + 1),
                        survey.reports());
        if (silentPods != null) {
            return silentPods;
        }
        if (own.voters().stream().noneMatch(voter -> voter.id() == own.memberId())) {
            return "this member is not a voter";
        }
        // This member may have missed changes of the membership. So the quorum must also be lost
        // among the voters that each other pod lists.
        for (var pod : survey.reports().byUrl().entrySet()) {
            if (pod.getValue() instanceof Report.Running other
                    && !new Safety(survey).hasLostQuorum(other)) {
                return statefulSet.names().name(pod.getKey()) + " may still find a quorum";
            }
        }
        return null;
    }

    /** Names a voter whose pod was deleted before it could leave; empty if there is none. */
    private String warningAboutDeletedVoter(StatefulSetSize size) {
        int highest = highestOrdinal(survey.here().ownReport().voters());
        return size.excludes(highest) && highest >= size.podCountMax()
                ? "%s is still a voter; if no leader is elected, scale the StatefulSet back up"
                        .formatted(statefulSet.names().name(highest))
                : "";
    }

    private int highestOrdinal(List<ClusterMember> members) {
        return members.stream().mapToInt(statefulSet.names()::ordinalOf).max().orElse(0);
    }

    private String describePodsWithData() {
        SortedMap<String, Report> all = new TreeMap<>(survey.reports().byUrl());
        all.put(
                statefulSet.names().url(statefulSet.names().ownNumber()),
                survey.here().ownReport());
        List<String> found = new ArrayList<>();
        all.forEach((url, report) -> {
            if (report instanceof Report.Running running) {
                found.add(statefulSet.names().name(url) + " up to index " + running.commitIndex());
            }
        });
        return String.join(", ", found);
    }
}

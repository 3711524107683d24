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
 * Decides what a member does that has no leader. Usually it waits for one.
 *
 * <p>After the loss of the quorum, acknowledged writes may be gone, so only an operator can choose
 * a member to continue alone. Even then, it continues only if the pods' reports prove that the
 * others can never elect a leader. Otherwise there could be two clusters.
 */
record LeaderlessRules(SetState set, Survey survey) {
    sealed interface Verdict {}

    /** This member was removed while it was away. Its pod needs a new member. */
    record Removed() implements Verdict {}

    /** The pod should clear {@code recover-from} in this record, and become the only member. */
    record Recover(ClusterRecord record) implements Verdict {}

    /** The member should keep waiting. The reason is empty if the operator needs no hint. */
    record Wait(String reason) implements Verdict {}

    Verdict decide() {
        Report.Running own = survey.here().own();
        for (Report.Running pod : survey.reports().running()) {
            if (pod.isLeader()) {
                boolean isRemoved =
                        pod.clusterId() == own.clusterId()
                                && pod.removed().contains(own.memberId());
                return isRemoved ? new Removed() : new Wait("");
            }
        }
        SetSize size = set.size();
        ClusterRecord record = set.record();
        if (size == null || record == null) {
            return new Wait("");
        }
        if (!new Safety(survey).hasLostQuorum(own)) {
            return new Wait(warningAboutDeletedVoter(size));
        }
        if (!record.recoverFrom().equals(set.names().name(set.names().own()))) {
            return new Wait(
                    ("too many voters have lost their data; these pods have some: %s; see \"Lost"
                                    + " volumes\" in docs/operate/helm.md")
                            .formatted(describePodsWithData()));
        }
        String obstacle = obstacleToRecovery(own, size);
        return obstacle == null ? new Recover(record) : new Wait("cannot recover yet: " + obstacle);
    }

    private @Nullable String obstacleToRecovery(Report.Running own, SetSize size) {
        String silence =
                set.describeSilentPods(
                        Math.max(size.span(), highestOrdinal(own.members()) + 1), survey.reports());
        if (silence != null) {
            return silence;
        }
        if (own.voters().stream().noneMatch(voter -> voter.id() == own.memberId())) {
            return "this member is not a voter";
        }
        // This member may have missed changes of the membership, so each other pod's list of voters
        // must have lost its quorum too.
        for (var pod : survey.reports().byUrl().entrySet()) {
            if (pod.getValue() instanceof Report.Running other
                    && !new Safety(survey).hasLostQuorum(other)) {
                return set.names().name(pod.getKey()) + " may still find a quorum";
            }
        }
        return null;
    }

    /** Names a voter whose pod was deleted before it could leave; empty if there is none. */
    private String warningAboutDeletedVoter(SetSize size) {
        int highest = highestOrdinal(survey.here().own().voters());
        return size.excludes(highest) && highest >= size.span()
                ? "%s is still a voter; if no leader is elected, scale the StatefulSet back up"
                        .formatted(set.names().name(highest))
                : "";
    }

    private int highestOrdinal(List<ClusterMember> members) {
        return members.stream().mapToInt(set.names()::ordinalOf).max().orElse(0);
    }

    private String describePodsWithData() {
        SortedMap<String, Report> all = new TreeMap<>(survey.reports().byUrl());
        all.put(set.names().url(set.names().own()), survey.here().own());
        List<String> found = new ArrayList<>();
        all.forEach((url, report) -> {
            if (report instanceof Report.Running running) {
                found.add(set.names().name(url) + " up to index " + running.index());
            }
        });
        return String.join(", ", found);
    }
}

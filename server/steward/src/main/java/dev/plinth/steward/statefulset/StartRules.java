package dev.plinth.steward.statefulset;

import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import java.util.List;

/**
 * Decides what a pod without a member does. It joins once the cluster lists the id that it wants.
 *
 * <p>A pod that does not respond may have data, so no timeout ever leads to a new cluster. Pod 0
 * founds one only if the set has never had one, and all other pods have reported that their volumes
 * are empty.
 *
 * @param own this pod's report, with the id that it wants
 * @param foundingClusterId the id of the cluster that this pod was founding when it last stopped,
 *     or empty
 */
record StartRules(Report.Waiting own, String foundingClusterId, SetState set, Reports reports) {
    sealed interface Verdict {}

    /**
     * The pod should found a cluster: write its ID into this record, and become its only member.
     */
    record Found(ClusterRecord record) implements Verdict {}

    /** The pod should start as a member of the cluster that another pod's report describes. */
    record Join(Report.Running cluster) implements Verdict {}

    /**
     * The pod should choose a new id, because the wanted one was added and removed before it
     * noticed.
     */
    record ChooseAnotherId() implements Verdict {}

    record Wait(String reason) implements Verdict {}

    Verdict decide() {
        List<Report.Running> running = reports.running();
        if (running.stream().anyMatch(pod -> pod.removed().contains(own.wantedId()))) {
            return new ChooseAnotherId();
        }
        for (Report.Running pod : running) {
            if (pod.members().stream().anyMatch(member -> member.id() == own.wantedId())) {
                return new Join(pod);
            }
        }
        SetSize size = set.size();
        ClusterRecord record = set.record();
        if (size == null || record == null) {
            return new Wait("the API server does not respond");
        }
        if (set.names().own() >= size.wanted()) {
            return new Wait("the StatefulSet no longer includes this pod");
        }
        if (running.isEmpty()) {
            return withoutCluster(size, record);
        }
        return new Wait(
                running.stream().anyMatch(Report.Running::isLeader)
                        ? "the leader has not added this pod yet"
                        : "the cluster has no leader; the log of a running member says why");
    }

    /** Decides for the case that no pod has reported a running member. */
    private Verdict withoutCluster(SetSize size, ClusterRecord record) {
        PodNames names = set.names();
        String silence = set.describeSilentPods(size.span(), reports);
        if (silence != null) {
            return new Wait(silence);
        }
        if (record.excludes(foundingClusterId)) {
            return new Wait(
                    ("no pod has a member of cluster %s, which ConfigMap %s names; see \"Lost"
                                    + " volumes\" in docs/operate/helm.md")
                            .formatted(record.clusterId(), names.recordName()));
        }
        if (own.hasFiles() && foundingClusterId.isEmpty()) {
            return waitBecauseOfOldFiles(names.name(names.own()));
        }
        for (var pod : reports.byUrl().entrySet()) {
            if (pod.getValue() instanceof Report.Waiting other && other.hasFiles()) {
                return waitBecauseOfOldFiles(names.name(pod.getKey()));
            }
        }
        return names.own() == 0
                ? new Found(record)
                : new Wait(names.name(0) + " has not founded the cluster yet");
    }

    private static Verdict waitBecauseOfOldFiles(String pod) {
        return new Wait(
                "the volume of %s has data of an earlier cluster; delete it to found a new one"
                        .formatted(pod));
    }
}

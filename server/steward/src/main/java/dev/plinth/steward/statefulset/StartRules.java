package dev.plinth.steward.statefulset;

import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import java.util.List;

/**
 * Decides what a pod of the StatefulSet does while it has no member. The pod chooses a member ID,
 * and joins once the cluster lists that ID.
 *
 * <p>A pod that does not respond may have data, so no timeout ever leads to a new cluster. Pod 0
 * founds one only if the set has never had one, and all other pods have reported that their volumes
 * are empty.
 *
 * @param own this pod's report, with the id that it wants
 * @param foundingClusterId the id of the cluster that this pod was founding when it last stopped,
 *     or empty
 */
record StartRules(
        Report.Waiting own,
        String foundingClusterId,
        StatefulSetState statefulSet,
        Reports reports) {
    sealed interface Verdict {}

    /**
     * The pod should found a cluster: write the cluster's ID into {@code record}, which a ConfigMap
     * stores, and become the only member.
     */
    record Bootstrap(ClusterRecord record) implements Verdict {}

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
        if (running.stream().anyMatch(pod -> pod.removedIds().contains(own.wantedId()))) {
            return new ChooseAnotherId();
        }
        for (Report.Running pod : running) {
            if (pod.members().stream().anyMatch(member -> member.id() == own.wantedId())) {
                return new Join(pod);
            }
        }
        StatefulSetSize size = statefulSet.size();
        ClusterRecord record = statefulSet.record();
        if (size == null || record == null) {
            return new Wait("the API server does not respond");
        }
        if (statefulSet.names().ownNumber() >= size.wanted()) {
            return new Wait("the StatefulSet no longer includes this pod");
        }
        if (running.isEmpty()) {
            return decideWithoutCluster(size, record);
        }
        return new Wait(
                running.stream().anyMatch(Report.Running::isLeader)
                        ? "the leader has not added this pod yet"
                        : "the cluster has no leader; the log of a running member says why");
    }

    /** Decides for the case that no pod has reported a running member. */
    private Verdict decideWithoutCluster(StatefulSetSize size, ClusterRecord record) {
        PodNames names = statefulSet.names();
        String silentPods = statefulSet.describeSilentPods(size.podCountMax(), reports);
        if (silentPods != null) {
            return new Wait(silentPods);
        }
        if (record.namesOtherClusterThan(foundingClusterId)) {
            return new Wait(
                    ("no pod has a member of cluster %s, which ConfigMap %s names; see \"Lost"
                                    + " volumes\" in docs/operate/helm.md")
                            .formatted(record.clusterId(), names.configMapName()));
        }
        if (own.hasFiles() && foundingClusterId.isEmpty()) {
            return waitBecauseOfOldFiles(names.name(names.ownNumber()));
        }
        for (var pod : reports.byUrl().entrySet()) {
            if (pod.getValue() instanceof Report.Waiting other && other.hasFiles()) {
                return waitBecauseOfOldFiles(names.name(pod.getKey()));
            }
        }
        return names.ownNumber() == 0
                ? new Bootstrap(record)
                : new Wait(names.name(0) + " has not founded the cluster yet");
    }

    private static Verdict waitBecauseOfOldFiles(String pod) {
        return new Wait(
                "the volume of %s has data of an earlier cluster; delete it to found a new one"
                        .formatted(pod));
    }
}

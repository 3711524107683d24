package dev.plinth.server.statefulset;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a pod without a member does. It joins once the cluster lists the id that it wants.
 *
 * <p>Silence proves nothing, so no timeout ever founds a cluster. Pod 0 founds one only if the set
 * has never had one, and all other pods have reported that their volumes are empty.
 *
 * @param own this pod's state
 * @param size null if the API server did not respond
 * @param record null if the API server did not respond
 * @param claim the id of the cluster that this pod was founding when it last stopped, or empty
 */
record StartRules(
        PodState.Waiting own,
        @Nullable SetSize size,
        @Nullable ClusterRecord record,
        String claim,
        PodSurvey survey) {
    sealed interface Step {}

    /** Record a new cluster in the ConfigMap, and become its only member. */
    record Found() implements Step {}

    /** Start as a member of the cluster that this pod describes. */
    record Join(PodState.Running cluster) implements Step {}

    /** The wanted id was added and removed before this pod noticed. */
    record ChooseAnotherId() implements Step {}

    record Wait(String reason) implements Step {}

    Step decide() {
        List<PodState.Running> running = survey.running();
        if (running.stream().anyMatch(pod -> pod.removed().contains(own.wantedId()))) {
            return new ChooseAnotherId();
        }
        for (PodState.Running pod : running) {
            if (pod.members().stream().anyMatch(member -> member.id() == own.wantedId())) {
                return new Join(pod);
            }
        }
        if (size == null || record == null) {
            return new Wait("the API server does not respond");
        }
        if (survey.names().own() >= size.wanted()) {
            return new Wait("the StatefulSet no longer includes this pod");
        }
        if (running.isEmpty()) {
            return withoutCluster(size, record);
        }
        return new Wait(
                running.stream().anyMatch(PodState.Running::isLeader)
                        ? "the leader has not added this pod yet"
                        : "the cluster has no leader; the log of a running member says why");
    }

    private Step withoutCluster(SetSize size, ClusterRecord record) {
        PodNames names = survey.names();
        List<String> silent = survey.silent(size.span());
        if (!silent.isEmpty()) {
            return new Wait("no response from " + String.join(", ", silent));
        }
        if (record.excludes(claim)) {
            return new Wait(
                    ("no pod has a member of cluster %s, which ConfigMap %s names; see \"Lost"
                                    + " volumes\" in docs/helm.md")
                            .formatted(record.clusterId(), names.recordName()));
        }
        if (own.hasFiles() && claim.isEmpty()) {
            return hasOldFiles(names.own());
        }
        for (var pod : survey.states().entrySet()) {
            if (pod.getValue() instanceof PodState.Waiting other && other.hasFiles()) {
                return hasOldFiles(pod.getKey());
            }
        }
        return names.own() == 0
                ? new Found()
                : new Wait(names.name(0) + " has not founded the cluster yet");
    }

    private Step hasOldFiles(int ordinal) {
        return new Wait(
                "the volume of %s has data of an earlier cluster; delete it to found a new one"
                        .formatted(survey.names().name(ordinal)));
    }
}

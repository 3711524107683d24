package dev.plinth.steward.statefulset;

/**
 * The content of the Kubernetes ConfigMap that belongs to the StatefulSet. The ConfigMap outlives
 * all pods and volumes. So a pod can use it to tell the cluster's first start from a start at which
 * all data is lost or out of reach.
 *
 * @param clusterId the set's cluster, in hexadecimal; empty if it has none yet
 * @param recoverFrom the pod that an operator has chosen after the loss of the quorum, or empty
 */
public record ClusterRecord(String clusterId, String recoverFrom) {
    static final String CLUSTER_ID = "cluster-id";
    static final String RECOVER_FROM = "recover-from";

    /** Whether the set belongs to another cluster than the given one. */
    boolean excludes(String id) {
        return !clusterId.isEmpty() && !clusterId.equals(id);
    }
}

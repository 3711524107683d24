package dev.plinth.steward.statefulset;

/**
 * The content of the Kubernetes ConfigMap that belongs to the StatefulSet. The ConfigMap outlives
 * all pods and volumes. So a pod can use it to tell the cluster's first start from a start at which
 * all data is lost or out of reach.
 *
 * @param clusterId the ID of the StatefulSet's cluster, in hexadecimal; empty if it has none yet
 * @param recoverFrom the name of the pod that an operator has chosen to continue alone after the
 *     loss of the quorum, or empty
 */
public record ClusterRecord(String clusterId, String recoverFrom) {
    static final String CLUSTER_ID = "cluster-id";
    static final String RECOVER_FROM = "recover-from";

    /** Whether the record names a cluster other than the one with this ID. */
    boolean namesOtherClusterThan(String id) {
        return !clusterId.isEmpty() && !clusterId.equals(id);
    }
}

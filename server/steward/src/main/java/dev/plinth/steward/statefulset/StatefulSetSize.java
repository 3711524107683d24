package dev.plinth.steward.statefulset;

/**
 * The number of pods in a StatefulSet, according to the Kubernetes API server.
 *
 * @param wanted the field {@code spec.replicas}
 * @param present the field {@code status.replicas}, which includes pods that are being deleted
 */
public record StatefulSetSize(int wanted, int present) {
    /** Returns how many pods, counted from ordinal 0, exist or will soon exist. */
    int podCountMax() {
        return Math.max(wanted, present);
    }

    /** Whether a pod must leave the cluster. A StatefulSet that is scaled to 0 is only paused. */
    boolean excludes(int ordinal) {
        return wanted > 0 && ordinal >= wanted;
    }
}

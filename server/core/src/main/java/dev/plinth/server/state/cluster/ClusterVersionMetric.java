package dev.plinth.server.state.cluster;

import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Exports the cluster version as a gauge with the version as its label. The value is 1 for the
 * current version, and 0 for those that the cluster had before.
 */
public final class ClusterVersionMetric {
    private final Membership membership;
    private final Labeled<Gauge> versions;
    private @Nullable String exportedVersion;

    public ClusterVersionMetric(Metrics metrics, Membership membership) {
        this.membership = membership;
        versions =
                metrics.gauges(
                        "etcd_cluster_version",
                        "Which version is running. 1 for 'cluster_version' label with current"
                                + " cluster version",
                        "cluster_version");
    }

    /** Updates the metric if the version has changed. Only the apply loop may call this. */
    public void update() {
        String current = membership.view().version();
        if (Objects.equals(current, exportedVersion)) {
            return;
        }
        if (exportedVersion != null) {
            versions.with(majorMinor(exportedVersion)).set(0);
        }
        if (current != null) {
            versions.with(majorMinor(current)).set(1);
        }
        exportedVersion = current;
    }

    private static String majorMinor(String version) {
        return version.substring(0, version.lastIndexOf('.'));
    }
}

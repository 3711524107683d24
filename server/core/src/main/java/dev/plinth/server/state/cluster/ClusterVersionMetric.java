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
    private @Nullable String shown;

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
    public void follow() {
        String now = membership.view().version();
        if (Objects.equals(now, shown)) {
            return;
        }
        if (shown != null) {
            versions.with(majorMinor(shown)).set(0);
        }
        if (now != null) {
            versions.with(majorMinor(now)).set(1);
        }
        shown = now;
    }

    private static String majorMinor(String version) {
        return version.substring(0, version.lastIndexOf('.'));
    }
}

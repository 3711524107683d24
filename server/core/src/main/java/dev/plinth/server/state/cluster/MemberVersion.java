package dev.plinth.server.state.cluster;

import dev.plinth.server.config.CompatVersion;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The etcd version that this member runs as. Thread-safe.
 *
 * <p>A leader raises the cluster version to the lowest one that the members announce, and an older
 * etcd then refuses the data. So a member without {@code --compat-version} announces the version
 * that its cluster already has. Only an operator raises that, and the member follows.
 */
public final class MemberVersion {
    private final Supplier<ClusterView> cluster;
    private final CompatVersion highest;
    private @Nullable CompatVersion lowest;
    private boolean isUpToDate;

    private MemberVersion(
            Supplier<ClusterView> cluster, @Nullable CompatVersion lowest, CompatVersion highest) {
        this.cluster = cluster;
        this.lowest = lowest;
        this.highest = highest;
    }

    /** A version that never changes. */
    public static MemberVersion fixed(CompatVersion version) {
        return new MemberVersion(() -> ClusterView.EMPTY, version, version);
    }

    /**
     * The version of the cluster, or the newest one until the cluster has one.
     *
     * @param lowest a cluster version below which the member does not go: the one that it joins, or
     *     the one that it had before a downgrade
     */
    public static MemberVersion following(Supplier<ClusterView> cluster, @Nullable String lowest) {
        return new MemberVersion(cluster, CompatVersion.ofCluster(lowest), CompatVersion.V3_7);
    }

    /** The version to announce. */
    public synchronized CompatVersion current() {
        CompatVersion found = of(cluster.get());
        if (found == null || (lowest != null && found.compareTo(lowest) < 0)) {
            return lowest == null ? highest : lowest;
        }
        if (isUpToDate) {
            lowest = found;
        }
        return found;
    }

    /**
     * The member's version while its cluster is being downgraded, otherwise null. A downgrade that
     * it only replays does not count.
     */
    public @Nullable CompatVersion beforeDowngrade() {
        if (cluster.get().downgradeTarget() == null) {
            return null;
        }
        synchronized (this) {
            return isUpToDate ? current() : null;
        }
    }

    /** The highest cluster version that this member would follow. */
    public CompatVersion highest() {
        return highest;
    }

    /**
     * Tells that the member has caught up with its cluster. From now on its version never falls,
     * like that of a running etcd, so a cancelled downgrade restores the cluster's version. Until
     * now it may have replayed versions that the cluster left long ago.
     */
    public synchronized void caughtUp() {
        isUpToDate = true;
        var _ = current();
    }

    /**
     * The version to announce in this state of the cluster. During a downgrade, that is the version
     * above the target: a downgrade ends when all members announce its target, which must not
     * happen before they are replaced.
     */
    private static @Nullable CompatVersion of(ClusterView view) {
        String target = view.downgradeTarget();
        CompatVersion nearest = CompatVersion.ofCluster(target);
        if (target == null || nearest == null) {
            return CompatVersion.ofCluster(view.version());
        }
        // Plinth cannot run as 3.4, so for that target the nearest version is already the one above
        // it.
        return Versions.compare(target, nearest.clusterVersion()) < 0 ? nearest : nearest.next();
    }
}

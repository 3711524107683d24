package dev.plinth.server.state.cluster;

import dev.plinth.server.config.CompatVersion;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The etcd version that this member runs as. Thread-safe.
 *
 * <p>A leader raises the cluster version to the lowest one that the members announce, and an older
 * etcd then refuses the data. So a member without {@code --compat-version} announces the version
 * that its cluster already has. Only an operator raises the cluster version, and the member then
 * follows it.
 */
public final class MemberVersion {
    private final Supplier<ClusterView> cluster;
    private final CompatVersion highest;
    private @Nullable CompatVersion lowest;
    private boolean isCaughtUp;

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
     * A version that follows the cluster version. While the cluster has none, it is {@code lowest},
     * or the newest supported version if that is null.
     *
     * @param lowest a version below which the member does not go: that of the cluster that it
     *     joins, or its own from before a downgrade; null for no limit
     */
    public static MemberVersion following(Supplier<ClusterView> cluster, @Nullable String lowest) {
        return new MemberVersion(cluster, CompatVersion.ofCluster(lowest), CompatVersion.V3_7);
    }

    /**
     * Returns the version to announce. After {@link #markCaughtUp}, this also makes that version
     * the new lower limit.
     */
    public synchronized CompatVersion current() {
        CompatVersion found = versionFor(cluster.get());
        if (found == null || (lowest != null && found.compareTo(lowest) < 0)) {
            return lowest == null ? highest : lowest;
        }
        if (isCaughtUp) {
            lowest = found;
        }
        return found;
    }

    /**
     * The member's version while its cluster is being downgraded, otherwise null. Also null before
     * {@link #markCaughtUp}, because the member may only be replaying an old downgrade from its
     * log.
     */
    public @Nullable CompatVersion versionIfDowngrading() {
        if (cluster.get().downgradeTarget() == null) {
            return null;
        }
        synchronized (this) {
            return isCaughtUp ? current() : null;
        }
    }

    /**
     * The version that neither raises the version of this cluster nor ends its downgrade; {@link
     * #current} if the cluster has no version yet.
     */
    public CompatVersion neutralIn(ClusterView view) {
        CompatVersion found = versionFor(view);
        return found == null ? current() : found;
    }

    /** The highest cluster version that this member would follow. */
    public CompatVersion highest() {
        return highest;
    }

    /**
     * Records that the member has caught up with its cluster. Until now, it may have replayed
     * versions that the cluster left long ago. From now on, its version never falls, just as that
     * of a running etcd cannot. So if a downgrade is cancelled, the cluster returns to its earlier
     * version.
     */
    public synchronized void markCaughtUp() {
        isCaughtUp = true;
        // Called for its effect: it raises `lowest` to the present version.
        var _ = current();
    }

    /**
     * The version to announce in this state of the cluster. During a downgrade, that is the version
     * above the target. The reason is that a downgrade ends when all members announce the target,
     * and it must not end before the older program has replaced them.
     */
    private static @Nullable CompatVersion versionFor(ClusterView view) {
        String target = view.downgradeTarget();
        CompatVersion nearest = CompatVersion.ofCluster(target);
        if (target == null || nearest == null) {
            return CompatVersion.ofCluster(view.version());
        }
        // Plinth cannot run as 3.4. For that target, the nearest supported version is 3.5, which is
        // already the version above the target.
        return Versions.compare(target, nearest.clusterVersion()) < 0 ? nearest : nearest.next();
    }
}

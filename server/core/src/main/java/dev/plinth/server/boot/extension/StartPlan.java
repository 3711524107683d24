package dev.plinth.server.boot.extension;

import dev.plinth.server.boot.formation.ClusterPlan;
import org.jspecify.annotations.Nullable;

/**
 * An extension's decision on how a member starts, which replaces what its flags say.
 *
 * @param cluster the cluster that the member founds or joins; null leaves that to its files and
 *     flags
 * @param forcesNewCluster whether the member makes itself the cluster's only member, as with {@code
 *     --force-new-cluster}
 */
public record StartPlan(@Nullable ClusterPlan cluster, boolean forcesNewCluster) {}

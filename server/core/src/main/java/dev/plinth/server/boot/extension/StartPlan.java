package dev.plinth.server.boot.extension;

import dev.plinth.server.boot.formation.ClusterPlan;
import org.jspecify.annotations.Nullable;

/**
 * An extension's decision on how a member starts, which replaces what its flags say.
 *
 * @param cluster what a member without a log becomes; null if it continues with its files
 * @param isAlone whether it makes itself the only member, as with {@code --force-new-cluster}
 */
public record StartPlan(@Nullable ClusterPlan cluster, boolean isAlone) {}

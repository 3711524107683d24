package dev.plinth.tools.util;

import dev.plinth.keyspaces.catalog.AccessRestrictions;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.backup.LaterHistories;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The ID of a restored cluster, with the access restrictions that it begins with. The restrictions
 * come from the backup's later histories, and are a part of the state that the ID stands for.
 *
 * @param access null if the restored catalog stays as it is
 * @param joinsRunningCluster whether the other members were restored and started earlier
 */
record RestoredIdentity(
        long clusterId, @Nullable AccessRestrictions access, boolean joinsRunningCluster) {
    /**
     * Decides the identity. A member that is restored late ignores what the others have added to
     * the backup since, and so gets their result.
     *
     * @param stateId the ID that follows from the restored state alone
     * @param later null if the source is a snapshot
     * @param mainClients the values of {@code --main-client-name}
     */
    static RestoredIdentity of(
            RestoredCluster cluster,
            long stateId,
            Catalog restored,
            @Nullable LaterHistories later,
            List<String> mainClients)
            throws IOException {
        if (later == null) {
            return of(stateId, restored, Catalog.EMPTY, mainClients);
        }
        List<String> clusters = later.clusters();
        if (cluster.members().members().size() > 1) {
            for (int i = clusters.size() - 1; i >= 0; i--) {
                RestoredIdentity earlier = of(stateId, restored, later.lastCatalog(i), mainClients);
                if (MemberIds.text(earlier.clusterId).equals(clusters.get(i))
                        && !later.hasRun(clusters.get(i), cluster.self())) {
                    return new RestoredIdentity(
                            earlier.clusterId, earlier.access, /* joinsRunningCluster= */ true);
                }
            }
        }
        return of(stateId, restored, later.lastCatalog(clusters.size()), mainClients);
    }

    private static RestoredIdentity of(
            long stateId, Catalog restored, Catalog later, List<String> mainClients) {
        AccessRestrictions access = AccessRestrictions.of(restored, later, mainClients);
        return access.changeNothingIn(restored)
                ? new RestoredIdentity(
                        stateId, /* access= */ null, /* joinsRunningCluster= */ false)
                : new RestoredIdentity(
                        Lineage.next(stateId, textOf(access)),
                        access,
                        /* joinsRunningCluster= */ false);
    }

    /** All releases must compute the same text, so it does not use the records' own. */
    private static String textOf(AccessRestrictions access) {
        return access.closesMain()
                + " "
                + List.of(
                        access.mainNames().serverNames(),
                        access.mainNames().clientNames(),
                        access.retiredNames().serverNames(),
                        access.retiredNames().clientNames());
    }
}

package dev.plinth.keyspaces.metrics;

import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.context.ServiceContext;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The figures of an active keyspace on this member at one moment, from which {@link
 * KeyspaceMetrics} makes its Prometheus series.
 *
 * @param refusalReasons why its clients are refused here; empty if they are served
 * @param store null unless its replica serves clients
 */
record KeyspaceSample(
        String name, int connections, List<String> refusalReasons, @Nullable StoreFigures store) {
    /**
     * A database that fills more than this share of its quota is near the quota, and gets priority
     * for series of its own (see {@link #sortRank}). The quota alert has a higher threshold, so
     * those series exist before the alert needs them.
     */
    private static final double NEAR_QUOTA = 0.8;

    /**
     * The figures of a replica that serves clients.
     *
     * @param quotaBytes not positive if there is no quota
     * @param refusedCalls the calls that it has refused since its start, for lack of memory or
     *     because of the quota of a prefix
     */
    record StoreFigures(
            boolean hasLeader,
            boolean isLeader,
            boolean hasAlarm,
            long revision,
            long sizeBytes,
            long quotaBytes,
            long diskBytes,
            long refusedCalls,
            List<KeyspaceObstacles.FoundObstacle> obstacles) {
        /** Reads a replica's figures. Returns null unless it serves clients. */
        static @Nullable StoreFigures of(LocalKeyspaces keyspaces, long clusterId) {
            Replica replica = keyspaces.replica(clusterId);
            if (replica == null || replica.stopReason() != null || !keyspaces.isReady(replica)) {
                return null;
            }
            try {
                MemberState state = replica.services().state();
                long leader = state.member().leaderId();
                return new StoreFigures(
                        leader != 0,
                        leader == state.member().memberId(),
                        !state.alarms().active().isEmpty(),
                        state.store().currentRevision(),
                        state.backend().get().sizeBytes(),
                        state.quota().limitBytes(),
                        replica.services().memory().quotas().disk().usedBytes(),
                        refusedCalls(replica.services()),
                        KeyspaceObstacles.inReplica(replica));
            } catch (RuntimeException _) {
                // The replica has closed meanwhile, which must not fail the member's own metrics.
                return null;
            }
        }

        private static long refusedCalls(ServiceContext services) {
            long calls = services.state().store().quotas().refusals();
            for (MemoryBudget.Use use : MemoryBudget.Use.values()) {
                calls += services.memory().refusals(use);
            }
            return calls;
        }

        boolean isNearQuota() {
            return quotaBytes > 0 && sizeBytes > NEAR_QUOTA * quotaBytes;
        }
    }

    boolean isPortClosed() {
        return refusalReasons.contains(KeyspaceObstacles.PORT_CLOSED);
    }

    /**
     * Returns 0 for a keyspace in trouble, 1 for one near its quota, and 2 otherwise. Only a
     * limited number of keyspaces get their own series, and low values come first.
     */
    int sortRank() {
        if (store == null || !store.hasLeader() || !refusalReasons.isEmpty()) {
            return 0;
        }
        return store.isNearQuota() ? 1 : 2;
    }
}

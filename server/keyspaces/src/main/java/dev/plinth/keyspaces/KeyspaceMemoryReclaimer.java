package dev.plinth.keyspaces;

import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.routing.ClientFrontend;
import dev.plinth.server.memory.StoreQuotas.Kind;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Takes memory back from a keyspace when other stores need it, by closing the keyspace's
 * connections or ending its auth tokens. Clients recover from both by themselves: they connect
 * again and resume their watches, or they log in again.
 */
record KeyspaceMemoryReclaimer(
        LocalKeyspaces keyspaces, ClientFrontend frontend, ScheduledExecutorService timer)
        implements KeyspaceEngines.Reclaimer {
    @Override
    public void runAfterOneSecond(Runnable task) {
        try {
            var _ = timer.schedule(task, 1, TimeUnit.SECONDS);
        } catch (RejectedExecutionException _) {
            // The member is stopping.
        }
    }

    @Override
    public void disconnect(long clusterId, Kind scarceMemory) {
        warnAndReclaim(
                clusterId,
                scarceMemory,
                "closing its connections",
                _ -> frontend.disconnect(clusterId));
    }

    @Override
    public void forgetTokens(long clusterId) {
        warnAndReclaim(
                clusterId,
                Kind.TOKENS,
                "ending its tokens",
                replica -> {
                    replica.services().state().auth().tokens().forgetAll();
                    replica.services().memory().quotas().refresh();
                });
    }

    private void warnAndReclaim(
            long clusterId, Kind scarceMemory, String description, Consumer<Replica> reclaim) {
        Replica replica = keyspaces.replica(clusterId);
        if (replica != null) {
            replica.opened()
                    .context()
                    .log()
                    .warn(
                            "the keyspace holds memory that other stores need; " + description,
                            "memory-for",
                            KeyspaceEngines.label(scarceMemory));
            reclaim.accept(replica);
        }
    }
}

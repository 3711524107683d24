package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.sim.Violation;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * What the operator may rely on, from the calls that it has made and the responses that it has got.
 * A call without a response may take effect at any later time.
 */
final class Promises {
    private final World world;

    /** By cluster ID and by name: the earliest wall time at which a call has let the files go. */
    private final Map<Long, Long> deletions = new HashMap<>();

    private final Map<String, Long> restores = new HashMap<>();
    private final Set<Long> undeletions = new HashSet<>();
    private final Set<Long> created = new TreeSet<>();
    private final Set<Long> deleted = new TreeSet<>();

    Promises(World world) {
        this.world = world;
    }

    void deleting(long clusterId, long keepUntilMillis) {
        deletions.merge(clusterId, keepUntilMillis, Math::min);
    }

    void restoring(String name, long keepUntilMillis) {
        restores.merge(name, keepUntilMillis, Math::min);
    }

    void undeleting(long clusterId) {
        undeletions.add(clusterId);
    }

    void created(long clusterId) {
        created.add(clusterId);
        check(world.catalog());
    }

    void deleted(long clusterId) {
        deleted.add(clusterId);
        check(world.catalog());
    }

    private long keptUntil(Tenant tenant) {
        return Math.min(
                deletions.getOrDefault(tenant.clusterId, Long.MAX_VALUE),
                restores.getOrDefault(tenant.name, Long.MAX_VALUE));
    }

    void check(Catalog catalog) {
        for (long clusterId : created) {
            Tenant tenant = world.tenant(clusterId);
            if (keptUntil(tenant) == Long.MAX_VALUE
                    && state(catalog, clusterId) != Keyspace.State.ACTIVE) {
                world.fail(
                        new Violation("creation", tenant + " is gone, and nobody has deleted it"));
            }
        }
        for (long clusterId : deleted) {
            if (!undeletions.contains(clusterId)
                    && state(catalog, clusterId) != Keyspace.State.DELETED) {
                world.fail(
                        new Violation(
                                "deletion",
                                world.tenant(clusterId)
                                        + " is back, and nobody has asked for that"));
            }
        }
    }

    private static Keyspace.State state(Catalog catalog, long clusterId) {
        Keyspace keyspace = catalog.byClusterId(clusterId);
        return keyspace == null ? Keyspace.State.DELETED : keyspace.state();
    }

    /** The first clock that passes the time decides. Files that have never run may always go. */
    void deletingFiles(Tenant tenant) {
        Keyspace keyspace = world.catalog().byClusterId(tenant.clusterId);
        long now =
                Arrays.stream(world.machines)
                        .mapToLong(machine -> machine.clock().wallMillis())
                        .max()
                        .orElseThrow();
        if (keyspace != null && !keyspace.isExpired()) {
            world.fail(new Violation("files", "those of " + tenant + " go while it is listed"));
        } else if (tenant.hasRun() && now < keptUntil(tenant)) {
            world.fail(new Violation("files", "those of " + tenant + " go before their time"));
        }
        world.count("files deleted");
    }
}

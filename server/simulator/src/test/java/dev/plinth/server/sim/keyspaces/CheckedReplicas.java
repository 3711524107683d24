package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.storage.DamageException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Passes a controller's work on to the real replicas, and checks what it does to their files. */
record CheckedReplicas(KeyspaceProcess process, Replicas real) implements Replicas {
    private Tenant tenant(long clusterId) {
        return process.world.tenant(clusterId);
    }

    @Override
    public void createFounderFiles(Keyspace keyspace, long replicaId, @Nullable Path snapshot)
            throws StartException {
        process.world.founding(keyspace, snapshot);
        real.createFounderFiles(keyspace, replicaId, snapshot);
    }

    @Override
    public void createEmptyFiles(Keyspace keyspace, long replicaId) throws StartException {
        if (!process.disk.exists(directory(keyspace))) {
            tenant(keyspace.clusterId()).making(replicaId);
        }
        real.createEmptyFiles(keyspace, replicaId);
        if (replicaId != process.machine.memberId()) {
            process.world.count("replica replaced");
        }
    }

    @Override
    public Replica open(Keyspace keyspace, Runnable onChange) throws StartException {
        Tenant tenant = tenant(keyspace.clusterId());
        boolean isDamaged = tenant.isDamaged(real.storedReplicaId(keyspace).orElse(0));
        try {
            Replica replica = real.open(keyspace, onChange);
            tenant.slot(process.machine).started(process, replica);
            return replica;
        } catch (StartException | RuntimeException | AssertionError e) {
            boolean isCalledDamage =
                    e instanceof Exception failure && DamageException.isDamage(failure);
            if (process.hasPower()
                    && !isDamaged
                    && (isCalledDamage || !SimulatedThreads.isInjected(e))) {
                process.world.fail(
                        new Violation(
                                "start of " + tenant + " on member " + process.machine.index(), e));
            }
            throw e;
        }
    }

    @Override
    public void delete(long clusterId) throws IOException {
        process.world.promises.deletingFiles(tenant(clusterId));
        real.delete(clusterId);
    }

    @Override
    public OptionalLong storedReplicaId(Keyspace keyspace) throws StartException {
        return real.storedReplicaId(keyspace);
    }

    @Override
    public void checkFiles(Keyspace keyspace, long replicaId) throws StartException {
        real.checkFiles(keyspace, replicaId);
    }

    @Override
    public Set<Long> storedClusterIds() throws IOException {
        // The order of the real set differs from one JVM to the next.
        return new TreeSet<>(real.storedClusterIds());
    }

    @Override
    public Path directory(Keyspace keyspace) {
        return real.directory(keyspace);
    }

    @Override
    public void setAside(long clusterId) throws IOException {
        real.setAside(clusterId);
    }
}

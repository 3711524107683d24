package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DamageException;
import java.nio.file.Path;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** One member's disk. A crash may come before and after each change. */
final class FakeFiles implements Replicas, PendingCreations {
    /** One data directory. */
    static final class Stored {
        final long replicaId;
        boolean isDamaged;

        Stored(long replicaId) {
            this.replicaId = replicaId;
        }
    }

    final Map<Long, Stored> stored = new TreeMap<>();
    final Map<Long, Stored> aside = new TreeMap<>();
    final Set<Long> pendingCreations = new TreeSet<>();

    /** Whether a check of the files fails for a reason other than damage. */
    boolean failsChecks;

    private final FakeCluster cluster;
    private final FakeMember member;

    FakeFiles(FakeCluster cluster, FakeMember member) {
        this.cluster = cluster;
        this.member = member;
    }

    private void change(Runnable change) {
        cluster.mayCrash(member);
        change.run();
        cluster.mayCrash(member);
    }

    @Override
    public void createFounderFiles(Keyspace keyspace, long replicaId, @Nullable Path snapshot)
            throws StartException {
        if (snapshot != null && snapshot.endsWith("torn")) {
            throw new StartException("the snapshot is torn");
        }
        cluster.groups.put(
                keyspace.clusterId(),
                new FakeGroup(cluster, keyspace.clusterId(), replicaId, snapshot));
        createEmptyFiles(keyspace, replicaId);
    }

    @Override
    public void createEmptyFiles(Keyspace keyspace, long replicaId) {
        cluster.check(!stored.containsKey(keyspace.clusterId()), "files are overwritten");
        change(() -> stored.put(keyspace.clusterId(), new Stored(replicaId)));
    }

    @Override
    public OptionalLong storedReplicaId(Keyspace keyspace) {
        Stored files = stored.get(keyspace.clusterId());
        return files == null ? OptionalLong.empty() : OptionalLong.of(files.replicaId);
    }

    @Override
    public void checkFiles(Keyspace keyspace, long replicaId) throws StartException {
        if (failsChecks) {
            throw new StartException("too many open files");
        }
        Stored files = stored.get(keyspace.clusterId());
        if (files != null && files.isDamaged) {
            throw new DamageException("bad page");
        }
    }

    @Override
    public Replica open(Keyspace keyspace, Runnable onChange) throws StartException {
        cluster.mayCrash(member);
        Stored files = stored.get(keyspace.clusterId());
        if (files == null) {
            throw new StartException("no files");
        }
        if (files.isDamaged) {
            throw new DamageException("bad page");
        }
        cluster.check(!pendingCreations.contains(keyspace.clusterId()), "noted files run");
        return cluster.group(keyspace.clusterId()).open(member, files, keyspace, onChange);
    }

    @Override
    public Set<Long> storedClusterIds() {
        return Set.copyOf(stored.keySet());
    }

    @Override
    public Path directory(Keyspace keyspace) {
        return Path.of("keyspaces", keyspace.name());
    }

    @Override
    public void setAside(long clusterId) {
        cluster.check(!cluster.group(clusterId).runsOn(member), "open files are set aside");
        change(() -> aside.put(clusterId, stored.remove(clusterId)));
    }

    @Override
    public void delete(long clusterId) {
        FakeGroup group = cluster.groups.get(clusterId);
        cluster.check(
                group == null || !group.hasRun() || cluster.hasExpired(clusterId),
                "files that have run are deleted before their time");
        cluster.check(group == null || !group.runsOn(member), "open files are deleted");
        change(() -> {
            stored.remove(clusterId);
            aside.remove(clusterId);
        });
    }

    @Override
    public Set<Long> all() {
        return Set.copyOf(pendingCreations);
    }

    @Override
    public void add(long clusterId) {
        change(() -> pendingCreations.add(clusterId));
    }

    @Override
    public void remove(long clusterId) {
        change(() -> pendingCreations.remove(clusterId));
    }
}

package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replica;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** A raft group whose leader follows the assignments, while a majority of its voters runs. */
final class FakeGroup {
    /** An open replica. */
    static final class Running {
        final FakeMember member;
        final Runnable onChange;
        Keyspace settings;
        Replica.@Nullable StopReason end;
        Replica.@Nullable StopReason wantedEnd;
        @Nullable String endDelay;
        boolean isAwaited;
        boolean isStalled;

        Running(FakeMember member, Keyspace settings, Runnable onChange) {
            this.member = member;
            this.settings = settings;
            this.onChange = onChange;
        }

        void end(Replica.StopReason.Kind kind) {
            end = new Replica.StopReason(kind, "by the test");
            onChange.run();
        }

        void wantToEnd() {
            wantedEnd = new Replica.StopReason(Replica.StopReason.Kind.DAMAGED, "by the test");
            onChange.run();
        }
    }

    final @Nullable Path snapshot;
    final Set<Long> voters = new TreeSet<>();
    final Set<Long> removed = new TreeSet<>();
    final Map<Long, Running> running = new TreeMap<>();
    boolean promotes = true;
    boolean losesProbes;
    boolean isElecting;
    int probes;
    long lastIndex = 1;

    /** The replicas whose disks hang, with the last entry that each has stored. */
    final Map<Long, Long> hung = new HashMap<>();

    private final Map<Long, FakeFiles.Stored> used = new HashMap<>();
    private final FakeCluster cluster;
    private final long clusterId;
    private boolean isSlow;

    FakeGroup(FakeCluster cluster, long clusterId, long founder, @Nullable Path snapshot) {
        this.cluster = cluster;
        this.clusterId = clusterId;
        this.snapshot = snapshot;
        voters.add(founder);
    }

    Replica open(FakeMember member, FakeFiles.Stored files, Keyspace keyspace, Runnable onChange) {
        long id = files.replicaId;
        cluster.check(ReplicaIds.isOnMember(id, member.id), "files of another member run");
        cluster.check(
                used.computeIfAbsent(id, _ -> files).equals(files), "an ID runs on other files");
        cluster.check(!runsOn(member), "two replicas run on one member");
        Running one = new Running(member, keyspace, onChange);
        running.put(id, one);
        changed();
        // The controller needs none of the methods that lead to a real store.
        return (Replica)
                Proxy.newProxyInstance(
                        Replica.class.getClassLoader(),
                        new Class<?>[] {Replica.class},
                        (_, method, arguments) ->
                                switch (method.getName()) {
                                    case "clusterId" -> clusterId;
                                    case "id" -> id;
                                    case "isElecting" -> false;
                                    case "isAnnounced" -> !isSlow && voters.contains(id);
                                    case "refusesAsLearner" -> false;
                                    case "stopReason" -> one.end;
                                    case "pendingStopReason" -> one.wantedEnd;
                                    case "stopIfStillNeeded" -> {
                                        one.end(Replica.StopReason.Kind.DAMAGED);
                                        yield one;
                                    }
                                    case "noteStopDelayed" -> {
                                        one.endDelay = (String) arguments[0];
                                        yield one;
                                    }
                                    case "isStalled" -> one.isStalled;
                                    case "isInContact" -> running.containsKey((Long) arguments[0]);
                                    case "probe" -> {
                                        probes++;
                                        lastIndex += losesProbes || isElecting ? 0 : 1;
                                        yield one;
                                    }
                                    case "update" -> {
                                        one.settings = (Keyspace) arguments[0];
                                        yield one;
                                    }
                                    case "setAwaited" -> {
                                        one.isAwaited = (Boolean) arguments[0];
                                        yield one;
                                    }
                                    case "close" -> running.remove(id);
                                    default ->
                                            throw new UnsupportedOperationException(
                                                    method.getName());
                                });
    }

    /** The replicas of a slow group open, but do not serve. */
    void setSlow(boolean slow) {
        isSlow = slow;
        changed();
    }

    boolean hasRun() {
        return !used.isEmpty();
    }

    boolean runsOn(FakeMember member) {
        return running.values().stream().anyMatch(one -> one.member.equals(member));
    }

    private long leaderId() {
        List<Long> up =
                voters.stream()
                        .filter(id -> running.containsKey(id) && running.get(id).end == null)
                        .toList();
        return !isElecting && up.size() * 2 > voters.size() ? up.getFirst() : 0;
    }

    GroupView view(long replicaId) {
        long stored = hung.getOrDefault(replicaId, lastIndex);
        return new GroupView(replicaId, leaderId(), stored, voters, Set.of(), removed);
    }

    /** The next change that its leader would make; null if there is none. */
    @Nullable Runnable nextStep() {
        for (Map.Entry<Long, Running> each : running.entrySet()) {
            if (removed.contains(each.getKey()) && each.getValue().end == null) {
                return () -> each.getValue().end(Replica.StopReason.Kind.REMOVED);
            }
        }
        Running leader = running.get(leaderId());
        Keyspace keyspace = leader == null ? null : leader.member.store().get(clusterId);
        if (leader == null || keyspace == null || keyspace.state() == Keyspace.State.DELETED) {
            return null;
        }
        for (Map.Entry<Long, Long> assignment : new TreeMap<>(keyspace.assignments()).entrySet()) {
            long member = assignment.getKey();
            long id = assignment.getValue();
            boolean isLeaving = leader.member.store().isLeaving(member);
            for (long voter : voters) {
                if (ReplicaIds.isOnMember(voter, member) && (voter < id || isLeaving)) {
                    return () -> remove(voter);
                }
            }
            if (promotes
                    && running.containsKey(id)
                    && !voters.contains(id)
                    && !removed.contains(id)) {
                return () -> {
                    voters.add(id);
                    changed();
                };
            }
        }
        return null;
    }

    void remove(long voter) {
        voters.remove(voter);
        removed.add(voter);
        changed();
    }

    private void changed() {
        running.values().forEach(one -> one.onChange.run());
    }
}

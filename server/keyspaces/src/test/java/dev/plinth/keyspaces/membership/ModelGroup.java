package dev.plinth.keyspaces.membership;

import static dev.plinth.keyspaces.membership.ModelCluster.MILLI;
import static dev.plinth.keyspaces.membership.ModelCluster.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** A raft group without messages. It checks each change against the truth. */
final class ModelGroup {
    final long clusterId;
    final Map<Long, ClusterMember> replicas = new TreeMap<>();
    final Set<Long> removed = new HashSet<>();

    /** Members whose replica runs, but stores nothing. */
    final Set<Long> hung = new HashSet<>();

    long leaderId;
    long entriesPerSecond;

    /** How often an agent has disturbed it. */
    int wakes;

    private final ModelCluster world;
    private final Map<Long, Long> stored = new HashMap<>();
    private long term = 1;
    private long lastIndex = 1;

    ModelGroup(ModelCluster world, long clusterId, ClusterMember founder) {
        this.world = world;
        this.clusterId = clusterId;
        this.leaderId = founder.id();
        put(founder.id(), founder.peerUrls(), false);
        stored.put(leaderId, lastIndex);
    }

    private static long memberOf(long replicaId) {
        return replicaId & 0xffff;
    }

    long leaderMember() {
        return memberOf(leaderId);
    }

    List<Long> voterMembers() {
        return voters().stream().map(ModelGroup::memberOf).toList();
    }

    private List<Long> voters() {
        return replicas.values().stream()
                .filter(it -> !it.isLearner())
                .map(ClusterMember::id)
                .toList();
    }

    private ClusterMember replica(long id) {
        return Objects.requireNonNull(replicas.get(id));
    }

    private boolean works(long replicaId) {
        ModelMember member = world.member(memberOf(replicaId));
        return member.isUp()
                && member.files.getOrDefault(clusterId, 0L) == replicaId
                && !hung.contains(member.id);
    }

    private boolean hasMajority() {
        return 2 * voters().stream().filter(this::works).count() > voters().size();
    }

    /** Whether it would survive the loss of any replica. */
    boolean isWhole() {
        return voters().size() > 2 && voters().stream().allMatch(this::works);
    }

    /** Call this after anything has happened to it, or to a member. */
    void changed() {
        if (leaderId != 0 && !(works(leaderId) && hasMajority())) {
            leaderId = 0;
        }
        if (leaderId == 0) {
            world.after(world.random.nextLong(SECOND), this::elect);
        }
        for (long id : replicas.keySet()) {
            world.after(
                    world.random.nextLong(20 * MILLI),
                    () -> {
                        if (leaderId != 0 && replicas.containsKey(id) && works(id)) {
                            stored.put(id, lastIndex);
                        }
                    });
        }
        world.members.values().forEach(member -> member.replicaChanged(clusterId));
    }

    private void elect() {
        if (leaderId == 0 && hasMajority()) {
            List<Long> able = voters().stream().filter(this::works).toList();
            lead(able.get(world.random.nextInt(able.size())));
        }
    }

    void lead(long replicaId) {
        leaderId = replicaId;
        term++;
        append();
    }

    private void append() {
        stored.put(leaderId, ++lastIndex);
        changed();
    }

    private void put(long id, List<String> urls, boolean isLearner) {
        assertThat(replicas.values())
                .noneMatch(other -> other.id() != id && other.peerUrls().equals(urls));
        replicas.put(id, new ClusterMember(id, "", urls, List.of(), isLearner));
    }

    private void commit(GroupChange change) {
        switch (change) {
            case GroupChange.Probe() -> {}
            case GroupChange.Add(long id, List<String> urls) -> {
                assertThat(replicas.containsKey(id) || removed.contains(id)).isFalse();
                put(id, urls, true);
            }
            case GroupChange.Promote(long id) -> {
                ClusterMember member = world.listed.get(memberOf(id));
                assertThat(member != null && member.isLearner()).as("a learner votes").isFalse();
                put(id, replica(id).peerUrls(), false);
            }
            case GroupChange.Update(long id, List<String> urls) ->
                    put(id, urls, replica(id).isLearner());
            case GroupChange.Remove(long id) -> {
                ModelMember member = world.member(memberOf(id));
                assertThat(member.wasMarked || member.files.getOrDefault(clusterId, id) != id)
                        .as("there is evidence against the replica")
                        .isTrue();
                assertThat(id).isNotEqualTo(leaderId);
                replicas.remove(id);
                stored.remove(id);
                removed.add(id);
                world.after(MILLI, member::assignReplicas);
            }
            case GroupChange.HandOver(long id) -> {
                world.transfers++;
                assertThat(voters()).contains(id);
                lead(id);
            }
        }
        // Nobody can foresee a fault, or know of one at once.
        if (world.now - world.lastFaultAt > GroupReconciler.PROOF_VALID_NANOS + 100 * MILLI) {
            assertThat(hasMajority()).as("a majority after %s", change).isTrue();
        }
        append();
    }

    RaftGroup seenBy(ModelMember member, long replicaId) {
        return new View(member, replicaId);
    }

    private final class View implements RaftGroup {
        private final ModelMember member;
        private final long id;

        View(ModelMember member, long id) {
            this.member = member;
            this.id = id;
        }

        @Override
        public long id() {
            return id;
        }

        @Override
        public long leaderId() {
            return replicas.containsKey(id) ? leaderId : 0;
        }

        @Override
        public long term() {
            return term;
        }

        @Override
        public long appliedIndex() {
            return lastIndex + entriesPerSecond * world.now / SECOND;
        }

        @Override
        public ClusterView view() {
            return ModelCluster.view(replicas.values(), removed);
        }

        @Override
        public Set<Long> caughtUpIds() {
            return stored.keySet().stream()
                    .filter(it -> stored.getOrDefault(it, 0L) == lastIndex)
                    .collect(Collectors.toSet());
        }

        @Override
        public CompletableFuture<Progress> readProgress() {
            wakes++;
            return world.soon()
                    .thenApply(_ ->
                            new Progress(
                                    term, lastIndex, isLeader() ? Map.copyOf(stored) : Map.of()));
        }

        /** A change is lost without a word if its leader falls, and so may its response be. */
        @Override
        public CompletableFuture<?> apply(GroupChange change) {
            wakes++;
            CompletableFuture<Void> done = new CompletableFuture<>();
            long proposedIn = term;
            world.stepsRunningMax = Math.max(world.stepsRunningMax, ++member.stepsRunning);
            world.after(
                    world.random.nextLong(10 * MILLI),
                    () -> {
                        member.stepsRunning--;
                        boolean isTaken =
                                !(change instanceof GroupChange.HandOver(long to)) || works(to);
                        if (isLeader() && term == proposedIn && isTaken) {
                            commit(change);
                            if (!member.losesResponse()) {
                                done.complete(null);
                            }
                        }
                    });
            return done;
        }
    }
}

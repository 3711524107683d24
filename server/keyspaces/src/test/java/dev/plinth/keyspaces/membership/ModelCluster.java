package dev.plinth.keyspaces.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Real agents on made-up members and groups, with one thread and one clock. */
final class ModelCluster {
    static final long MILLI = 1_000_000;
    static final long SECOND = 1000 * MILLI;

    /** The main store after one entry. */
    record State(long index, Catalog catalog, ClusterView cluster) {}

    private record Event(long at, long number, Runnable task) {}

    final SplittableRandom random;
    final Map<Long, ModelMember> members = new TreeMap<>();
    final Map<Long, ModelGroup> groups = new TreeMap<>();
    final Map<Long, Keyspace> keyspaces = new TreeMap<>();
    final Map<Long, ClusterMember> listed = new TreeMap<>();
    final Set<Long> leaving = new TreeSet<>();
    private final Set<Long> removed = new TreeSet<>();
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(
                    Comparator.comparingLong(Event::at).thenComparingLong(Event::number));
    State state = new State(0, Catalog.EMPTY, view(List.of(), Set.of()));
    long now;
    long lastFaultAt = -10 * SECOND;

    /** How far a member's copy of the main store may be behind. */
    long lagNanosMax = 10 * MILLI;

    /** Whether the main store's own checks refuse a removal. */
    boolean isUnhealthy;

    int requests;
    int transfers;
    int stepsRunningMax;
    private long eventCount;

    ModelCluster(long seed, int voters) {
        random = new SplittableRandom(seed);
        for (int i = 0; i < voters; i++) {
            add(false);
        }
    }

    static ClusterView view(Collection<ClusterMember> members, Set<Long> removed) {
        NavigableMap<Long, ClusterMember> byId = new TreeMap<>(Long::compareUnsigned);
        members.forEach(member -> byId.put(member.id(), member));
        return new ClusterView(byId, Set.copyOf(removed), null, null);
    }

    ModelMember member(long id) {
        return Objects.requireNonNull(members.get(id));
    }

    ModelGroup group(long clusterId) {
        return Objects.requireNonNull(groups.get(clusterId));
    }

    Keyspace keyspace(long clusterId) {
        return Objects.requireNonNull(keyspaces.get(clusterId));
    }

    ClusterMember listing(long id) {
        return Objects.requireNonNull(listed.get(id));
    }

    ModelMember add(boolean isLearner) {
        long id = members.size() + 1L;
        list(id, "url" + id, isLearner);
        ModelMember member = new ModelMember(this, id);
        members.put(id, member);
        member.start();
        return member;
    }

    void list(long id, String url, boolean isLearner) {
        listed.put(id, new ClusterMember(id, "m" + id, List.of(url), List.of(), isLearner));
        publish();
    }

    /** Begins a keyspace. It is active at once, which is harder for the preconditions. */
    ModelGroup found(long founderId) {
        long clusterId = groups.size() + 1L;
        ModelGroup group = new ModelGroup(this, clusterId, listing(founderId));
        groups.put(clusterId, group);
        member(founderId).files.put(clusterId, founderId);
        put(clusterId, Keyspace.State.ACTIVE, Map.of(founderId, founderId));
        group.changed();
        return group;
    }

    void assignment(long clusterId, long memberId, long replicaId) {
        Map<Long, Long> assignments = new HashMap<>(keyspace(clusterId).assignments());
        assignments.put(memberId, replicaId);
        put(clusterId, keyspace(clusterId).state(), assignments);
    }

    void put(long clusterId, Keyspace.State newState, Map<Long, Long> assignments) {
        keyspaces.put(
                clusterId,
                new Keyspace(
                        "k" + clusterId, clusterId, newState, Address.NONE, 0, 1, assignments, 0));
        publish();
    }

    void publish() {
        State next =
                new State(
                        state.index() + 1,
                        new Catalog(List.copyOf(keyspaces.values()), Address.NONE, leaving),
                        view(listed.values(), removed));
        state = next;
        members.values().forEach(it -> after(random.nextLong(lagNanosMax), () -> it.learn(next)));
    }

    /** The main store's part of a removal. */
    CompletionStage<List<ClusterMember>> removeFromMainStore(long id) {
        if (isUnhealthy || !listed.containsKey(id) || voters().equals(List.of(id))) {
            return CompletableFuture.failedStage(
                    RefusedException.of(
                            listed.containsKey(id)
                                    ? EtcdError.UNHEALTHY_CLUSTER
                                    : EtcdError.MEMBER_NOT_FOUND));
        }
        for (ModelGroup group : groups.values()) {
            if (keyspace(group.clusterId).state() == Keyspace.State.ACTIVE) {
                assertThat(group.voterMembers()).as("voters of a keyspace").doesNotContain(id);
            }
        }
        listed.remove(id);
        removed.add(id);
        publish();
        after(SECOND, member(id)::crash);
        return CompletableFuture.completedStage(List.copyOf(listed.values()));
    }

    List<Long> voters() {
        return state.cluster().confState().voters();
    }

    /** How many groups each member leads, in the order of their IDs. */
    List<Long> leaderCounts() {
        return listed.keySet().stream()
                .map(id -> groups.values().stream().filter(it -> it.leaderMember() == id).count())
                .toList();
    }

    void after(long nanos, Runnable task) {
        events.add(new Event(now + nanos, eventCount++, task));
    }

    CompletableFuture<Void> soon() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        after(random.nextLong(10 * MILLI), () -> done.complete(null));
        return done;
    }

    void pass(double seconds) {
        long end = now + (long) (seconds * SECOND);
        while (!events.isEmpty() && events.element().at() <= end) {
            Event event = events.remove();
            now = event.at();
            event.task().run();
        }
        now = end;
    }

    /** Each keyspace has exactly the assignments of the members, with their roles and URLs. */
    void assertAllFollow() {
        assertThat(leaving).isEmpty();
        for (ModelGroup group : groups.values()) {
            Map<Long, Long> assignments = keyspace(group.clusterId).assignments();
            assertThat(group.replicas.values())
                    .containsExactlyInAnyOrderElementsOf(
                            listed.values().stream()
                                    .map(it ->
                                            new ClusterMember(
                                                    assignments.getOrDefault(it.id(), 0L),
                                                    "",
                                                    it.peerUrls(),
                                                    List.of(),
                                                    it.isLearner()))
                                    .toList());
        }
    }
}

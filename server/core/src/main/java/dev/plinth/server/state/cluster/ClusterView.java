package dev.plinth.server.state.cluster;

import dev.plinth.raft.ConfState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The state of the cluster at one moment. Immutable.
 *
 * @param members by id, in ascending unsigned order
 * @param removedIds ids that may never be used again
 * @param version the cluster version, such as {@code 3.7.0}; null until the cluster has agreed on
 *     one
 * @param downgradeTarget target version of a downgrade in progress, null if there is none
 */
public record ClusterView(
        NavigableMap<Long, ClusterMember> members,
        Set<Long> removedIds,
        @Nullable String version,
        @Nullable String downgradeTarget) {

    static final ClusterView EMPTY =
            new ClusterView(
                    Collections.emptyNavigableMap(),
                    Set.of(),
                    /* version= */ null,
                    /* downgradeTarget= */ null);

    /** All members by ascending id. */
    public List<ClusterMember> list() {
        return List.copyOf(members.values());
    }

    /** Voters and learners in raft's format. */
    public ConfState confState() {
        List<Long> voters = new ArrayList<>();
        List<Long> learners = new ArrayList<>();
        for (ClusterMember member : members.values()) {
            (member.isLearner() ? learners : voters).add(member.id());
        }
        return ConfState.of(voters, learners);
    }

    public long learnerCount() {
        return members.values().stream().filter(ClusterMember::isLearner).count();
    }

    ClusterView withMember(ClusterMember member) {
        NavigableMap<Long, ClusterMember> changed = copyOfMembers();
        changed.put(member.id(), member);
        return new ClusterView(
                Collections.unmodifiableNavigableMap(changed),
                removedIds,
                version,
                downgradeTarget);
    }

    /** Returns a view without this member, in which its id counts as removed. */
    ClusterView withoutMember(long id) {
        NavigableMap<Long, ClusterMember> changed = copyOfMembers();
        changed.remove(id);
        Set<Long> newRemoved = new TreeSet<>(removedIds);
        newRemoved.add(id);
        return new ClusterView(
                Collections.unmodifiableNavigableMap(changed),
                Collections.unmodifiableSet(newRemoved),
                version,
                downgradeTarget);
    }

    /** Returns a view with the members of another one. All else stays as it is. */
    ClusterView withMembersOf(ClusterView other) {
        return new ClusterView(other.members, removedIds, version, downgradeTarget);
    }

    /** Returns a view in which these ids count as removed too. The members stay as they are. */
    ClusterView withRemoved(Set<Long> ids) {
        Set<Long> newRemoved = new TreeSet<>(removedIds);
        newRemoved.addAll(ids);
        return new ClusterView(
                members, Collections.unmodifiableSet(newRemoved), version, downgradeTarget);
    }

    /**
     * Returns a view in which this id does not count as removed. A removed member uses it to keep
     * its connections while the others still need its vote.
     */
    public ClusterView withoutRemovalOf(long id) {
        Set<Long> newRemoved = new TreeSet<>(removedIds);
        newRemoved.remove(id);
        return new ClusterView(
                members, Collections.unmodifiableSet(newRemoved), version, downgradeTarget);
    }

    ClusterView withVersion(String newVersion) {
        return new ClusterView(members, removedIds, newVersion, downgradeTarget);
    }

    ClusterView withDowngrade(@Nullable String target) {
        return new ClusterView(members, removedIds, version, target);
    }

    private NavigableMap<Long, ClusterMember> copyOfMembers() {
        NavigableMap<Long, ClusterMember> copy = new TreeMap<>(Long::compareUnsigned);
        copy.putAll(members);
        return copy;
    }
}

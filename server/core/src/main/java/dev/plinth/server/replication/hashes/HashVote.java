package dev.plinth.server.replication.hashes;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Quorum;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Determines which members are wrong if their keys differ at the same revision.
 *
 * <p>A member is only considered wrong if more than half of all voters have the same keys and it
 * has different ones. That majority must have at least two voters, because a single one could
 * itself be wrong. Members that do not respond or are behind count for no side. Learners do not
 * count either, because they have copied their keys from a voter, possibly from the wrong one. Two
 * hashes can only be compared if both members have compacted at the same revision.
 *
 * @param minority the members that are wrong
 * @param isSplit whether members differ without a majority
 */
record HashVote(List<Long> minority, boolean isSplit) {
    private static final int WITNESSES_MIN = 2;

    /** Identifies the state of a member's keys. Members with equal values have the same keys. */
    private record Keys(long compactRevision, long hash) {}

    /**
     * Compares hashes of the same revision.
     *
     * @param hashes hashes of the members that responded, and of this one
     */
    static HashVote of(List<ClusterMember> members, List<MemberHash> hashes) {
        Set<Long> voters =
                members.stream()
                        .filter(member -> !member.isLearner())
                        .map(ClusterMember::id)
                        .collect(Collectors.toSet());
        int majority = Math.max(WITNESSES_MIN, Quorum.size(voters.size()));
        Map<Keys, List<Long>> holders = new HashMap<>();
        for (MemberHash hash : hashes) {
            holders.computeIfAbsent(
                            new Keys(hash.compactRevision(), hash.hash()), _ -> new ArrayList<>())
                    .add(hash.memberId());
        }
        for (Map.Entry<Keys, List<Long>> group : holders.entrySet()) {
            if (group.getValue().stream().filter(voters::contains).count() >= majority) {
                return new HashVote(
                        membersDifferingFrom(group.getKey(), holders), /* isSplit= */ false);
            }
        }
        boolean isSplit =
                holders.keySet().stream()
                        .anyMatch(keys -> !membersDifferingFrom(keys, holders).isEmpty());
        return new HashVote(List.of(), isSplit);
    }

    /** Returns the members that have the same compaction as {@code keys}, but a different hash. */
    private static List<Long> membersDifferingFrom(Keys keys, Map<Keys, List<Long>> holders) {
        return holders.entrySet().stream()
                .filter(group -> group.getKey().compactRevision() == keys.compactRevision())
                .filter(group -> group.getKey().hash() != keys.hash())
                .flatMap(group -> group.getValue().stream())
                .sorted()
                .toList();
    }
}

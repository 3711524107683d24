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
 * count either, because they have copied their keys from a voter, possibly from the wrong one. A
 * learner is wrong if it differs from the majority, or from voters that do not differ from each
 * other. Two hashes can only be compared if both members have compacted at the same revision.
 *
 * @param minority the members that are wrong
 * @param isSplit whether voters differ without a majority
 */
record HashVote(List<Long> minority, boolean isSplit) {
    private static final int MAJORITY_SIZE_MIN = 2;

    /** Identifies the state of a member's keys. Members with equal values have the same keys. */
    private record Fingerprint(long compactRevision, long hash) {}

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
        int majority = Math.max(MAJORITY_SIZE_MIN, Quorum.size(voters.size()));
        Map<Fingerprint, List<Long>> membersByFingerprint = new HashMap<>();
        for (MemberHash hash : hashes) {
            membersByFingerprint
                    .computeIfAbsent(
                            new Fingerprint(hash.compactRevision(), hash.hash()),
                            _ -> new ArrayList<>())
                    .add(hash.memberId());
        }
        for (Map.Entry<Fingerprint, List<Long>> group : membersByFingerprint.entrySet()) {
            if (group.getValue().stream().filter(voters::contains).count() >= majority) {
                return new HashVote(
                        membersDifferingFrom(group.getKey(), membersByFingerprint),
                        /* isSplit= */ false);
            }
        }
        List<Long> contradicted =
                membersByFingerprint.entrySet().stream()
                        .filter(group -> group.getValue().stream().anyMatch(voters::contains))
                        .flatMap(group ->
                                membersDifferingFrom(group.getKey(), membersByFingerprint).stream())
                        .sorted()
                        .toList();
        boolean isSplit = contradicted.stream().anyMatch(voters::contains);
        return new HashVote(isSplit ? List.of() : contradicted, isSplit);
    }

    /** Whether nothing suggests that this member's keys are wrong. */
    boolean agreesWith(long memberId) {
        return !isSplit && !minority.contains(memberId);
    }

    /**
     * Returns the members that have the same compaction as {@code fingerprint}, but a different
     * hash.
     */
    private static List<Long> membersDifferingFrom(
            Fingerprint fingerprint, Map<Fingerprint, List<Long>> membersByFingerprint) {
        return membersByFingerprint.entrySet().stream()
                .filter(group -> group.getKey().compactRevision() == fingerprint.compactRevision())
                .filter(group -> group.getKey().hash() != fingerprint.hash())
                .flatMap(group -> group.getValue().stream())
                .sorted()
                .toList();
    }
}

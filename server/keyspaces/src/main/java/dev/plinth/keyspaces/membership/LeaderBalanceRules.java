package dev.plinth.keyspaces.membership;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * Decides which leaderships of keyspaces this member hands over, so that all members lead equally
 * many groups. Each group has a <em>level</em> from 0 to 2 for its rate of writes. The busiest
 * level is evened out first, and the lower levels make up for what remains uneven. A member's
 * <em>share</em> is the number of groups that it should lead. All members work out the same shares,
 * so they can act at the same time, and no group moves twice.
 *
 * @param eligibleMembers the members that should lead. If this member is not among them, it gives
 *     all its leaderships away
 * @param mayMove takes a group's cluster ID and a member's ID, and tests whether the leadership may
 *     go to that member
 */
record LeaderBalanceRules(
        long selfId,
        Set<Long> eligibleMembers,
        List<Load> groups,
        BiPredicate<Long, Long> mayMove) {
    static final int LEVEL_MAX = 2;

    /** The entries per second at which the levels above 0 begin. */
    private static final long[] LEVEL_THRESHOLDS = {10, 500};

    /**
     * The leader and the level of one group.
     *
     * @param leaderMemberId the member on which its leader runs
     * @param level how busy it is
     */
    record Load(long clusterId, long leaderMemberId, int level) {}

    record Move(long clusterId, long targetMemberId) {}

    /**
     * Returns a group's level for its rate of writes. To avoid flapping, the group keeps its
     * previous level until the rate falls below half of that level's threshold.
     */
    static int level(double entriesPerSecond, int previousLevel) {
        int level = 0;
        while (level < LEVEL_MAX
                && entriesPerSecond * (level < previousLevel ? 2 : 1)
                        >= (double) LEVEL_THRESHOLDS[level]) {
            level++;
        }
        return level;
    }

    List<Move> moves() {
        List<Move> moves = new ArrayList<>();
        if (eligibleMembers.isEmpty()) {
            return moves;
        }
        Map<Long, Integer> ledCounts = new HashMap<>();
        eligibleMembers.forEach(id -> ledCounts.put(id, 0));
        ledCounts.put(selfId, 0);
        for (int level = LEVEL_MAX; level >= 0; level--) {
            List<Long> own = new ArrayList<>();
            for (Load group : groups) {
                if (group.level() == level) {
                    ledCounts.computeIfPresent(group.leaderMemberId(), (_, count) -> count + 1);
                    if (group.leaderMemberId() == selfId) {
                        own.add(group.clusterId());
                    }
                }
            }
            addHandOvers(own, ledCounts, moves);
        }
        return moves;
    }

    /**
     * Adds to {@code moves} the hand-overs for {@code own}, this member's groups of one level.
     * Updates {@code ledCounts}, which says how many groups each member leads.
     */
    private void addHandOvers(List<Long> own, Map<Long, Integer> ledCounts, List<Move> moves) {
        Map<Long, Integer> room = roomByMember(ledCounts);
        boolean isSelfEligible = eligibleMembers.contains(selfId);
        int surplus = isSelfEligible ? -room.getOrDefault(selfId, 0) : own.size();
        for (int i = 0; i < own.size() && surplus > 0; i++) {
            long clusterId = own.get(i);
            var target =
                    room.entrySet().stream()
                            .filter(member -> member.getValue() > 0 || !isSelfEligible)
                            .filter(member -> mayMove.test(clusterId, member.getKey()))
                            .max(Map.Entry.comparingByValue())
                            .map(Map.Entry::getKey);
            if (target.isPresent()) {
                moves.add(new Move(clusterId, target.get()));
                room.merge(target.get(), -1, Integer::sum);
                ledCounts.merge(target.get(), 1, Integer::sum);
                ledCounts.merge(selfId, -1, Integer::sum);
                surplus--;
            }
        }
    }

    /**
     * Returns how far each member is below its share; negative if it is above. All members sort the
     * eligible members in the same order, and this method assumes that those before this member
     * have already given their surplus away.
     */
    private Map<Long, Integer> roomByMember(Map<Long, Integer> ledCounts) {
        int total = ledCounts.values().stream().mapToInt(it -> it).sum();
        // If the groups do not divide evenly, the members that lead the most keep one more.
        List<Long> order =
                eligibleMembers.stream()
                        .sorted(
                                Comparator.<Long>comparingInt(id -> -ledCounts.getOrDefault(id, 0))
                                        .thenComparingLong(id -> id))
                        .toList();
        Map<Long, Integer> room = new LinkedHashMap<>();
        int givenByEarlier = 0;
        for (int i = 0; i < order.size(); i++) {
            int share = total / order.size() + (i < total % order.size() ? 1 : 0);
            int free = share - ledCounts.getOrDefault(order.get(i), 0);
            room.put(order.get(i), free);
            givenByEarlier += i < order.indexOf(selfId) ? Math.max(0, -free) : 0;
        }
        // Each group that an earlier member gives away goes to the member with the most room.
        for (; givenByEarlier > 0; givenByEarlier--) {
            room.entrySet().stream()
                    .max(Map.Entry.comparingByValue())
                    .ifPresent(member -> member.setValue(member.getValue() - 1));
        }
        return room;
    }
}
